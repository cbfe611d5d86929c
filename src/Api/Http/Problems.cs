using Microsoft.AspNetCore.Http;

namespace OrleansKv.Api.Http;

/// <summary>
/// Every error answer that does not come from a result of the store; those are in <see cref="ResultMap"/>.
/// </summary>
internal static class Problems
{
    public static Problem BadRequest(string detail) =>
        new(StatusCodes.Status400BadRequest, "bad-request", "The request is not valid", detail);

    public static Problem NeedsKey(OperationInfo operation) =>
        BadRequest($"A {operation.Name} does not take If-None-Match: it changes only a key that exists.");

    /// <returns>"a, b or c", for a message.</returns>
    public static string Either(IEnumerable<string> words) =>
        $"{string.Join(", ", words.SkipLast(1))} or {words.Last()}";

    public static Problem WrongHost(string host) => new(
        StatusCodes.Status421MisdirectedRequest, "wrong-host", "The host name is not known to the node",
        $"The Host header names '{host}', which is not a name of this cluster. Use localhost or an IP "
        + $"address, or list the name in every node's cluster file: \"hosts\": [\"{host}\"].");

    public static Problem NoToken() => new(
        StatusCodes.Status401Unauthorized, "no-token", "The request has no token",
        "Send a token: Authorization: Bearer <token>. 'kv token create' creates one.")
    { Challenge = Bearer };

    public static Problem WrongToken() => new(
        StatusCodes.Status401Unauthorized, "wrong-token", "The token is not valid",
        "The token does not exist, or was revoked; the request was not carried out.")
    { Challenge = Bearer + ", error=\"invalid_token\"" };

    public static Problem Forbidden(string needed, string allowed) => new(
        StatusCodes.Status403Forbidden, "forbidden", "The token does not allow this",
        $"This needs {needed}; this token allows: {allowed}. Nothing was carried out.")
    { Challenge = Bearer + ", error=\"insufficient_scope\"" };

    public static Problem TokensUnknown() => new(
        StatusCodes.Status503ServiceUnavailable, "unavailable", "The token cannot be checked",
        "No majority of the nodes answers; the request was not carried out.")
    { IsTransient = true };

    public static Problem NoTokens() => new(
        StatusCodes.Status409Conflict, "no-tokens", "This cluster does not use tokens",
        "Its cluster file has no \"tls\", and tokens are sent over TLS only. Everything is allowed.");

    public static Problem TokenExists(string name) => new(
        StatusCodes.Status409Conflict, "token-exists", "The token already exists",
        $"There is a token '{name}', or one with the same secret: revoke it first, or choose another name.");

    public static Problem TooManyTokens(int limit) => new(
        StatusCodes.Status409Conflict, "too-many-tokens", "There are too many tokens",
        $"A cluster has at most {limit:N0} tokens, and 1 MiB of them: revoke some.");

    public static Problem NoSuchToken(string name) => new(
        StatusCodes.Status404NotFound, "no-such-token", "There is no such token", $"No token is named '{name}'.");

    /// <param name="page">The origin of a page that might be this cluster's behind a proxy.</param>
    public static Problem CrossSite(string? page = null) => new(
        StatusCodes.Status403Forbidden, "cross-site", "A page on another site may not change anything",
        "According to its headers, the request comes from a page on another site; it was not carried out."
        + (page is null ? "" : $" If '{Quoted.Short(page)}' is this cluster behind a proxy, make the proxy pass on the"
            + " Host header with its port; in nginx: proxy_set_header Host $http_host."));

    public static Problem NoSuchKey(Key key) => new(
        StatusCodes.Status404NotFound, "no-such-key", "There is no such key", $"'{key}' has no value.");

    public static Problem NotReplaced(string why) => new(
        StatusCodes.Status409Conflict, "not-replaced", "The disk replacement was not started", why);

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

    public static Problem NotAKey(KeyError error) => error == KeyError.TooLong
        ? new(StatusCodes.Status413PayloadTooLarge, "key-too-long", "The key is too long", error.Message())
        : BadRequest(error.Message());

    public static Problem NotAPrefix(KeyError error) => BadRequest(
        error == KeyError.Reserved ? error.Message() : "The prefix is longer than any key.");

    public static Problem KeyTooLong(int limit) => new(
        StatusCodes.Status413PayloadTooLarge, "key-too-long", "The key is too long",
        $"A key may have at most {limit:N0} bytes of UTF-8.");

    public static Problem TooManyRequests() => new(
        StatusCodes.Status429TooManyRequests, "too-many-requests", "Too many requests from this address",
        "The request was not carried out.")
    { IsTransient = true };

    public static Problem Overloaded() => new(
        StatusCodes.Status503ServiceUnavailable, "overloaded", "The node is overloaded",
        "The node is at its memory or request limit; the request was not carried out.")
    { IsTransient = true };

    public static Problem ParameterTooLong(string name) => new(
        StatusCodes.Status413PayloadTooLarge, "parameter-too-long", "The query is too long",
        $"The query parameter '{name}' is longer than any valid value.");

    public static Problem ValueTooLong(int limit) => new(
        StatusCodes.Status413PayloadTooLarge, "value-too-long", "The value is too long",
        $"A value may have at most {limit:N0} bytes; nothing was stored.");

    public static Problem BatchTooLong(int limit) => new(
        StatusCodes.Status413PayloadTooLarge, "batch-too-long", "The batch is too long",
        $"A batch may have at most {limit:N0} bytes; none of it was carried out.");

    public static Problem TooManyOperations(int limit) => new(
        StatusCodes.Status413PayloadTooLarge, "batch-too-long", "The batch is too long",
        $"A batch may have at most {limit:N0} operations; none of it was carried out.");

    public static Problem AnswerTooLong() => new(
        StatusCodes.Status413PayloadTooLarge, "answer-too-long", "The batch's answer is too long",
        "The preceding values fill the response: read this key separately, or in another batch.");

    public static Problem UnsupportedType(string detail) => new(
        StatusCodes.Status415UnsupportedMediaType, "unsupported-type", "The body is not supported", detail);

    /// <summary>An error that the server found while it read the body of a request.</summary>
    public static Problem Broken(BadHttpRequestException error) =>
        new(error.StatusCode, "broken-request", "The request is malformed or too slow", error.Message);

    public static Problem Internal(string trace) => new(
        StatusCodes.Status500InternalServerError, "internal", "The node failed to carry out the request",
        $"An internal error; the cause is in the log of the node, under '{trace}'. A change may have taken effect.");

    private const string Bearer = "Bearer realm=\"OrleansKv\"";

    private const string Endpoints =
        "The endpoints are listed at /_/docs.";

    private static string CaseHint(string method) => method.ToUpperInvariant() is var upper && upper != method
        ? $" Methods are case-sensitive: write {upper}."
        : "";
}

/// <summary>Text of a client in the answer that refuses it.</summary>
internal static class Quoted
{
    private const int MaxLength = 100;

    /// <summary>
    /// Enough to recognize it: a text may be as long as the body that it comes from, and longer in the answer, where
    /// some characters are escaped.
    /// </summary>
    public static string Short(string text)
    {
        if (text.Length <= MaxLength) return text;
        var end = char.IsHighSurrogate(text[MaxLength - 1]) ? MaxLength - 1 : MaxLength;
        return string.Concat(text.AsSpan(0, end), "…");
    }
}
