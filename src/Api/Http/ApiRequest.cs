using Microsoft.AspNetCore.Http;

namespace OrleansKv.Api.Http;

/// <summary>
/// An HTTP request that has passed authorization and admission control, with its route and its caller.
/// </summary>
/// <param name="Path">The decoded path, without its leading slash and without any _/apps/{name}/ prefix.</param>
internal sealed record ApiRequest(HttpContext Context, Route Route, string Path, QueryText Query, Caller Caller)
{
    public IHeaderDictionary Headers => Context.Request.Headers;

    /// <summary>Whether the client says that it has sent this change before.</summary>
    public bool StatesAge =>
        Context.Request.Method is not ("GET" or "HEAD") && Headers.ContainsKey(IdempotencyHeaders.AgeHeader);

    /// <summary>
    /// The caller whose limits apply while a change is parsed. For a retry, the engine applies this node's limits
    /// later, once it has looked for an earlier attempt (rule R109).
    /// </summary>
    public Caller CallerForParsing => StatesAge ? Caller.WithoutNodeLimits() : Caller;

    public CancellationToken Aborted => Context.RequestAborted;
}

/// <summary>An HTTP route: its methods and path, the role that it requires, and its handler.</summary>
/// <param name="Methods">
/// The HTTP methods, as in an Allow header; "*" for all that no other route of the path handles.
/// </param>
/// <param name="Path">The path, without its leading slash. A trailing "*" matches any suffix.</param>
/// <param name="Handler">Handles the request. It returns an error to send, or null if it has responded itself.</param>
internal sealed record Route(
    string Methods, string Path, Role Role, Func<ApiRequest, ValueTask<Problem?>> Handler, KeysIn Keys = KeysIn.Nothing)
{
    private readonly string[] _methods = Methods.Split(", ");

    /// <summary>Whether the route also exists below /_/apps/{name}/, for the keys of that application.</summary>
    public bool IsForApplications { get; init; }

    /// <summary>
    /// Whether the route bypasses admission control, because it concerns the node itself or has its own limits.
    /// </summary>
    public bool IsAlwaysAdmitted { get; init; }

    /// <summary>
    /// Whether the route only monitors the node, and so is left out of the request count in its status.
    /// </summary>
    public bool IsMonitoring { get; init; }

    /// <summary>
    /// Whether one action sends thousands of these requests, so that the audit log records only one a minute.
    /// </summary>
    public bool ComesInRuns { get; init; }

    /// <summary>Whether the route's command must work while no majority can store its receipt.</summary>
    public bool WorksWithoutMajority { get; init; }

    /// <summary>Whether the route's "prefix" parameter is a <see cref="PrefixPattern"/>.</summary>
    public bool TakesPattern { get; init; }

    public bool Takes(string method) => Methods == "*" || _methods.AsSpan().Contains(method);
}

/// <summary>The part of a request that names the keys for which the caller needs permission.</summary>
internal enum KeysIn
{
    Nothing,
    Path,
    NameParameter,
    PrefixParameter,
    All,
}
