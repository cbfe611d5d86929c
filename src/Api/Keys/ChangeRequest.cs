using System.Globalization;

namespace OrleansKv.Api.Keys;

/// <summary>Reads the change of one key from the query, the headers and the body of its request.</summary>
internal static class ChangeRequest
{
    private const string Bodiless = "The operation goes in the query string, as in ?op=increment&by=5: send no body.";

    /// <returns>The change, and its condition as it was sent.</returns>
    public static async ValueTask<Parsed<(Change Change, Condition Given)>> ReadAsync(
        ApiRequest request, Key key, OperationInfo operation, StoreEngine engine)
    {
        var (headers, query) = (request.Headers, request.Query);
        var given = Preconditions.OfChange(headers, query);
        if (given.Problem is { } noCondition) return noCondition;
        if (!operation.Allows(given.Value)) return Problems.NeedsKey(operation);
        var by = operation.Has(Takes.By) ? ByOf(query) : 0;
        if (by.Problem is { } noNumber) return noNumber;
        var body = await BodyOfAsync(request, operation, engine.MaxValueBytes(request.CallerForParsing));
        if (body.Problem is { } noBody) return noBody;
        var (value, ttl) = body.Value;
        if (operation.NeedsTtl && ttl is null)
            return Problems.BadRequest("Specify when the key expires: ?ttl=<seconds>, or ?ttl=none for never.");
        var expiry = operation.Has(Takes.ExpiresAt) ? Ttl.ExpiryOf(query.Find("expiresAt"), ttl) : 0;
        if (expiry.Problem is { } noExpiry) return noExpiry;
        var delay = Seconds.Of(query, "delay"); // only the route of a push admits it
        if (delay.Problem is { } noDelay) return noDelay;
        var idempotency = IdempotencyHeaders.Of(headers, query);
        if (idempotency.Problem is { } noId) return noId;
        var change = operation.NewChange(given.Value, value, by.Value, ttl ?? 0, expiry.Value);
        if (delay.Value is { } hidden) change = change with { Delay = hidden };
        return (idempotency.Value?.Identify(key, change) ?? change, given.Value);
    }

    private static ValueTask<Parsed<PutBody>> BodyOfAsync(ApiRequest request, OperationInfo operation, int maxBytes) =>
        operation.Has(Takes.Value)
            ? PutRequest.ReadAsync(request.Context, request.Query, maxBytes)
            : WithoutValueAsync(request, operation);

    private static async ValueTask<Parsed<PutBody>> WithoutValueAsync(ApiRequest request, OperationInfo operation)
    {
        var ttl = operation.Has(Takes.Ttl) ? Ttl.Of(request.Headers, request.Query) : (long?)null;
        if (ttl.Problem is { } noTtl) return noTtl;
        return operation.Method == "POST" && await RequestBody.UnwantedAsync(request.Context, Bodiless) is { } unwanted
            ? unwanted
            : new PutBody(null, ttl.Value);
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
}
