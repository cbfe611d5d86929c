namespace OrleansKv.Engine;

/// <summary>
/// The first token of a new cluster, from the configuration of its nodes, so that it can be deployed without a command
/// on one of them.
/// </summary>
public static class FirstToken
{
    /// <summary>The name of the token, as that of 'kv token bootstrap'.</summary>
    public const string Name = "admin";

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Creates an admin token if no token was ever created. Waits until a majority answers.
    /// </summary>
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
                    case WriteResult.Committed: return true;
                    case WriteResult.ConditionFailed: return false;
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
