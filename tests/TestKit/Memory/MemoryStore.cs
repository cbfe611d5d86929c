using OrleansKv.Backups;
using OrleansKv.Consensus;
using OrleansKv.Consensus.Codec;
using OrleansKv.Consensus.Slots;
using OrleansKv.Replication.Retries;
using OrleansKv.Replication.Transactions;

namespace OrleansKv.TestKit.Memory;

/// <summary>A correct store of one process: entries change as in a proposer, under a lock.</summary>
internal sealed class MemoryStore(TimeProvider clock) : IKeyValueStore, ISnapshotListings
{
    private readonly Dictionary<Key, Entry> _entries = [];
    private readonly Dictionary<long, (BackupItem.Entry[] Entries, long Floor)> _snapshots = [];
    private readonly Dictionary<long, MemoryStore> _listings = [];
    private readonly Lock _lock = new();
    private long _epoch;
    private long _floor;
    private long _cuts;

    public MemoryRestores Restores { get; } = new();

    public bool TakesSnapshots { get; set; } = true;

    public long Epoch
    {
        get
        {
            lock (_lock) return _epoch;
        }
    }

    public long HighestRevision
    {
        get
        {
            lock (_lock) return _entries.Values.Select(entry => entry.Revision).Append(_floor).Max();
        }
    }

    public ValueTask<ReadResult> GetAsync(
        Key key, Consistency consistency, CancellationToken cancellationToken)
    {
        lock (_lock) return new(Read(key, consistency) ?? (ReadResult)new ReadResult.Absent());
    }

    public ValueTask<Outcome> ChangeAsync(Key key, Change change, CancellationToken cancellationToken)
    {
        if (BeforeChange?.Invoke(key) is { } scripted) return new(scripted);
        lock (_lock)
        {
            var timed = change.ExpiringFrom(new(clock.GetUtcNow().ToUnixTimeMilliseconds()));
            var before = Current(key);
            var batch = Batch.Apply(before, [new Proposal(timed, long.MaxValue)]);
            _entries[key] = batch.Entry;
            if (batch.Entry.Revision != before.Revision)
                Changed?.Invoke(key, batch.Entry.Revision, Read(key, Consistency.Linearizable));
            return new(batch.Items[0].Result);
        }
    }

    /// <summary>Sees the key of each change, and may return its result instead of carrying it out.</summary>
    public Func<Key, Outcome?>? BeforeChange { get; set; }

    /// <summary>
    /// Reports each revision that <see cref="ChangeAsync"/> makes, in order. The entry is null after a delete.
    /// </summary>
    public event Action<Key, long, ReadResult.Found?>? Changed;

    /// <summary>Decides on a copy of the entries, and again if one of them has changed meanwhile.</summary>
    public async ValueTask<Outcome> TransactAsync(TransactionPlan given)
    {
        if (BeforeTransaction?.Invoke(given) is { } scripted) return scripted;
        while (true)
        {
            Entry[] entries;
            var plan = given;
            lock (_lock)
            {
                if (plan.MoreKeys is not null) plan = TransactionRules.Extended(plan, [.. plan.Keys.Select(Current)]);
                entries = [.. plan.Keys.Select(Current)];
            }
            if (entries.Sum(entry => (long)(entry.Value?.Bytes.Length ?? 0)) > plan.MaxReadBytes)
                return TransactionRules.TooMuchRead(plan);
            if (EarlierCommits.Earlier(plan, new(plan.Identity), entries) is { } earlier) return earlier;
            var now = new UnixTime(clock.GetUtcNow().ToUnixTimeMilliseconds());
            var decision = await plan.Decide(TransactionRules.States(entries), now);
            var writes = TransactionRules.Writes(plan, new(plan.Identity), entries, decision);
            if (LockCodec.WriteRecord(writes) is null) return TransactionPlan.TooMuchWritten;
            lock (_lock)
            {
                if (!entries.SequenceEqual(plan.Keys.Select(Current))) continue;
                foreach (var key in writes.Keys)
                    _entries[key] = new SlotState(1, writes).Resolve(key, Current(key) with { Lock = new(default, 0) });
                return TransactionRules.Done;
            }
        }
    }

    /// <summary>Sees each transaction, and may return its result instead of carrying it out.</summary>
    public Func<TransactionPlan, Outcome?>? BeforeTransaction { get; set; }

    public ValueTask<Outcome> ClearAsync(long revisionFloor, CancellationToken cancellationToken)
    {
        lock (_lock)
        {
            _floor = Math.Max(_floor, revisionFloor);
            return new(new Outcome.Committed(++_epoch, false));
        }
    }

    public ListResult RaiseFloor(long floor, string prefix)
    {
        lock (_lock)
        {
            _floor = Math.Max(_floor, floor);
            foreach (var key in _entries.Keys.ToArray())
                if (key.Text.StartsWith(prefix, StringComparison.Ordinal) && IsSystem(key.Text) == IsSystem(prefix)
                    && Current(key) is { IsTombstone: true } entry && entry.Revision < floor)
                    _entries[key] = entry with { Revision = floor };
            return new([], null);
        }
    }

    /// <summary>Reports each page that <see cref="ListAsync"/> returns.</summary>
    public event Action<ListResult>? Listed;

    public ValueTask<ListResult> ListAsync(ListQuery query, CancellationToken cancellationToken)
    {
        var page = List(query);
        Listed?.Invoke(page);
        return new(page);
    }

