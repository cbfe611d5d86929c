using Microsoft.AspNetCore.Http;

namespace OrleansKv.Api.Http;

/// <summary>
/// Every error answer that does not come from a result of the store; those are in <see cref="ResultMap"/>.
/// </summary>
internal static class Problems
{
    public static Problem Of(Refusal refusal)
    {
        return refusal switch
        {
            Refusal.WrongToken => As(401, "wrong-token", "The token is not valid") with
            {
                Challenge = Bearer + ", error=\"invalid_token\"",
            },
            Refusal.Forbidden(_, var grant) => As(403, "forbidden", "The token does not allow this") with
            {
                Challenge = Bearer + ", error=\"insufficient_scope\"",
                Extension = json =>
                {
                    json.WriteStartArray("prefixes"u8);
                    foreach (var prefix in grant.Prefixes) json.WriteStringValue(prefix);
                    json.WriteEndArray();
                },
            },
            Refusal.NoTokens => As(409, "no-tokens", "This cluster does not use tokens"),
            Refusal.TokenExists => As(409, "token-exists", "The token already exists"),
            Refusal.TooManyTokens => As(409, "too-many-tokens", "There are too many tokens"),
            Refusal.NoSnapshot => As(409, "no-snapshot", "There is no snapshot to read"),
            Refusal.RestoreConflict => As(409, "restore-conflict", "The request conflicts with a restore"),
            Refusal.DifferentCluster => As(503, "different-cluster", "This cluster does not have the client's data"),
            Refusal.NoSuchToken => As(404, "no-such-token", "There is no such token"),
            Refusal.NotAKey(var name, KeyError.Reserved) => Reserved(name),
            Refusal.KeyTooLong or Refusal.NotAKey(_, KeyError.TooLong) =>
                As(413, "key-too-long", "The key is too long"),
            Refusal.ValueTooLong => As(413, "value-too-long", "The value is too long"),
            Refusal.AnswerTooLong => As(413, "answer-too-long", "The batch's answer is too long"),
            Refusal.TooManyKeys => TooLong("transaction") with { Detail = refusal.Message },
            Refusal.TokensUnavailable => As(503, "unavailable", "The token cannot be checked"),
            Refusal.Unavailable => As(503, "unavailable", "No majority of the nodes answered"),
            Refusal.Overloaded => As(503, "overloaded", "The node is overloaded"),
            Refusal.NotBegun => As(503, "not-applied", "The operation was not started"),
            _ => BadRequest(refusal.Message),
        };

        Problem As(int status, string name, string title) =>
            new(status, name, title, refusal.Message) { IsTransient = status == 503 };
    }

    public static Problem BadRequest(string detail) =>
        new(StatusCodes.Status400BadRequest, "bad-request", "The request is not valid", detail);

    public static Problem NeedsKey(OperationInfo operation) =>
        BadRequest($"A {operation.Name} does not take If-None-Match: it changes only a key that exists.");

    /// <returns>The words joined as "a, b or c", for a message.</returns>
    public static string Either(IEnumerable<string> words) =>
        words.Skip(1).Any() ? $"{string.Join(", ", words.SkipLast(1))} or {words.Last()}" : words.First();

    public static Problem WrongHost(string host) => new(
        StatusCodes.Status421MisdirectedRequest, "wrong-host", "The host name is not known to the node",
        $"The Host header names '{host}', which is not a name of this cluster. Use localhost or an IP "
        + "address, or the host name of a node. Nodes that have a cluster file also accept the names in it: "
        + $"\"hosts\": [\"{host}\"].");

    /// <summary>The 401 for a request without an access token.</summary>
    /// <param name="outsider">
    /// The node, not a voter, whose certificate the client presented; null if there is none.
    /// </param>
    public static Problem NoToken(NodeId? outsider = null) => new(
        StatusCodes.Status401Unauthorized, "no-token", "The request has no token",
        (outsider is null ? "" : $"The certificate of {outsider} has no rights, because {outsider} is not a voter. ")
        + "Send a token: Authorization: Bearer <token>. 'kv token create' creates one.")
    { Challenge = Bearer };

    /// <summary>The 403 for a write from another site's page.</summary>
    /// <param name="page">The page's origin, if it might be this cluster behind a proxy.</param>
    public static Problem CrossSite(string? page = null) => new(
        StatusCodes.Status403Forbidden, "cross-site", "A page on another site may not change anything",
        "According to its headers, the request comes from a page on another site; it was not carried out."
        + (page is null ? "" : $" If '{Quoted.Short(page)}' is this cluster behind a proxy, make the proxy pass on the"
            + " Host header with its port; in nginx: proxy_set_header Host $http_host."));

    public static Problem NoSuchKey(Key key) => new(
        StatusCodes.Status404NotFound, "no-such-key", "There is no such key", $"'{key}' has no value.");

    public static Problem NoSuchDeadLetter() => new(
        StatusCodes.Status404NotFound, "no-such-key", "There is no such key",
        "The queue has no dead letter with this id. It may have been retried or deleted.");

    /// <summary>
    /// The result of a get in a retried transaction that has already committed. The results of gets are not stored.
    /// </summary>
    public static Problem NotKept() => new(
        StatusCodes.Status410Gone, "not-kept", "The result of the get was not kept",
        "An earlier attempt has committed the transaction, and only the results of its changes were kept. Read the key "
        + "again for its current value.");

