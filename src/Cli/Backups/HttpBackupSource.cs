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
    private const string OldNodes = "the nodes run release 0.3 or older";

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
        var policies = await new HistoryCalls(client, servers).PoliciesAsync(cancellation) ?? [];
        _histories = policies.Count > 0 ? "&histories" : "";
        return policies;
    }

    /// <summary>
    /// Reads a page of a snapshot; a null cursor starts a new snapshot. Each new one tries a different node first,
    /// because the previous node may run an old release or be short of disk space.
    /// </summary>
    public async Task<SnapshotPage> ReadSnapshotAsync(string? cursor, CancellationToken cancellation)
    {
        if (cursor is null) _reading = servers.StartingAt(servers.Servers[_cuts++ % servers.Servers.Count]);
        var limit = _snapshotPace?.PageKeys ?? Limits.PageKeys;
        var target = $"/_/backup?snapshot&limit={limit}{_histories}&cursor={cursor}";
        var reply = await client.SendAsync(_reading ?? servers, BackupPages.Request(target), cancellation);
        if (!reply.Succeeded && ProblemText.TypeOf(reply.Body) == "no-snapshot")
            return new SnapshotPage.Failed(ProblemText.Describe(reply));
        // A node of 0.3 ignores "snapshot": it answers with a page of a listing, and cannot read the cursor.
        if (reply.Status == 400 && cursor is not null) return new SnapshotPage.Failed(OldNodes);
        var (records, last) = BackupPages.PageOf(reply.Succeeded ? reply : throw StoreClient.FailureOf(reply));
        if (last is not BackupItem.SnapshotEnd end) return new SnapshotPage.Failed(OldNodes);
        _reading = servers.StartingAt(reply.Server);
        if (_snapshotPace is not null)
            await _snapshotPace.WaitAsync((int)records.Totals.Keys, reply.Body.Length, cancellation);
        return new SnapshotPage.Read(records, end);
    }

    public async IAsyncEnumerable<IEnumerable<BackupItem.Entry>> ListAsync(
        string? application, [EnumeratorCancellation] CancellationToken cancellation)
    {
        for (var cursor = ""; cursor is not null;)
        {
            var request = BackupPages.Request($"/_/backup?limit={_listingPace.PageKeys}{_histories}&cursor={cursor}");
            var reply = await client.SendAndCheckAsync(
                servers, request with { Application = application }, cancellation);
            var items = BackupPages.ItemsOf(reply);
            yield return items.OfType<BackupItem.Entry>();
            cursor = (items[^1] as BackupItem.More)?.Cursor;
            await _listingPace.WaitAsync(items.Count - 1, reply.Body.Length, cancellation);
        }
    }

    public async Task<IReadOnlyList<string>> ApplicationsAsync(CancellationToken cancellation) =>
        await new ApplicationKeys(client, servers).NamesAsync(cancellation, withHistories: true);

    /// <summary>
    /// Reads an upper bound for all revisions, including those of deleted keys. On failure it warns and returns null,
    /// because a backup without the bound is better than none.
    /// </summary>
    public async Task<long?> HighestRevisionAsync(CancellationToken cancellation)
    {
        // A node of 0.3 ignores "floor", and answers with a page.
        var request = BackupPages.Request("/_/backup?floor&limit=1");
        var why = OldNodes;
        try
        {
            foreach (var server in servers.Servers)
            {
                var reply = await client.SendAndCheckAsync(servers.StartingAt(server), request, cancellation);
                if (BackupPages.ItemsOf(reply) is [BackupItem.Floor(var floor)]) return floor;
            }
        }
        catch (CliException e)
        {
            why = e.Message.TrimEnd('.');
        }
        terminal.Error.WriteLine(
            $"The revision floor of this backup does not cover deleted keys ({why}): after a restore, their "
            + "revisions, ETags and fencing tokens may be issued again.");
        return null;
    }
}
