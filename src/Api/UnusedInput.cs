using Microsoft.AspNetCore.Http;
using OrleansKv.Api.Keys;

namespace OrleansKv.Api;

/// <summary>
/// Rejects a request with a query parameter, header or body that its route would not read. Ignoring one could delete
/// what the client meant to keep, or answer a different question.
/// </summary>
internal static class UnusedInput
{
    /// <summary>The parameter by which scripts bypass caches. Every request accepts it.</summary>
    private const string CacheBuster = "_";

    private const string Id = "idempotencyKey";
    private const string NoBody = "A GET, HEAD or DELETE takes no body: use the query string.";

    /// <summary>Headers by which other servers guard a change, each with its equivalent here.</summary>
    private static readonly (string Name, string Advice)[] ForeignHeaders =
    [
        ("If-Unmodified-Since", "use If-Match"), ("Expires-At", "use ?expiresAt="), ("X-TTL", "use ?ttl="),
        ("X-Idempotency-Key", "write Idempotency-Key"), ("Dry-Run", ParameterAdvice.NoDryRun),
        ("X-Dry-Run", ParameterAdvice.NoDryRun),
    ];

    /// <summary>The parameters of each operation on one key, by its name.</summary>
    private static readonly Dictionary<string, string[]> OfChanges = OperationTable.All.ToDictionary(
        operation => operation.Name,
        operation => new[]
        {
            operation.Method == "POST" ? WriteEndpoint.Op : null,
            operation.Has(Takes.By) ? "by" : null,
            operation.Has(Takes.Ttl) ? "ttl" : null,
            operation.Has(Takes.ExpiresAt) ? "expiresAt" : null,
            operation.Has(Takes.Value) ? "raw" : null,
            "ifMatch", "ifNoneMatch", Id,
        }.OfType<string>().ToArray());

    /// <returns>Null if the route reads all of the request, or rejects it for its method or operation.</returns>
    public static ValueTask<Problem?> ProblemOfAsync(ApiRequest request)
    {
        var (route, method) = (request.Route, request.Context.Request.Method);
        var isRead = method is "GET" or "HEAD";
        var operation = route.Path == "_/push" ? OperationTable.Put : null;
        if (!route.Takes(method)) return default;
        if (IsForOneKey(route) && !isRead)
        {
            if (method is "PUT" or "DELETE" or "POST")
                operation = WriteEndpoint.OperationOf(method, request.Query).Value;
            if (operation is null) return default;
        }
        if ((OfQuery(request, isRead, operation) ?? OfHeaders(request, isRead, operation)) is { } problem)
            return new(problem);
        if (method == "DELETE") return RequestBody.UnwantedAsync(request.Context, NoBody);
        return isRead && request.Context.Request.ContentLength > 0 ? new(Problems.BadRequest(NoBody)) : default;
    }

    private static bool IsForOneKey(Route route) => route.Path is "*" or "_/*" or "_/key";

    private static Problem? OfQuery(ApiRequest request, bool isRead, OperationInfo? operation)
    {
        // People open these pages from links, to which other sites add parameters.
        if (request.Query.IsEmpty || request.Route.Path is "_/ui" or "_/ui/" or "_/docs") return null;
        var known = ParametersOf(request, isRead, operation);
        foreach (var pair in request.Query.Pairs)
        {
            var name = pair.DecodeName().Span;
            if (name is CacheBuster || (name.IsEmpty && pair.EncodedValue.IsEmpty) || IsAmong(name, known)) continue;
            var advice = ParameterAdvice.For(name.ToString(), known, request.Route);
            return Refusal($"query parameter '{Quoted.Short(name.ToString())}'", advice);
        }
        return null;
    }

    private static bool IsAmong(ReadOnlySpan<char> given, string[] known)
    {
        foreach (var name in known)
            if (given.Equals(name, name == "ttl" ? Ttl.Spelling : StringComparison.Ordinal))
                return true;
        return false;
    }