    /// <summary>Explains why a history has no value at this revision.</summary>
    public static Problem NoValueAt(Key key, long revision, KeyHistory history)
    {
        if (history.Revisions is not [.., var oldest]) return NoSuchKey(key);
        if (history.Find(revision) is { Kind: var kind })
            return NoSuchKey(key) with
            {
                Detail = $"'{key}' {(kind == RevisionKind.Expire ? "expired" : "was deleted")} at revision {revision}.",
            };
        if (revision > oldest.Revision || history.Cut == HistoryCut.None)
            return new(
                StatusCodes.Status404NotFound, "no-such-revision", "There is no such revision",
                $"'{key}' has had no revision {revision}; its newest is {history.Revisions[0].Revision}.");
        return new(
            StatusCodes.Status410Gone, "not-kept", "The revision is not kept",
            $"Revision {revision} of '{key}' is not kept; the oldest is {oldest.Revision}. {history.Cut.Detail()}")
        {
            Extension = json =>
            {
                json.WriteNumber("oldest"u8, oldest.Revision);
                json.WriteString("cut"u8, history.Cut.Name());
            },
        };
    }

    public static Problem NoSuchPolicy(string prefix) => new(
        StatusCodes.Status404NotFound, "no-such-policy", "There is no such policy",
        $"No history policy has exactly the prefix '{prefix}'; nothing was changed.");

    public static Problem NotReplaced(string why) => new(
        StatusCodes.Status409Conflict, "not-replaced", "The disk replacement was not started", why);

    public static Problem NotChanged(string why) => new(
        StatusCodes.Status409Conflict, "not-changed", "The voters are not being changed", why);

    public static Problem NotVerified(string why) => new(
        StatusCodes.Status409Conflict, "not-verified", "The replicas are not being compared", why);

    public static Problem NoMetrics() => new(
        StatusCodes.Status404NotFound, "no-metrics", "The node has no metrics",
        "Metrics are turned off. Unset OTEL_SDK_DISABLED and restart the node.");

    public static Problem Gone(string why) => new(
        StatusCodes.Status410Gone, "watch-gone", "The watch cannot resume from that id",
        $"{why} Start a new watch, without a Last-Event-ID, and with snapshot=true to see everything first.");

    public static Problem Reserved(string name) => new(
        StatusCodes.Status404NotFound, "reserved", "There is no such endpoint",
        $"'{Quoted.Short(name)}' does not exist: the prefix '_/' is reserved and cannot begin a key. " + Endpoints);

    public static Problem NoApplication(string name) => new(
        StatusCodes.Status404NotFound, "reserved", "There is no such endpoint",
        $"'{Quoted.Short(name)}' does not exist: write /_/apps/{{name}}/{{key}}. {Applications.NameRule}");

    public static Problem NotAllowed(string method, string allow) => new(
        StatusCodes.Status405MethodNotAllowed, "method-not-allowed", "The method is not allowed here",
        $"{method} is not supported for this target: use {allow}.{CaseHint(method)}")
    { Allow = allow };

    public static Problem TooManyRequests() => new(
        StatusCodes.Status429TooManyRequests, "too-many-requests", "Too many requests from this address",
        "The request was not carried out. Send fewer requests, or raise the limit maxRequestsPerSecond.")
    { IsTransient = true };

    public static Problem Overloaded() => Of(new Refusal.Overloaded());

    public static Problem ParameterTooLong(string name) => new(
        StatusCodes.Status413PayloadTooLarge, "parameter-too-long", "The query is too long",
        $"The query parameter '{name}' is longer than any valid value.");

    public static Problem ValueTooLong(int limit) => Of(new Refusal.ValueTooLong(limit));

    /// <param name="noun">"batch" or "transaction".</param>
    /// <param name="limit">The exceeded limit with its unit, such as "1,000 operations".</param>
    public static Problem TooLong(string noun, string limit) =>
        TooLong(noun) with { Detail = $"A {noun} may have at most {limit}; none of it was carried out." };

    public static Problem TooLong(string noun) =>
        new(StatusCodes.Status413PayloadTooLarge, $"{noun}-too-long", $"The {noun} is too long", "");

    public static Problem UnsupportedType(string detail) => new(
        StatusCodes.Status415UnsupportedMediaType, "unsupported-type", "The body is not supported", detail);

    /// <summary>The error response for a request whose body the web server could not read.</summary>
    public static Problem Broken(BadHttpRequestException error) =>
        new(error.StatusCode, "broken-request", "The request is malformed or too slow", error.Message);

    public static Problem Internal(string trace) => new(
        StatusCodes.Status500InternalServerError, "internal", "The node failed to carry out the request",
        $"An internal error; the cause is in the log of the node, under '{trace}'. A change may have taken effect."
        + ResultTable.RetryAdvice);

    private const string Bearer = "Bearer realm=\"OrleansKv\"";

    private const string Endpoints =
        "The endpoints are listed at /_/docs.";

    private static string CaseHint(string method) => method.ToUpperInvariant() is var upper && upper != method
        ? $" Methods are case-sensitive: write {upper}."
        : "";
}

/// <summary>Shortens client input that is quoted in an error response.</summary>
internal static class Quoted
{
    private const int MaxLength = 100;

    /// <summary>
    /// Truncates a text to a length at which it is still recognizable. It could otherwise be as long as the request
    /// body, and longer once escaped.
    /// </summary>
    public static string Short(string text)
    {
        if (text.Length <= MaxLength) return text;
        var end = char.IsHighSurrogate(text[MaxLength - 1]) ? MaxLength - 1 : MaxLength;
        return string.Concat(text.AsSpan(0, end), "…");
    }
}
