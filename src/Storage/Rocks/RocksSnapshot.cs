using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;

namespace OrleansKv.Storage;

/// <summary>
/// A snapshot of the database. Its metadata is read from the same snapshot, so it is consistent with the rows.
/// </summary>
internal sealed class RocksSnapshot : IStoreSnapshot
{
    private readonly RocksStore _store;
    private readonly DiskReserve _reserve;
    private readonly long _left;
    private readonly Lock _gate = new();
    private nint _handle;

    /// <exception cref="CodecException">A meta row is damaged.</exception>
    public RocksSnapshot(RocksStore store, DiskReserve reserve)
    {
        _store = store;
        _reserve = reserve;
        _left = reserve.Left;
        using var use = store.Database.Use();
        _handle = store.Database.TakeSnapshot();
        var meta = MetaRow.Load(store.Database, _handle).State;
        State = meta.State;
        ConfigurationEpoch = meta.Configuration?.ConfigurationEpoch ?? 0;
        LastChange = meta.LastChange;
        Stored = meta.Census;
    }

    /// <summary>The counts and hash sums that the snapshot's last commit stored; null below feature level 5.</summary>
    public RunningCensus? Stored { get; }

    public ReplicaState State { get; }

    public long ConfigurationEpoch { get; }

    public long LastChange { get; }

    public bool IsOpen => Volatile.Read(ref _handle) != 0;

    public bool IsSpaceNeeded => _reserve.HasShrunkSince(_left);

    public void Visit(KeySpan span, bool descending, Func<Key, Register, bool> next) =>
        _store.Walks.Visit(() => Open(span), descending, next);

    public void VisitRecords(KeySpan span, Func<RecordView, bool> next) =>
        _store.Walks.VisitRecords(() => Open(span), next);

    public KeyCensus? TryGetCensus() => _store.Census.TryGet(Stored, State.Epoch, _store);

    public void Dispose()
    {
        lock (_gate)
        {
            if (_handle != 0) _store.Database.ReleaseSnapshot(_handle);
            Volatile.Write(ref _handle, 0);
        }
    }

    /// <summary>
    /// Opens an iterator; null if the snapshot is released or the range is empty. The iterator pins its files, so it
    /// may outlive the snapshot.
    /// </summary>
    private RocksIterator? Open(KeySpan span)
    {
        lock (_gate) return _handle == 0 || span.IsEmpty ? null : _store.Database.Registers.Rows(span, _handle);
    }
}
