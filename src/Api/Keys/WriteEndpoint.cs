using System.Globalization;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Options;

namespace OrleansKv.Api.Keys;

/// <summary>The operations of <see cref="OperationTable"/> as requests of their own, and POST /clear.</summary>
internal sealed class WriteEndpoint(
    IKeyValueStore store, OperationIdAllocator ids, IOptions<ApiOptions> options, TimeProvider clock)
{
    /// <summary>The query parameter that names the operation of a POST.</summary>
    public const string Op = "op";

    /// <summary>The valid values of that parameter, for messages.</summary>
    public static readonly string Posted =
        Problems.Either(OperationTable.All.Where(row => row.Method == "POST").Select(row => row.Name));

    private const string Floor = "floor";

    private readonly int _maxValueBytes = options.Value.MaxValueBytes;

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

    public async ValueTask<Problem?> ChangeAsync(HttpContext context, Key key, OperationInfo operation, QueryText query)
    {
        const string Bodiless = "The operation goes in the query string, as in ?op=increment&by=5: send no body.";
        var given = Preconditions.OfChange(context.Request.Headers);
        if (given.Problem is { } noCondition) return noCondition;
        if (!operation.Allows(given.Value)) return Problems.NeedsKey(operation);
        var by = operation.Has(Takes.By) ? ByOf(query) : 0;
        if (by.Problem is { } noNumber) return noNumber;
        if (operation.Has(Takes.Value))
        {
            var put = await PutRequest.ReadAsync(context, query, _maxValueBytes);
            if (put.Problem is { } noBody) return noBody;
            var (value, lifetime) = put.Value!;
            var change = operation.NewChange(given.Value, value, by.Value, lifetime);
            return await RunAsync(context, key, change, given.Value);
        }
        var ttl = operation.Has(Takes.Ttl) ? Ttl.Of(context.Request.Headers, query) : (long?)null;
        if (ttl.Problem is { } noTtl) return noTtl;
        if (operation.NeedsTtl && ttl.Value is null)
            return Problems.BadRequest("Specify when the key expires: ?ttl=<seconds>, or ?ttl=none for never.");
        if (operation.Method == "POST" && await RequestBody.UnwantedAsync(context, Bodiless) is { } unwanted)
            return unwanted;
        var bare = operation.NewChange(given.Value, null, by.Value, ttl.Value ?? 0);
        return await RunAsync(context, key, bare, given.Value);
    }

    /// <summary>
    /// Rejects any other parameter or body: a client that sends one intends to delete less than everything.
    /// </summary>
    public async ValueTask<Problem?> ClearAsync(HttpContext context, QueryText query)
    {
        const string Whole = "POST /clear deletes every key: it takes no query other than ?floor=, and no body.";
        if (Preconditions.AreForOneKey(context.Request.Headers))
            return Problems.BadRequest("POST /clear takes neither a condition nor an Idempotency-Key.");
        if (!query.HasOnly(Floor)) return Problems.BadRequest(Whole);
        var floor = FloorOf(query);
        if (floor.Problem is { } noFloor) return noFloor;
        if (await RequestBody.UnwantedAsync(context, Whole) is { } unwanted) return unwanted;
        var problem = ResultMap.ProblemOf(await store.ClearAsync(floor.Value, context.RequestAborted));
        if (problem is null) context.Response.StatusCode = StatusCodes.Status204NoContent;
        return problem;
    }

    /// <returns>0 if the parameter is absent: the revisions continue as they are.</returns>
    private static Parsed<long> FloorOf(QueryText query)
    {
        var given = query.Find(Floor);
        if (given.Problem is { } problem) return problem;
        if (given.Value is not { } text) return 0;
        return long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var floor)
            && floor is >= 1 and <= Limits.RevisionFloor
            ? floor
            : Problems.BadRequest(
                $"The query parameter '{Floor}' must be a revision from 1 to {Limits.RevisionFloor}.");
    }

    private static Parsed<long> ByOf(QueryText query)
    {
        var given = query.Find("by");
        if (given.Problem is { } problem) return problem;
        if (given.Value is not { } text) return 1;
        return long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)
            ? number
            : Problems.BadRequest("The query parameter 'by' must be a 64-bit integer.");
    }

    private async ValueTask<Problem?> RunAsync(HttpContext context, Key key, Change change, Condition given)
    {
        var id = Idempotency.IdOf(key, context.Request.Headers[Idempotency.Header]);
        if (id.Problem is { } noId) return noId;
        var age = Idempotency.AgeOf(context.Request.Headers[Idempotency.AgeHeader]);
        if (age.Problem is { } noAge) return noAge;
        var first = Idempotency.ReceivedOf(context.Request.Headers[Idempotency.ReceivedHeader]);
        if (first.Problem is { } noTime) return noTime;
        if (!RequestBudget.HasRoomForResult(context, change)) return Problems.Overloaded();
        change = Idempotency.Identify(change, id.Value, ids, _maxValueBytes, age.Value, first.Value);
        var received = id.Value is null || age.Value != 0 ? 0 : clock.GetUtcNow().ToUnixTimeMilliseconds();
        var result = await RequestBudget.ChangeAsync(context, store, key, change, context.RequestAborted);
        if (result is WriteResult.Unknown && received > 0)
            context.Response.Headers[Idempotency.ReceivedHeader] = received.ToString(CultureInfo.InvariantCulture);
        if (result is not WriteResult.Committed committed) return ResultMap.ProblemOf(result, key, change, given);
        await SendAsync(context, key, change.Operation, committed);
        return null;
    }

    private static ValueTask SendAsync(
        HttpContext context, Key key, OperationInfo operation, WriteResult.Committed committed)
    {
        var response = context.Response;
        response.StatusCode = ResultMap.StatusOf(operation, committed);
        if (operation.Returns == Returns.Nothing) return default;
        RequestBudget.CountResult(context, committed);
        response.Headers.ETag = EntityTag.Of(committed.Revision);
        var body = JsonBody.Rent();
        body.Writer.WriteStartObject();
        ResultJson.Write(body.Writer, key, operation, committed);
        body.Writer.WriteEndObject();
        return body.SendAsync(context);
    }
}