    private static string[] ParametersOf(ApiRequest request, bool isRead, OperationInfo? operation) =>
        (request.Route.Path, isRead) switch
        {
            ("*" or "_/*", true) => ["raw", "consistency", "rev"],
            ("_/key", true) => ["name", "raw", "consistency", "rev"],
            ("*" or "_/*", false) => OfChanges[operation!.Name],
            ("_/key", false) => ["name", .. OfChanges[operation!.Name]],
            ("_/push", _) => ["prefix", "delay", "ttl", "expiresAt", "raw", Id],
            ("_/claim", _) => ["prefix", "lease", "wait", "maxAttempts", Id],
            ("_/ack", _) => ["receipt", Id],
            ("_/nack", _) => ["receipt", "delay", Id],
            ("_/extend", _) => ["receipt", "lease", Id],
            ("_/queue", _) => ["prefix"],
            ("_/dead", true) => ["prefix", "limit", "cursor"],
            ("_/dead" or "_/dead/retry", false) => ["prefix", "id", Id],
            ("_/take", _) => ["prefix", "from", "to", "reverse", Id],
            ("_/batch" or "_/txn", _) => [Id],
            ("_/keys", _) =>
                ["prefix", "from", "to", "reverse", "limit", "cursor", "values", "count", "next", "consistency"],
            ("_/folder", _) => ["prefix", "separator", "contains", "sizes", "limit", "cursor"],
            ("_/delete", _) => ["prefix", "from", "to", "cursor", Id],
            ("clear", _) => ["floor", Id],
            ("_/watch", _) => ["prefix", "values", "snapshot", "history", "skipRenewals", "lastEventId"],
            ("_/history", true) => ["name", "values"],
            ("_/history", false) => ["name", Id],
            ("_/histories", true) => ["prefix", "limit", "cursor"],
            ("_/histories", false) => ["prefix", "all", "cursor", Id],
            ("_/history/policies", false) when request.Route.Methods == "PUT" => ["prefix", "count", "age", Id],
            ("_/history/policies", false) => ["prefix", Id],
            // The kv of release 1.0 sends a limit with ?floor.
            ("_/backup", true) when request.Query.Flag("floor").Value => ["floor", "limit"],
            ("_/backup", true) =>
                ["prefix", "from", "to", "reverse", "limit", "cursor", "consistency", "snapshot", "histories", "floor"],
            ("_/backup", false) => ["keys"],
            ("_/floor", _) => ["revision", "prefix", "cursor"],
            ("_/restore", _) => ["id"],
            ("_/restores", false) when request.Route.Methods == "DELETE" => ["id", "finished"],
            ("_/cluster", false) => ["add", "remove", "replace", "cancel", Id],
            ("_/verify", _) => ["rate"],
            ("_/tokens", false) when request.Route.Methods == "DELETE" => ["name", Id],
            ("_/tokens", false) => [Id],
            _ => [],
        };

    private static Problem? OfHeaders(ApiRequest request, bool isRead, OperationInfo? operation)
    {
        var (headers, route) = (request.Headers, request.Route);
        if (operation?.Has(Takes.Ttl) != true && headers.ContainsKey(Ttl.Header))
            return Refusal($"header {Ttl.Header}", ParameterAdvice.ForMember("ttl", route) ?? "leave it out");

        // A read without an ETag meets any If-None-Match, and caches may send one.
        var takesCondition = IsForOneKey(route) || (route.Path == "_/cluster" && !isRead);
        if (!takesCondition && (isRead ? headers.IfMatch.Count > 0 : Preconditions.AreGiven(headers)))
            return Refusal(
                headers.IfMatch.Count > 0 ? "header If-Match" : "header If-None-Match",
                ParameterAdvice.ForMember("ifMatch", route) ?? "the request takes no condition");
        return isRead ? null : OfForeignHeaders(headers);
    }

    private static Problem? OfForeignHeaders(IHeaderDictionary headers)
    {
        foreach (var (name, advice) in ForeignHeaders)
            if (headers.ContainsKey(name))
                return Refusal($"header {name}", advice);
        return null;
    }

    private static Problem Refusal(string what, string advice) =>
        Problems.BadRequest($"The {what} would have no effect, so nothing was done: {advice}.");
}
