using OrleansKv.Backups;

namespace OrleansKv.Engine.Tests.FrontEnds;

/// <summary>The store of a replica, which a test can keep from reaching a majority.</summary>
internal sealed class GuardedStore(INodeStore inner) : INodeStore
{
    private const string Reason = "No majority answered.";

    private int _settledReads;

    public int SettledReads => Volatile.Read(ref _settledReads);

    public INodeStore Inner => inner;

    public TimeSpan Grace => inner.Grace;

    public IHistoryStore? Histories => inner.Histories;

    public IRestoreStore? Restores => inner.Restores;

    public ICommandStore? Commands => inner.Commands;

    /// <summary>Runs once, between the arrival of the next change and its proposal.</summary>
    public Func<Task>? BeforeNextChange { get; set; }

    /// <summary>While it is set, reads and changes wait for what it returns, and then fail.</summary>
    public Func<Key, Change?, Task>? Outage { get; set; }

    public async ValueTask<ReadResult> GetAsync(Key key, Consistency consistency, CancellationToken cancellationToken)
    {
        if (consistency == Consistency.Settled) Interlocked.Increment(ref _settledReads);
        if (Outage is not { } outage) return await inner.GetAsync(key, consistency, cancellationToken);
        await outage(key, null);
        return new ReadResult.Unavailable(Reason);
    }

    public async ValueTask<Outcome> ChangeAsync(
        Key key, Change change, Arrival arrival, CancellationToken cancellationToken)
    {
        if (BeforeNextChange is { } before)
        {
            BeforeNextChange = null;
            await before();
        }
        if (Outage is not { } outage) return await inner.ChangeAsync(key, change, arrival, cancellationToken);
        await outage(key, change);
        return new Outcome.NotApplied(Reason);
    }

    public ValueTask<Outcome> ChangeAsync(Key key, Change change, CancellationToken cancellationToken) =>
        ChangeAsync(key, change, Arrival.Now(TimeProvider.System), cancellationToken);

    public ISnapshotListings? SnapshotListings => inner.SnapshotListings;

    public ValueTask<SnapshotPage> ReadSnapshotAsync(
        string prefix, SnapshotCursor? cursor, int limit, CancellationToken cancellationToken, string? reader) =>
        inner.ReadSnapshotAsync(prefix, cursor, limit, cancellationToken, reader);

    public async ValueTask<Outcome> TransactAsync(
        TransactionPlan plan, Arrival arrival, CancellationToken cancellationToken)
    {
        if (Outage is not { } outage) return await inner.TransactAsync(plan, arrival, cancellationToken);
        await outage(plan.Keys[0], null);
        return new Outcome.NotApplied(Reason);
    }

    public ValueTask<Outcome> ClearAsync(long revisionFloor, CancellationToken cancellationToken) =>
        inner.ClearAsync(revisionFloor, cancellationToken);

    public ValueTask<ListResult> ListAsync(ListQuery query, CancellationToken cancellationToken) =>
        inner.ListAsync(query, cancellationToken);

    public Task<Outcome> BeginClearAsync(CancellationToken cancellationToken) =>
        inner.BeginClearAsync(cancellationToken);

    public ValueTask<Outcome> ClearEpochAsync(long epoch, CancellationToken cancellationToken) =>
        inner.ClearEpochAsync(epoch, cancellationToken);

    public ValueTask<FloorStep> RaiseFloorAsync(
        long floor, string prefix, string? cursor, CancellationToken cancellationToken) =>
        inner.RaiseFloorAsync(floor, prefix, cursor, cancellationToken);

    public ValueTask<long?> HighestRevisionAsync(CancellationToken cancellationToken) =>
        inner.HighestRevisionAsync(cancellationToken);
}
