namespace OrleansKv.Engine;

/// <summary>
/// Creates a new cluster's first access token from the nodes' configuration, so that a deployment need not run a
/// command on a node.
/// </summary>
internal static class FirstToken
{
    /// <summary>The token's name, which 'kv token bootstrap' also uses.</summary>
    public const string Name = "admin";

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    /// <summary>Creates an admin token if no token was ever created. Waits until a majority answers.</summary>
    /// <returns>False if there is a table of tokens already, even an empty one, or the wait was canceled.</returns>
    public static async Task<bool> CreateAsync(
        ISystemStore store, string secret, TimeProvider time, CancellationToken cancellationToken)
    {
        var token = new AccessToken(Name, TokenTable.HashOf(secret), Role.Admin, [], time.GetUtcNow());
        var table = new TokenTable([token]).ToValue()!;
        using var pause = new PeriodicTimer(Pause, time);
        try
        {
            while (true)
            {
                switch (await store.CompareAndSetAsync(TokenTable.Name, table, null, cancellationToken))
                {
                    case Outcome.Committed: return true;
                    case Outcome.ConditionFailed: return false;
                }
                await pause.WaitForNextTickAsync(cancellationToken);
            }
        }
        catch (OperationCanceledException)
        {
            return false;
        }
    }
}
