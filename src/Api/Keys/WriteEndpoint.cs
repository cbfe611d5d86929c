using System.Globalization;
using Microsoft.AspNetCore.Http;

namespace OrleansKv.Api.Keys;

/// <summary>Handles the single-key writes of <see cref="OperationTable"/>, POST /clear and POST /_/floor.</summary>
internal sealed class WriteEndpoint(StoreEngine engine)
{
    /// <summary>The query parameter that names the operation of a POST.</summary>
    public const string Op = "op";

    /// <summary>The names of the operations that a POST accepts in ?op=, for error messages.</summary>
    public static readonly string Posted =
        Problems.Either(OperationTable.All.Where(row => row.Method == "POST").Select(row => row.Name));

    private const string Floor = "floor";

    /// <summary>Returns the operation that a write request asks for.</summary>
    /// <param name="method">PUT, DELETE or POST.</param>
    public static Parsed<OperationInfo> OperationOf(string method, QueryText query)
    {
        if (method != "POST") return method == "PUT" ? OperationTable.Put : OperationTable.Delete;
        var name = query.Find(Op);
        if (name.Problem is { } problem) return problem;
        if (OperationTable.Find(name.Value) is { Method: "POST" } operation) return operation;
        return Problems.BadRequest(name.Value is null
            ? $"A POST needs an operation in ?op=: {Posted}. To store a value, send it with PUT."
            : $"The operation '{name.Value}' is not {Posted}.");
    }

    public async ValueTask<Problem?> ChangeAsync(ApiRequest request, Key key, OperationInfo operation)
    {
        var parsed = await ChangeRequest.ReadAsync(request, key, operation, engine);
        if (parsed.Problem is { } problem) return problem;
        var (change, given) = parsed.Value;
        // Note when a first attempt with an idempotency key arrived, in case its client has to retry.
        var received = change is { Fingerprint: not 0, RepeatAge.Ticks: 0 }
            ? engine.Time.GetUtcNow().ToUnixTimeMilliseconds()
            : 0;
        var written = await engine.ChangeAsync(request.Caller, key, change, request.Aborted);
        if (written.Refusal is { } refusal) return Problems.Of(refusal);
        if (written.Value is Outcome.Unknown && received > 0)
            IdempotencyHeaders.SayReceived(request.Context.Response, received);
        if (written.Value is not Outcome.Committed committed)
            return ResultMap.ProblemOf(written.Value, key, change, given);
        await SendAsync(request, key, operation, committed);
        return null;
    }

    /// <summary>
    /// Handles POST /clear. A body is rejected, because that client probably means to delete less than everything.
    /// </summary>
    public async ValueTask<Problem?> ClearAsync(ApiRequest request)
    {
        var (context, query) = (request.Context, request.Query);
        const string Whole = "POST /clear deletes every key: it takes no body.";
        var floor = FloorOf(query, Floor);
        if (floor.Problem is { } noFloor) return noFloor;
        if (await RequestBody.UnwantedAsync(context, Whole) is { } unwanted) return unwanted;
        var cleared = await engine.ClearAsync(request.Caller, floor.Value, request.Aborted);
        if (cleared.Value is Outcome.Unknown { IsForgotten: false } unknown)
            return ResultMap.ProblemOf(unknown)! with { Detail = unknown.Reason + ResultTable.ClearAdvice };
        return ResultMap.Answer(context, cleared, StatusCodes.Status204NoContent);
    }

    /// <summary>POST /_/floor: one step of raising the lower bound for future revisions, without a clear.</summary>
    public async ValueTask<Problem?> RaiseFloorAsync(ApiRequest request)
    {
        const string Usage =
            "POST /_/floor takes ?revision=N, a 'prefix', the 'cursor' of the previous answer, and no body.";
        var prefix = request.Query.Find("prefix");
        var (floor, cursor) = (FloorOf(request.Query, "revision"), request.Query.Find("cursor"));
        if ((floor.Problem ?? cursor.Problem ?? prefix.Problem) is { } problem) return problem;
        if (floor.Value == 0) return Problems.BadRequest(Usage);
        if (await RequestBody.UnwantedAsync(request.Context, Usage) is { } unwanted) return unwanted;
        var next = await engine.RaiseFloorAsync(
            request.Caller, floor.Value, cursor.Value is "" ? null : cursor.Value, request.Aborted, prefix.Value ?? "");
        if (next.Refusal is { } refusal) return Problems.Of(refusal);
        var answer = JsonBody.Rent();
        answer.Writer.WriteStartObject();
        answer.Writer.WriteString("cursor"u8, next.Value!.Cursor);
        if (next.Value.Unreached.Count > 0)
        {
            answer.Writer.WriteStartArray("unreached"u8);
            foreach (var node in next.Value.Unreached) answer.Writer.WriteStringValue(node.ToString());
            answer.Writer.WriteEndArray();
        }
        answer.Writer.WriteEndObject();
        await answer.SendAsync(request.Context);
        return null;
    }

    /// <returns>The requested lower bound for future revisions; 0 if the parameter is absent.</returns>
    private static Parsed<long> FloorOf(QueryText query, string name)
    {
        var given = query.Find(name);
        if (given.Problem is { } problem) return problem;
        if (given.Value is not { } text) return 0;
        return long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var floor)
            && floor is >= 1 and <= Limits.RevisionFloor
            ? floor
            : Problems.BadRequest(
                $"The query parameter '{name}' must be a revision from 1 to {Limits.RevisionFloor}.");
    }

    private static ValueTask SendAsync(
        ApiRequest request, Key key, OperationInfo operation, Outcome.Committed committed)
    {
        var response = request.Context.Response;
        response.StatusCode = ResultMap.StatusOf(operation, committed);
        if (operation.Returns == Returns.Nothing) return default;
        if (committed.Value is { } value) request.Caller.Reservation?.Take(JsonBody.BytesOf(value));
        response.Headers.ETag = EntityTag.Of(committed.Revision);
        var body = JsonBody.Rent();
        body.Writer.WriteStartObject();
        ResultJson.Write(body.Writer, key, operation, committed.ToResult());
        body.Writer.WriteEndObject();
        return body.SendAsync(request.Context);
    }
}