    private ListResult List(ListQuery query)
    {
        lock (_lock)
        {
            var ordered = _entries.Keys.Where(key => query.Includes(key.Text))
                .Where(key => !IsSystem(key.Text) || IsSystem(query.Prefix))
                .OrderBy(key => key.Text, KeyOrder.Instance);
            var all = (query.Descending ? ordered.Reverse() : ordered)
                .Select(key => (key, Entry: Read(key, Consistency.Linearizable)))
                .Where(pair => pair.Entry is not null)
                .Select(pair => new ListedKey(pair.key, pair.Entry!));
            if (query.Mode == ListMode.Count) return new([], null) { Count = all.Count() };
            var keys = all.Take(query.Limit + 1).ToList();
            if (keys.Count <= query.Limit) return new(keys, null);
            return new(keys[..query.Limit], keys[query.Limit - 1].Key.Text);
        }
    }

    /// <summary>The cursor has the number of entries that were read.</summary>
    public SnapshotPage ReadSnapshot(string prefix, SnapshotCursor? cursor, int limit)
    {
        lock (_lock)
        {
            if (cursor is null && !TakesSnapshots) return new SnapshotPage.Failed("The disk is full.");
            if (cursor is null) _snapshots[++_cuts] = ([.. Entries(prefix)], HighestRevision);
            cursor ??= new(_cuts, 1, false, "0");
            if (!_snapshots.TryGetValue(cursor.Cut, out var snapshot)) return new SnapshotPage.Failed("It is lost.");
            var from = int.Parse(cursor.From, System.Globalization.CultureInfo.InvariantCulture);
            var end = Math.Min(from + limit, snapshot.Entries.Length);
            var next = end < snapshot.Entries.Length ? cursor with { From = $"{end}" } : null;
            return new SnapshotPage.Read(
                BackupRecords.Of(snapshot.Entries[from..end]), new(next?.ToString(), snapshot.Floor, 0));
        }
    }

    Task<(ListingCursor? Start, string? Problem)> ISnapshotListings.BeginAsync(
        ListQuery query, string? reader, CancellationToken cancellationToken)
    {
        lock (_lock)
        {
            if (!TakesSnapshots) return Task.FromResult<(ListingCursor?, string?)>((null, "The disk is full."));
            var copy = _listings[++_cuts] = new(clock) { _epoch = _epoch };
            foreach (var (key, entry) in _entries) copy._entries[key] = entry;
            return Task.FromResult<(ListingCursor?, string?)>((new(_cuts, 1, ""), null));
        }
    }

    async Task<SnapshotPage> ISnapshotListings.ReadAsync(
        ListQuery query, ListingCursor cursor, CancellationToken cancellationToken)
    {
        MemoryStore? copy;
        lock (_lock) copy = _listings.GetValueOrDefault(cursor.Cut);
        if (copy is null) return new SnapshotPage.Failed("The snapshot of this listing has expired.");
        var page = await copy.ListAsync(query with { After = cursor.Bound == "" ? null : cursor.Bound }, default);
        var next = page.Cursor is { } last ? (cursor with { Bound = last }).ToText(query) : null;
        return new SnapshotPage.Read(BackupRecords.Of(page.Keys.Select(BackupItem.Entry.Of)), new(next, 0, 0))
        {
            Count = page.Count,
        };
    }

    public void LoseSnapshots()
    {
        lock (_lock)
        {
            _snapshots.Clear();
            _listings.Clear();
        }
    }

    private IEnumerable<BackupItem.Entry> Entries(string prefix) => _entries.Keys
        .Where(key => key.Text.StartsWith(prefix, StringComparison.Ordinal))
        .Where(key => !IsSystem(key.Text)
            || (key.Text.StartsWith("_/apps/", StringComparison.Ordinal) && (prefix == "" || IsSystem(prefix))))
        .OrderBy(key => IsSystem(key.Text)).ThenBy(key => key.Text, KeyOrder.Instance)
        .Where(key => !Current(key).IsTombstone)
        .Select(key => BackupItem.Entry.Of(new ListedKey(key, Read(key, Consistency.Linearizable)!)));

    private ReadResult.Found? Read(Key key, Consistency consistency) =>
        Current(key) is { Value: { } value } entry
            ? new(value, entry.Revision, ExpiryOf(entry), consistency == Consistency.Linearizable)
            : null;

    private static DateTimeOffset? ExpiryOf(Entry entry) =>
        entry.ExpiresAt == 0 ? null : DateTimeOffset.FromUnixTimeMilliseconds(entry.ExpiresAt);

    private Entry Current(Key key)
    {
        if (!_entries.TryGetValue(key, out var entry)) return Entry.Unwritten(_epoch, _floor);
        if (entry.Epoch != _epoch && !IsSystem(key.Text))
            return Entry.Unwritten(_epoch, Math.Max(entry.Revision, _floor));
        return entry.IsOverdue(clock.GetUtcNow().ToUnixTimeMilliseconds())
            ? entry with { Value = null, ExpiresAt = 0, Revision = entry.Revision + 1 }
            : entry;
    }

    private static bool IsSystem(string text) =>
        text == "_/tokens" || text.StartsWith("_/membership/", StringComparison.Ordinal)
        || text.StartsWith("_/apps/", StringComparison.Ordinal);
}
