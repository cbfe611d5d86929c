using OrleansKv.Cli.Bulk;
using OrleansKv.Cli.Http;

namespace OrleansKv.Cli.Backups;

/// <summary>The cluster that a backup is restored into: empty, and with revisions above those saved.</summary>
internal sealed class RestoreTarget(Terminal terminal, StoreClient client, ServerChoice servers)
{
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    public Task<ClusterIdentity> IdentifyAsync(CancellationToken cancellation) =>
        ClusterIdentity.AskAsync(client, servers, terminal.Time, cancellation);

    /// <exception cref="CliException">The cluster has keys.</exception>
    public async Task RefuseKeysAsync(CancellationToken cancellation)
    {
        if (await FirstKeyAsync(cancellation) is { } first)
            throw new CliException(
                ExitCode.ConditionFailed,
                $"A backup can be restored only into an empty cluster, and this one has keys, such as '{first}'. "
                + "Start a new cluster, or delete every key with 'kv clear'.");
    }

    /// <summary>For one application. Only a clear raises the floor, so there must be no ordinary keys.</summary>
    /// <returns>The clear epoch afterwards.</returns>
    public async Task<long> TryRaiseFloorAsync(long revision, long epochBefore, CancellationToken cancellation)
    {
        using var ordinary = client.For(null);
        var whole = new RestoreTarget(terminal, ordinary, servers);
        var why = "the cluster has ordinary keys";
        try
        {
            if (await whole.FirstKeyAsync(cancellation) is null)
                return await whole.RaiseFloorAsync(revision, epochBefore, cancellation);
        }
        catch (CliException e) when (e.Code == ExitCode.Usage) // as for a token that is limited to the application
        {
            why = e.Message.TrimEnd('.');
        }
        terminal.Error.WriteLine(
            $"The revision floor was not raised ({why}): revisions, ETags and fencing tokens from before the backup "
            + "may be issued again.");
        return epochBefore;
    }

    /// <summary>
    /// Clears the empty cluster with a revision floor: tombstones and held terms would otherwise continue at their own
    /// revisions. It is sent once; if the answer is lost, the cluster is still empty and the restore can be repeated.
    /// </summary>
    /// <returns>The clear epoch that everything restored will have.</returns>
    public async Task<long> RaiseFloorAsync(long revision, long epochBefore, CancellationToken cancellation)
    {
        var clear = new KvRequest(HttpMethod.Post, $"/clear?floor={revision}");
        await client.SendAndCheckAsync(servers, clear, cancellation);
        for (var began = terminal.Time.GetTimestamp(); terminal.Time.GetElapsedTime(began) < MaxWait;)
        {
            var (_, epoch) = await IdentifyAsync(cancellation);
            if (epoch > epochBefore) return epoch;
            await Task.Delay(Pause, terminal.Time, cancellation); // this server has not heard of the clear yet
        }
        throw new CliException(
            ExitCode.Unavailable, "The named servers have not seen the clear yet: name more servers.");
    }

    public async Task<string?> FirstKeyAsync(CancellationToken cancellation)
    {
        await foreach (var page in client.PagesAsync(servers, new("", null, 1), values: false, cancellation))
            if (KeyListing.EntriesOf(page).ToArray() is [var first, ..])
                return first.GetProperty("key").GetString();
        return null;
    }
}
