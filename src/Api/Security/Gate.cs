using Microsoft.AspNetCore.Http;

namespace OrleansKv.Api.Security;

/// <summary>
/// Authenticates and authorizes a request, by its connection's certificate or by its token. A request that the engine
/// would forbid is refused here, before it reserves capacity or its body is read.
/// </summary>
internal sealed class Gate(StoreEngine engine)
{
    private const string Scheme = "Bearer ";

    private static readonly Grant Public = new("anyone", Role.None, []);

    /// <summary>Returns the caller's permissions, or the error if they do not cover the route.</summary>
    /// <param name="application">
    /// The application that the URL names before <paramref name="path"/>; null if none.
    /// </param>
    public async ValueTask<Parsed<Grant>> AuthorizeAsync(
        HttpContext context, Route route, string path, QueryText query, string? application)
    {
        if (route.Role == Role.None) return Public;
        if (WithoutToken(context) is not { } grant)
        {
            var keys = KeysOf(route, path, query);
            if (keys.Problem is { } unclear) return unclear;
            if (context.Request.Headers.Authorization.Count == 0) return Problems.NoToken(NodeOf(context));
            var found = SecretOf(context) is { } secret
                ? await engine.Access.FindAsync(secret)
                : new Refusal.WrongToken();
            if (found.Refusal is { } unknown) return Problems.Of(unknown);
            grant = found.Value.ToGrant();
            var need = new Need(route.Role, keys.Value, application);
            if (!grant.Allows(need)) return Problems.Of(new Refusal.Forbidden(need, grant));
        }
        return grant;
    }

    /// <summary>
    /// Periodically rechecks the credentials of a watch, which may last for months. The watch must end when its token
    /// is revoked or recreated with too few rights, or when the node whose certificate it uses is removed.
    /// </summary>
    /// <returns>
    /// A cancellation token that is canceled when the credentials no longer allow reading these keys.
    /// </returns>
    public CancellationToken KeepChecking(ApiRequest request, string prefix)
    {
        var context = request.Context;
        var (node, secret) = (NodeOf(context), WithoutToken(context) is null ? SecretOf(context) : null);
        if (node is null && secret is null) return CancellationToken.None;
        var need = new Need(Role.Read, prefix, request.Caller.Application);
        // It needs no disposal: it has no timer, and linked sources unlink themselves.
        var revoked = new CancellationTokenSource();
        context.Response.RegisterForDisposeAsync(engine.Time.CreateTimer(
            _ => _ = CheckAsync(), null, AccessControl.RecheckInterval, AccessControl.RecheckInterval));
        return revoked.Token;

        // The context must not be used here: it may be another request's by then.
        async Task CheckAsync()
        {
            if (secret is null ? !engine.Access.Trusts(node) : await IsRevokedAsync(secret))
                await revoked.CancelAsync();
        }

        async Task<bool> IsRevokedAsync(string token)
        {
            var found = await engine.Access.FindAsync(token);
            return found.Refusal is Refusal.WrongToken
                || (found.Refusal is null && !found.Value.ToGrant().Allows(need));
        }
    }

    /// <returns>
    /// The key or prefix for which the request needs permission, or an error if its parameter is malformed.
    /// </returns>
    private static Parsed<string?> KeysOf(Route route, string path, QueryText query) => route.Keys switch
    {
        KeysIn.Nothing => (string?)null,
        KeysIn.Path => path,
        KeysIn.All => "",
        var place => query.Find(place == KeysIn.NameParameter ? "name" : "prefix") switch
        {
            { Problem: null, Value: null } => "",
            var given => given,
        },
    };

    private static string? SecretOf(HttpContext context) =>
        context.Request.Headers.Authorization is [{ } text]
        && text.StartsWith(Scheme, StringComparison.OrdinalIgnoreCase)
            ? text[Scheme.Length..].Trim()
            : null;

    private static NodeId? NodeOf(HttpContext context) => context.Features.Get<CertificateOwner>()?.Node;

    private Grant? WithoutToken(HttpContext context)
    {
        var owner = context.Features.Get<CertificateOwner>();
        return engine.Access.WithoutToken(owner?.ToString(), owner?.Node);
    }
}
