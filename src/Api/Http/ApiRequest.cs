using Microsoft.AspNetCore.Http;

namespace OrleansKv.Api.Http;

/// <summary>A request that has been admitted.</summary>
/// <param name="Path">Decoded, without its first slash, and without the part that names an application.</param>
internal sealed record ApiRequest(HttpContext Context, Route Route, string Path, QueryText Query, Caller Caller)
{
    /// <summary>The timestamp at which its headers had arrived.</summary>
    public required long Arrived { get; init; }

    public IHeaderDictionary Headers => Context.Request.Headers;

    public CancellationToken Aborted => Context.RequestAborted;

    /// <summary>The age of a retry by now: its body may have been slow (rule R60). Zero stays zero.</summary>
    public TimeSpan AgeNow(TimeSpan sent, TimeProvider time) =>
        sent == TimeSpan.Zero ? sent : sent + time.GetElapsedTime(Arrived);

    /// <inheritdoc cref="AgeNow"/>
    public Idempotency? Aged(Idempotency? sent, TimeProvider time) =>
        sent is { } given ? given with { Age = AgeNow(given.Age, time) } : null;
}

/// <summary>A row of the table of routes.</summary>
/// <param name="Methods">As in an Allow header; "*": all that no other row of the path has.</param>
/// <param name="Path">Without its first slash. A "*" at its end stands for any rest.</param>
/// <param name="Handler">Returns null if it has answered.</param>
internal sealed record Route(
    string Methods, string Path, Role Role, Func<ApiRequest, ValueTask<Problem?>> Handler, KeysIn Keys = KeysIn.Nothing)
{
    private readonly string[] _methods = Methods.Split(", ");

    /// <summary>It also exists below /_/apps/{name}/, for the keys of that application.</summary>
    public bool IsForApplications { get; init; }

    /// <summary>An overloaded node answers it too: it is about the node, or has limits of its own.</summary>
    public bool IsAlwaysAdmitted { get; init; }

    /// <summary>It only monitors the node, and does not count among the requests in its status.</summary>
    public bool IsMonitoring { get; init; }

    /// <summary>One action sends thousands of these requests, so the audit log gets one a minute.</summary>
    public bool ComesInRuns { get; init; }

    /// <summary>Whether its parameter "prefix" is a <see cref="PrefixPattern"/>.</summary>
    public bool TakesPattern { get; init; }

    public bool Takes(string method) => Methods == "*" || _methods.AsSpan().Contains(method);
}

/// <summary>Where a request names the keys that its grant must cover.</summary>
internal enum KeysIn
{
    Nothing,
    Path,
    NameParameter,
    PrefixParameter,
    All,
}
