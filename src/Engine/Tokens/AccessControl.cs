namespace OrleansKv.Engine;

/// <summary>Maps a client's token or certificate to its permissions, and manages the cluster's access tokens.</summary>
/// <param name="store">The store that holds the tokens. If null, everything is allowed.</param>
internal sealed class AccessControl(ISystemStore? store, TimeProvider time, AuditLog audit)
{
    /// <summary>How often the credentials of a long-running request must be checked again.</summary>
    public static readonly TimeSpan RecheckInterval = TokenCache.RefreshAge;

    /// <summary>
    /// The maximum number of compare-and-set attempts on the token table, which others may change concurrently.
    /// </summary>
    private const int Attempts = 10;

    private static readonly Grant Anonymous = Grant.Everything("an anonymous client");

    private readonly TokenCache? _cache = store is null ? null : new(store, time);

    public bool HasTokens => store is not null;

    internal AuditLog Audit => audit;

    /// <summary>Tells whether a node's certificate still grants access: false once the node is removed.</summary>
    public Func<NodeId, bool> TrustsNode { get; set; } = _ => true;

    /// <summary>Returns the permissions of a client that presents no token.</summary>
    /// <param name="certificate">
    /// The owner of the connection's certificate, if the cluster's authority issued it.
    /// </param>
    /// <param name="node">The node whose certificate it is; null for that of a client.</param>
    /// <returns>Null if the client needs a token.</returns>
    public Grant? WithoutToken(string? certificate, NodeId? node) =>
        !HasTokens ? Anonymous : certificate is null || !Trusts(node) ? null : Grant.Everything(certificate);

    /// <summary>
    /// Whether a certificate still grants access: a client's (null) always does, a node's until the node is removed.
    /// Long-lived connections must check this repeatedly.
    /// </summary>
    /// <inheritdoc cref="WithoutToken" path="/param[@name='node']"/>
    public bool Trusts(NodeId? node) => node is not { } name || TrustsNode(name);

    public ValueTask<Result<AccessToken>> FindAsync(string secret) =>
        _cache?.FindAsync(secret) ?? new(new Refusal.WrongToken());

    public async ValueTask<Result<TokenTable>> ListAsync(Caller caller, CancellationToken cancellation)
    {
        var read = await ReadAsync(caller, settles: false, cancellation);
        return read.Refusal is { } refusal ? refusal : read.Value.Table;
    }

    public ValueTask<Result<Outcome>> CreateAsync(
        Caller caller, TokenRequest wanted, CancellationToken cancellation)
    {
        if (wanted.Problem() is { } problem) return new(new Refusal.Invalid(problem));
        var token = wanted.ToToken(time.GetUtcNow());
        return ChangeAsync(caller, $"create the token {token.Name}", With, cancellation);

        Result<TokenTable> With(TokenTable table) => table.Tokens switch
        {
            var all when all.Any(token.IsSameAs) => table, // the answer to the first attempt was lost
            var all when all.Any(t => t.Name == token.Name || t.Hash == token.Hash) =>
                new Refusal.TokenExists(token.Name),
            var all => new TokenTable([.. all, token]),
        };
    }

    public ValueTask<Result<Outcome>> RevokeAsync(Caller caller, string name, CancellationToken cancellation) =>
        ChangeAsync(
            caller, $"revoke the token {Uri.EscapeDataString(name)}",
            table => table.Tokens.Any(token => token.Name == name)
                ? new TokenTable([.. table.Tokens.Where(token => token.Name != name)])
                : caller.Command?.Version is not null ? table // an attempt of this command has found the token
                : new Refusal.NoSuchToken(name),
            cancellation);

    private async ValueTask<Result<(TokenTable Table, long? Revision)>> ReadAsync(
        Caller caller, bool settles, CancellationToken cancellation)
    {
        if (caller.Lacks(Role.Admin) is { } refusal) return refusal;
        if (store is null) return new Refusal.NoTokens();
        var read = settles
            ? await store.SettleAsync(TokenTable.Name, cancellation)
            : await store.GetAsync(TokenTable.Name, cancellation);
        if (read is ReadResult.Unavailable(var reason)) return new Refusal.Unavailable(reason);
        return (TokenTable.Of(read), (read as ReadResult.Found)?.Revision);
    }

    private async ValueTask<Result<Outcome>> ChangeAsync(
        Caller caller, string action, Func<TokenTable, Result<TokenTable>> change, CancellationToken cancellation)
    {
        audit.Record(caller, action);
        for (var attempt = 1; ; attempt++)
        {
            // Settle first: an unreachable node may hold an undecided change that a plain read would miss (R167).
            var read = await ReadAsync(caller, settles: true, cancellation);
            if (read.Refusal is { } noTable) return noTable;
            var changed = change(read.Value.Table);
            if (changed.Refusal is { } refusal) return refusal;
            if (changed.Value.ToValue() is not { } value) return new Refusal.TooManyTokens(TokenTable.MaxTokens);
            if (caller.Command is { } command && !ReferenceEquals(changed.Value, read.Value.Table)
                && await command.ClaimAsync(read.Value.Revision ?? 0) is { } denied)
                return denied;
            var result = await store!.CompareAndSetAsync(
                TokenTable.Name, value, read.Value.Revision, CancellationToken.None);
            _cache!.Forget();
            if (result is not Outcome.ConditionFailed || attempt == Attempts) return result;
        }
    }
}
