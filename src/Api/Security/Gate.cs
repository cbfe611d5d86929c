using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Logging;
using OrleansKv.Api.Console;
using OrleansKv.Api.Keys;

namespace OrleansKv.Api.Security;

/// <summary>
/// Decides whether a request may be carried out: by the certificate of the cluster that its connection has, or by its
/// token. Without a system store, as in a cluster without TLS, everything is allowed.
/// </summary>
internal sealed class Gate(TimeProvider time, ILoggerFactory logs, ISystemStore? tokens = null)
{
    private const string Scheme = "Bearer ";

    /// <summary>How often the token of an open watch is checked.</summary>
    private static readonly TimeSpan RecheckInterval = TokenCache.RefreshAge;

    /// <summary>A restore sends thousands of requests.</summary>
    private static readonly TimeSpan RestorePause = TimeSpan.FromMinutes(1);

    private static readonly Grant Anonymous = new("an anonymous client", Role.Admin, []);

    private readonly ILogger _log = logs.CreateLogger("OrleansKv.Audit");
    private long _restoreAudited;

    /// <summary>Null: everything is allowed.</summary>
    public TokenCache? Tokens { get; } = tokens is null ? null : new(tokens, time);

    /// <returns>Why the request is refused; null if it may be carried out.</returns>
    /// <param name="application">The one whose path the name follows; null: none.</param>
    public async ValueTask<Problem?> RefuseAsync(
        HttpContext context, string name, QueryText query, string? application = null)
    {
        var need = EndpointNeeds.Of(context.Request.Method, name, query);
        if (need.Problem is null) need = need.Value with { Application = application };
        if (Tokens is null)
        {
            if (need is { Problem: null, Value.Role: Role.Admin }) Audit(context, name, Anonymous);
            return null;
        }
        if (need.Problem is { } unclear) return unclear;
        if (need.Value.Role == Role.None) return null;
        var grant = await GrantOfAsync(context, Tokens);
        if (grant.Problem is { } refusal) return refusal;
        if (!grant.Value!.Allows(need.Value)) return Problems.Forbidden($"{need.Value}", $"{grant.Value}");
        context.Features.Set(grant.Value);
        if (application is not null) context.Features.Set(new Within(application));
        if (need.Value.Role == Role.Admin) Audit(context, name, grant.Value);
        if (name == "_/watch") KeepChecking(context, Tokens, need.Value);
        return null;
    }

    /// <summary>For an operation of a batch that has been admitted.</summary>
    public Problem? Refuse(HttpContext context, Need need)
    {
        if (Tokens is null) return null;
        var grant = context.Features.GetRequiredFeature<Grant>();
        need = need with { Application = context.Features.Get<Within>()?.Application };
        return grant.Allows(need) ? null : Problems.Forbidden($"{need}", $"{grant}");
    }

    private static async ValueTask<Parsed<Grant>> GrantOfAsync(HttpContext context, TokenCache tokens)
    {
        if (context.Features.Get<CertificateOwner>() is { } owner) return new Grant($"{owner}", Role.Admin, []);
        if (context.Request.Headers.Authorization.Count == 0) return Problems.NoToken();
        if (SecretOf(context) is not { } secret) return Problems.WrongToken();
        var found = await tokens.FindAsync(secret);
        if (found.Problem is { } unknown) return unknown;
        return found.Value is { } token
            ? token.ToGrant()
            : Problems.WrongToken();
    }

    /// <summary>
    /// A watch may last for months, and ends when its token is revoked, even if it was created again with fewer rights.
    /// </summary>
    private void KeepChecking(HttpContext context, TokenCache tokens, Need need)
    {
        if (context.Features.Get<CertificateOwner>() is not null || SecretOf(context) is not { } secret) return;
        var revocation = new Revocation();
        context.Features.Set(revocation);
        var timer = time.CreateTimer(_ => _ = CheckAsync(), null, RecheckInterval, RecheckInterval);
        context.Response.RegisterForDisposeAsync(timer);

        // The context must not be used here: it may be another request's by then.
        async Task CheckAsync()
        {
            var found = await tokens.FindAsync(secret);
            if (found.Problem is null && found.Value?.ToGrant().Allows(need) != true)
                await revocation.Source.CancelAsync();
        }
    }

    private static string? SecretOf(HttpContext context) =>
        context.Request.Headers.Authorization is [{ } text]
        && text.StartsWith(Scheme, StringComparison.OrdinalIgnoreCase)
            ? text[Scheme.Length..].Trim()
            : null;

    /// <summary>Logs who changes the cluster itself, before it is done. The target is logged as it was sent.</summary>
    private void Audit(HttpContext context, string name, Grant grant)
    {
        var method = context.Request.Method;
        if (method is "GET" or "HEAD" || (name == "_/restore" && !IsNewRestore())) return;
        var target = context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget;
        Log.Requested(_log, grant.Caller, context.Connection.RemoteIpAddress, method, target);
    }

    private bool IsNewRestore()
    {
        var (now, last) = (time.GetTimestamp(), Interlocked.Read(ref _restoreAudited));
        if (last != 0 && time.GetElapsedTime(last, now) < RestorePause) return false;
        return Interlocked.CompareExchange(ref _restoreAudited, now, last) == last;
    }

    /// <summary>Marks a request for the keys of an application.</summary>
    private sealed record Within(string Application);
}

/// <summary>Ends a watch that its token no longer allows.</summary>
internal sealed class Revocation
{
    /// <summary>It needs no disposal: it has no timer, and linked sources unlink themselves.</summary>
    public CancellationTokenSource Source { get; } = new();

    public static CancellationToken Of(HttpContext context) =>
        context.Features.Get<Revocation>()?.Source.Token ?? CancellationToken.None;
}

/// <summary>What each endpoint needs. One that is not named here needs an admin.</summary>
internal static class EndpointNeeds
{
    private const string Reserved = "_/";

    /// <param name="name">The decoded path, as the router dispatches it.</param>
    /// <returns>A problem if the query does not say which keys are meant: the endpoint would refuse it too.</returns>
    public static Parsed<Need> Of(string method, string name, QueryText query)
    {
        var isRead = method is "GET" or "HEAD";
        if (isRead && ConsoleEndpoint.Has(name))
            return ConsoleEndpoint.IsPublic(name) ? Need.Nothing : new Need(Role.Read);
        switch (name)
        {
            case "" or "_/health/live" or "_/health/ready" or "_/openapi.json" or "_/docs" when isRead:
                return Need.Nothing;
            case "clear" when method == "POST" && !query.Has(WriteEndpoint.Op):
                return new Need(Role.Admin);
            case "_/keys" or "_/backup" or "_/watch" when isRead:
            case "_/take" when method == "POST":
                var prefix = query.Find("prefix");
                return prefix.Problem is { } noPrefix ? noPrefix : OfKey(isRead, prefix.Value ?? "");
            case "_/apps" when isRead:
                return new Need(Role.Read, "");
            case "_/key":
                var key = query.Find("name");
                return key.Problem is { } noKey ? noKey : OfKey(isRead, key.Value ?? "");
            case "_/cluster" or "_/metrics" when isRead:
            case "_/batch" when method == "POST": // and each operation needs what it would need alone
                return new Need(Role.Read);
            default:
                return name.StartsWith(Reserved, StringComparison.Ordinal)
                    ? new Need(Role.Admin)
                    : OfKey(isRead, name);
        }
    }

    public static Need OfKey(bool isRead, string key) => new(isRead ? Role.Read : Role.Write, key);
}
