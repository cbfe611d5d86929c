using System.Globalization;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Options;

namespace OrleansKv.Api.Keys;

/// <summary>PUT and DELETE of a key, POST of an increment or a touch, and POST /clear.</summary>
internal sealed class WriteEndpoint(
    IKeyValueStore store, ChangeFactory changes, IOptions<ApiOptions> options, TimeProvider clock)
{
    private const string Floor = "floor";

    private readonly int _maxValueBytes = options.Value.MaxValueBytes;

    public async ValueTask<Problem?> PutAsync(HttpContext context, Key key, QueryText query)
    {
        var condition = Preconditions.OfChange(context.Request.Headers);
        if (condition.Problem is { } noCondition) return noCondition;
        var put = await PutRequest.ReadAsync(context, query, _maxValueBytes);
        if (put.Problem is { } noBody) return noBody;
        var (value, ttl) = put.Value!;
        return await ChangeAsync(context, key, new(condition.Value, value, ttl));
    }

    public ValueTask<Problem?> DeleteAsync(HttpContext context, Key key)
    {
        var given = Preconditions.OfChange(context.Request.Headers);
        if (given.Problem is { } noCondition) return new(noCondition);
        var draft = ChangeDraft.OfExisting(given.Value, ChangeKind.Write);
        if (draft.Problem is { } cannotBe) return new(cannotBe);
        return ChangeAsync(context, key, draft.Value!, isMissing: given.Value == Condition.Always);
    }

    /// <summary>POST /{key}?op=: changes the current value without sending a new one.</summary>
    public async ValueTask<Problem?> PostAsync(HttpContext context, Key key, QueryText query)
    {
        var headers = context.Request.Headers;
        var given = Preconditions.OfChange(headers);
        if (given.Problem is { } noCondition) return noCondition;
        var draft = PostRequest.Parse(headers, query, given.Value);
        if (draft.Problem is { } problem) return problem;
        const string Bodiless = "The operation goes in the query string, as in ?op=increment&by=5: send no body.";
        if (await RequestBody.UnwantedAsync(context, Bodiless) is { } unwanted) return unwanted;
        var isMissing = draft.Value!.Kind == ChangeKind.Touch && given.Value == Condition.Always;
        return await ChangeAsync(context, key, draft.Value, isMissing);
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

    /// <param name="isMissing">A failed condition only means that there is no such key.</param>
    private async ValueTask<Problem?> ChangeAsync(
        HttpContext context, Key key, ChangeDraft draft, bool isMissing = false)
    {
        var id = Idempotency.IdOf(key, context.Request.Headers[Idempotency.Header]);
        if (id.Problem is { } noId) return noId;
        var age = Idempotency.AgeOf(context.Request.Headers[Idempotency.AgeHeader]);
        if (age.Problem is { } noAge) return noAge;
        var first = Idempotency.ReceivedOf(context.Request.Headers[Idempotency.ReceivedHeader]);
        if (first.Problem is { } noTime) return noTime;
        var isRepeat = id.Value is not null && age.Value != 0;
        var change = changes.Make(draft, id.Value) with
        {
            Age = isRepeat ? age.Value : 0,
            SentAfter = isRepeat ? first.Value : 0,
        };
        var received = id.Value is null || isRepeat ? 0 : clock.GetUtcNow().ToUnixTimeMilliseconds();
        var result = await RequestBudget.ChangeAsync(context, store, key, change, context.RequestAborted);
        if (result is WriteResult.Unknown && received > 0)
            context.Response.Headers[Idempotency.ReceivedHeader] = received.ToString(CultureInfo.InvariantCulture);
        if (result is WriteResult.ConditionFailed && isMissing) return Problems.NoSuchKey(key);
        if (result is not WriteResult.Committed committed) return ResultMap.ProblemOf(result);
        if (change is { Kind: ChangeKind.Write, Value: null })
            context.Response.StatusCode = StatusCodes.Status204NoContent;
        else await SendAsync(context, key, change, committed);
        return null;
    }

    private static ValueTask SendAsync(
        HttpContext context, Key key, Change change, WriteResult.Committed committed)
    {
        var response = context.Response;
        response.StatusCode = ResultMap.StatusOf(committed);
        response.Headers.ETag = EntityTag.Of(committed.Revision);
        var body = JsonBody.Rent();
        body.Writer.WriteStartObject();
        ResultJson.Write(body.Writer, key.Text, change.Kind, committed);
        body.Writer.WriteEndObject();
        return body.SendAsync(context);
    }
}
