using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;

namespace OrleansKv.Storage;

/// <summary>Read access to a replica's rows in key order, either the current ones or those of a snapshot.</summary>
internal interface IRows
{
    /// <summary>
    /// The state that applies to all keys as of the last commit, such as the clear epoch and the lower bounds for the
    /// ballots and revisions of absent keys.
    /// </summary>
    ReplicaState State { get; }

    /// <summary>Passes the rows of a key range to a function, until the function returns false. Thread-safe.</summary>
    void Visit(KeySpan span, bool descending, Func<Key, Register, bool> next);

    /// <summary>
    /// Visits rows like <see cref="Visit"/>, but for long ascending scans: decodes little, and caches nothing.
    /// </summary>
    void VisitRecords(KeySpan span, Func<RecordView, bool> next)
    {
        var bytes = new ByteWriter();
        Visit(span, descending: false, (key, row) => next(new(RecordCodec.Encode(bytes, new(key, row, Change: 0)))));
    }
}

/// <summary>
/// A read-only view of a store as it was between two commits (rule R79). While the view is open, superseded records
/// stay on the disk.
/// </summary>
/// <remarks>It may be disposed while it is read: a visit then ends early, and <see cref="IsOpen"/> is false.</remarks>
internal interface IStoreSnapshot : IRows, IDisposable
{
    long ConfigurationEpoch { get; }

    /// <summary>The <see cref="IAcceptorStore.LastChange"/> of the last commit that the snapshot includes.</summary>
    long LastChange { get; }

    bool IsOpen { get; }

    /// <summary>Returns the counts and hash sums over all rows of the snapshot.</summary>
    /// <returns>Null if that would require reading all rows. The store then computes them for later calls.</returns>
    KeyCensus? TryGetCensus() => KeyCensus.Of(this);

    /// <summary>
    /// Whether the snapshot should be released, because the disk is nearly full and has filled further since it was
    /// taken.
    /// </summary>
    bool IsSpaceNeeded { get; }
}
