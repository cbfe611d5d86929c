using System.Runtime.CompilerServices;
using OrleansKv.Backups;
using OrleansKv.Cli.Http;
using OrleansKv.Cli.Store;

namespace OrleansKv.Cli.Backups;

/// <summary>Reads the data for a backup from the cluster, page by page, through GET /_/backup.</summary>
/// <param name="rate">Keys a second, at most; null: as many as the nodes send.</param>
internal sealed class HttpBackupSource(Terminal terminal, StoreClient client, ServerChoice servers, double? rate)
    : IBackupSource
{
    /// <summary>
    /// The default keys per second for a backup without a snapshot. Nodes throttle snapshots themselves, but not
    /// listings.
    /// </summary>
    private const double ListingRate = 2000;

    private readonly Throttle? _snapshotPace = rate is { } given ? new(given, terminal.Time) : null;
    private readonly Throttle _listingPace = new(rate ?? ListingRate, terminal.Time);
    private ServerChoice? _reading;
    private int _cuts;

    /// <summary>
    /// The query parameter that requests histories. Empty without a history policy, since no key has a history then.
    /// </summary>
    private string _histories = "";

    public async Task<IReadOnlyList<HistoryPolicy>> PoliciesAsync(CancellationToken cancellation)
    {
        var policies = await new HistoryCalls(client, servers).PoliciesAsync(cancellation);
        _histories = policies.Count > 0 ? "&histories" : "";
        return policies;
    }

    public Task<RestoreState> RestoresAsync(CancellationToken cancellation) =>
        new RestoreCalls(client, servers).ReadAsync(cancellation);

    /// <summary>
    /// Reads a page of a snapshot; a null cursor starts a new snapshot. Each new one tries a different node first,
    /// because the previous node may be short of disk space.
    /// </summary>
    public async Task<SnapshotPage> ReadSnapshotAsync(string? cursor, CancellationToken cancellation)
    {
        if (cursor is null) _reading = servers.StartingAt(servers.Servers[_cuts++ % servers.Servers.Count]);
        var limit = _snapshotPace?.PageKeys ?? Limits.PageKeys;
        var target = $"/_/backup?snapshot&limit={limit}{_histories}&cursor={cursor}";
        var reply = await client.SendAsync(_reading ?? servers, BackupPages.Request(target), cancellation);
        if (!reply.Succeeded && ProblemText.TypeOf(reply.Body) == "no-snapshot")
            return new SnapshotPage.Failed(ProblemText.Describe(reply));
        var (records, last) = BackupPages.PageOf(reply.Succeeded ? reply : throw StoreClient.FailureOf(reply));
        if (last is not BackupItem.SnapshotEnd end)
            return new SnapshotPage.Failed($"{reply.Server.Name} sent a listing instead.");
        _reading = servers.StartingAt(reply.Server);
        if (_snapshotPace is not null)
            await _snapshotPace.WaitAsync((int)records.Totals.Keys, reply.Body.Length, cancellation);
        return new SnapshotPage.Read(records, end);
    }

    /// <summary>
    /// Lists the client's application, or else the ordinary keys and then all applications, under their stored names.
    /// Each key is read linearizably, but the listing is not a snapshot.
    /// </summary>
    public async IAsyncEnumerable<IReadOnlyList<BackupItem.Entry>> ListAsync(
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        await foreach (var page in ListAsync(client.Access.Application, cancellation)) yield return page;
        if (client.Access.Application is not null) yield break;
        foreach (var name in await new ApplicationKeys(client, servers).NamesAsync(cancellation, withHistories: true))
            await foreach (var page in ListAsync(name, cancellation))
                yield return page;
    }

    /// <summary>
    /// Reads an upper bound for all revisions, including those of deleted keys. A backup is good without it, because a
    /// restore also continues above the current time.
    /// </summary>
    public async Task<long?> HighestRevisionAsync(CancellationToken cancellation)
    {
        try
        {
            var reply = await client.SendAndCheckAsync(servers, BackupPages.Request("/_/backup?floor"), cancellation);
            return BackupPages.ItemsOf(reply) is [BackupItem.Floor(var floor)] ? floor : null;
        }
        catch (CliException)
        {
            return null;
        }
    }

    private async IAsyncEnumerable<IReadOnlyList<BackupItem.Entry>> ListAsync(
        string? application, [EnumeratorCancellation] CancellationToken cancellation)
    {
        for (var cursor = ""; cursor is not null;)
        {
            var request = BackupPages.Request($"/_/backup?limit={_listingPace.PageKeys}{_histories}&cursor={cursor}");
            var reply = await client.SendAndCheckAsync(
                servers, request with { Application = application }, cancellation);
            var items = BackupPages.ItemsOf(reply);
            yield return [.. items.OfType<BackupItem.Entry>().Select(Stored)];
            cursor = (items[^1] as BackupItem.More)?.Cursor;
            await _listingPace.WaitAsync(items.Count - 1, reply.Body.Length, cancellation);
        }

        BackupItem.Entry Stored(BackupItem.Entry entry) =>
            application is null ? entry : entry with { Key = Applications.Stored(application, entry.Key) };
    }
}
