using OrleansKv.Backups;
using OrleansKv.Replication;

namespace OrleansKv.Simulation.Shells;

/// <summary>
/// Reads snapshot listings in small pages, each page at whichever node (rules R200 to R204). A listing enters the
/// history as a transaction that reads all keys and ends with its first page, so it must be strictly serializable.
/// </summary>
internal sealed class ShellSnapshots(ShellWorld world)
{
    private const long Patience = 5000;

    /// <summary>Listings that were completed, and so are checked.</summary>
    public int Complete { get; private set; }

    /// <summary>Completed listings that began while the replicas that were up had different entries.</summary>
    public int Disputed { get; private set; }

    public void Start() => world.Repeat(world.Plan.SnapshotEvery, () => Begin(_ => true));

    /// <summary>Demands a listing of the healed cluster. It asks only voters, since removed nodes refuse.</summary>
    public void TakeLast()
    {
        if (world.Plan.SnapshotEvery == 0) return;
        var before = Complete;
        for (var attempt = 0; attempt < 10; attempt++)
        {
            Begin(node => node.IsVoter);
            if (world.Loop.Run(Patience, () => Complete > before)) return;
        }
        throw new Violation(null, "a healed cluster completes no snapshot listing");
    }

    /// <summary>Requests one page, as the engine does.</summary>
    public static async Task<SnapshotPage> PageAsync(ReplicaHost host, ListQuery query, string? cursor)
    {
        var store = host.Store.SnapshotListings;
        var (start, problem) = cursor is null
            ? await store.BeginAsync(query, reader: null, default)
            : (ListingCursor.Parse(cursor, query), "The cursor is not valid.");
        return start is null ? new SnapshotPage.Unavailable(problem!) : await store.ReadAsync(query, start, default);
    }

    /// <param name="isAsked">Selects the nodes to which the requests go.</param>
    private void Begin(Func<ShellNode, bool> isAsked)
    {
        var query = new ListQuery("", null, world.Dice.Pick(1, 2, 100)) { Descending = world.Dice.Chance(0.3) };
        var up = world.Nodes.Where(node => node.IsVoter && node.Process is not null).ToList();
        var isDisputed = world.Keys.Any(key => up.Select(node => node.Disk.Shows(key).Item1).Distinct().Count() > 1);
        Ask(new(query, new(world.Stamp()), isDisputed, isAsked), null, attempts: 1);
    }

    private void Ask(Listing listing, string? cursor, int attempts)
    {
        var attempt = new Attempt(listing.Request.Invoked, OperationKind.Get, null, null);
        new ShellCall<SnapshotPage>(world, attempt, Take, Retry).Send(
            world.Dice.Pick([.. world.Nodes.Where(listing.IsAsked)]), Patience, null,
            host => PageAsync(host, listing.Query, cursor));

        void Take(SnapshotPage page)
        {
            world.Note(null, $"listing {listing.Request.Invoked} gets {page}");
            if (page is SnapshotPage.Unavailable) Retry();
            if (page is not SnapshotPage.Read(var records, var end)) return;
            if (cursor is null) listing.Request.Returned = world.Stamp();
            listing.Entries.AddRange(records.Decode());
            if (end.Cursor is null) End(listing);
            else Ask(listing, end.Cursor, attempts: 5);
        }

        void Retry()
        {
            if (attempts > 1) Ask(listing, cursor, attempts - 1);
        }
    }

    private void End(Listing listing)
    {
        var names = listing.Entries.ConvertAll(entry => entry.Key.Text);
        var ordered = names.Distinct().Order(KeyOrder.Instance);
        if (!names.SequenceEqual(listing.Query.Descending ? ordered.Reverse() : ordered)
            || listing.Entries.Exists(entry => entry.Key.IsSystem))
            world.Fail(new(null, $"a snapshot listing has the keys {string.Join(", ", names)}"));
        foreach (var key in world.Keys)
        {
            var entry = listing.Entries.Find(listed => listed.Key == key);
            var value = listing.Request.Reads[key.Text] = TransactionHistory.TextOf(entry?.Value);
            if (entry is not null) world.Transactions.Saw(key, entry.Revision, value);
        }
        world.Transactions.Add(listing.Request);
        Complete++;
        if (listing.IsDisputed) Disputed++;
    }

    private sealed record Listing(ListQuery Query, Transcribed Request, bool IsDisputed, Func<ShellNode, bool> IsAsked)
    {
        public List<BackupItem.Entry> Entries { get; } = [];
    }
}
