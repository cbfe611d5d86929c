using OrleansKv.Backups;
using OrleansKv.Engine;

namespace OrleansKv.TestKit.Memory;

/// <summary>The engine over a store that is no replica.</summary>
internal static class TestEngine
{
    public static StoreEngine Over(
        IKeyValueStore store, TimeProvider time, LimitOptions? limits = null, IWatchable? watches = null,
        ISystemStore? system = null, NodeLog? log = null, IHistoryStore? histories = null) => new(
        new Adapter(store, histories, time), watches ?? new ScriptedWatch(), new(NodeId.Parse("A"), Guid.NewGuid()),
        limits ?? new(), time, system, log?.CreateLogger(AuditLog.Category));

    private sealed class Adapter(IKeyValueStore store, IHistoryStore? histories, TimeProvider time) : INodeStore
    {
        public IHistoryStore? Histories => histories;

        public IRestoreStore? Restores => (store as MemoryStore)?.Restores;

        public ISnapshotListings? SnapshotListings => store as MemoryStore ?? (store as HookedStore)?.Inner;

        public ValueTask<ReadResult> GetAsync(Key key, Consistency consistency, CancellationToken cancellationToken) =>
            store.GetAsync(key, consistency, cancellationToken);

        public ValueTask<Outcome> ChangeAsync(Key key, Change change, CancellationToken cancellationToken) =>
            store.ChangeAsync(key, change, cancellationToken);

        public ValueTask<Outcome> ChangeAsync(
            Key key, Change change, Arrival arrival, CancellationToken cancellationToken) =>
            store.ChangeAsync(key, Aged(change, arrival), cancellationToken);

        public ValueTask<Outcome?[]> ChangeManyAsync(IReadOnlyList<(Key Key, Change Change)> all, Arrival arrival)
        {
            (store as ScriptedStore)?.BeforeBulkIsDeclined?.Invoke();
            return new(new Outcome?[all.Count]);
        }

        public ValueTask NoteRetriesAsync(
            IEnumerable<Change> changes, Arrival arrival, CancellationToken cancellationToken)
        {
            if (store is ScriptedStore scripted)
                foreach (var change in changes)
                    scripted.NotedRetries.Enqueue(change);
            return ValueTask.CompletedTask;
        }

        public TimeSpan Grace => TimeSpan.FromMinutes(10);

        public ValueTask<Outcome> TransactAsync(
            TransactionPlan plan, Arrival arrival, CancellationToken cancellationToken) =>
            (store as MemoryStore ?? (store as HookedStore)?.Inner)?.TransactAsync(plan)
            ?? store.ChangeAsync(plan.Keys[0], Aged(plan.Identity, arrival), default);

        public ValueTask<Outcome> ClearAsync(long revisionFloor, CancellationToken cancellationToken) =>
            store.ClearAsync(revisionFloor, cancellationToken);

        public ValueTask<ListResult> ListAsync(ListQuery query, CancellationToken cancellationToken) =>
            store.ListAsync(query, cancellationToken);

        public async ValueTask<FloorStep> RaiseFloorAsync(
            long floor, string prefix, string? cursor, CancellationToken cancellationToken)
        {
            var page = store is MemoryStore memory
                ? memory.RaiseFloor(floor, prefix)
                : await store.ListAsync(new(prefix, cursor, 1), cancellationToken);
            return new(page.Cursor, page.Error);
        }

        public ValueTask<long?> HighestRevisionAsync(CancellationToken cancellationToken) =>
            new((store as MemoryStore)?.HighestRevision);

        public ValueTask<SnapshotPage> ReadSnapshotAsync(
            string prefix, SnapshotCursor? cursor, int limit, CancellationToken cancellationToken, string? reader) =>
            new((store as MemoryStore)?.ReadSnapshot(prefix, cursor, limit) ?? new SnapshotPage.Failed("None."));

        public Task<Outcome> BeginClearAsync(CancellationToken cancellationToken) =>
            throw new NotSupportedException("Only the grains ask for it, and they have a replica.");

        public ValueTask<Outcome> ClearEpochAsync(long epoch, CancellationToken cancellationToken) =>
            new(BeginClearAsync(cancellationToken));

        /// <summary>The change with the age by which a node would date it.</summary>
        private Change Aged(Change change, Arrival arrival) => change with { RepeatAge = arrival.AgeOf(change, time) };
    }
}
