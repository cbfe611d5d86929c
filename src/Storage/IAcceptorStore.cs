using OrleansKv.Consensus;

namespace OrleansKv.Storage;

/// <summary>
/// The durable state of one replica. One thread commits; any thread reads, and sees only what is on disk.
/// </summary>
internal interface IAcceptorStore : IRows, IDisposable
{
    StoreIdentity Identity { get; }

    /// <summary>The backup from which the store was loaded; null if it began empty.</summary>
    StoreOrigin? Origin => null;

    /// <summary>The cluster's voters as this disk has stored them; null until it has joined a cluster.</summary>
    ClusterConfiguration? Configuration { get; }

    /// <summary>The epoch of the configuration; 0 before the disk has joined a cluster.</summary>
    long ConfigurationEpoch => Configuration?.ConfigurationEpoch ?? 0;

    /// <summary>
    /// The feature level, which limits the formats written to this disk and sent to peers, so that all nodes can read
    /// them (rule R59). It never decreases.
    /// </summary>
    int Level { get; }

    /// <summary>
    /// The latest change number: a local counter that grows with every stored row; 0 at first. It is never ahead of the
    /// disk, because peers remember it, and a disk that later reports a lower one loses its vote (rule R39).
    /// </summary>
    long LastChange { get; }

    /// <summary>
    /// A message for the operator that says why this disk must never vote again; null while it is intact. Set when the
    /// store finds that it has lost data, or by <see cref="StoreBatch.Loss"/>. Durable, and never reset.
    /// </summary>
    string? Loss { get; }

    /// <summary>A peer's report that this disk is outdated, until it is refuted (rule R187); or null.</summary>
    string? Objection { get; }

    /// <summary>
    /// The newest boot and the highest change number that this replica has seen of each peer's disk, as of the last
    /// commit. They reveal a disk that was rolled back.
    /// </summary>
    IReadOnlyCollection<PeerStart> Peers { get; }

    /// <summary>
    /// The highest change number of an erased tombstone. A reader of <see cref="Changes"/> that is below it may have
    /// missed a deletion. Durable, except that it already includes the commit in progress.
    /// </summary>
    long ErasedUpTo { get; }

    /// <summary>The number of registers, including tombstones and promises. For status; may lag slightly.</summary>
    long Count { get; }

    /// <summary>
    /// The number of keys that have a value, without system keys; null until <see cref="WarmUpStep"/> has counted them.
    /// For status.
    /// </summary>
    long? Keys => Count;

    /// <summary>
    /// The number of keys of applications that have a value, which <see cref="Keys"/> leaves out; null until they are
    /// counted.
    /// </summary>
    long? ApplicationKeys => null;

    /// <summary>
    /// Does one step of the background work after a start: counting existing rows, or loading their ballots.
    /// </summary>
    /// <returns>False if nothing is left to do.</returns>
    bool WarmUpStep() => false;

    /// <summary>The size of the files of the store, in bytes. For status.</summary>
    long DiskBytes { get; }

    /// <summary>
    /// How close the store is to running out of space, which decides whether values may still be stored. Thread-safe.
    /// </summary>
    DiskRoom Room { get; }

    /// <summary>Reads a key's register as of the last commit; null when absent. Thread-safe.</summary>
    Register? Read(Key key);

    /// <summary>Whether <see cref="Read"/> would return without reading the disk. Any thread.</summary>
    bool IsInMemory(Key key) => true;

    /// <summary>Whether <see cref="ReadToOverwrite"/> would return without reading the disk.</summary>
    bool IsInMemoryToOverwrite(Key key, Ballot accepted, long epoch) => IsInMemory(key);

    /// <summary>
    /// Loads the key's row into memory, and blocks while the disk is read. Thread-safe. The row is not returned,
    /// because a commit may replace it before the caller uses it.
    /// </summary>
    void Fetch(Key key)
    {
    }

    /// <summary>
    /// Whether the register is known, without reading the disk, to hold the entry accepted under this ballot and
    /// clear epoch. False if it does not, or if that is not known. Any thread.
    /// </summary>
    bool IsKnownToHold(Key key, Ballot accepted, long epoch);

    /// <summary>
    /// Reads a register that an accept in the next commit will overwrite. If it is known to hold a value under this
    /// ballot and clear epoch, with no later promise, a placeholder may be returned to save a disk read (rule R67).
    /// Only for the thread that commits.
    /// </summary>
    Register? ReadToOverwrite(Key key, Ballot accepted, long epoch) => Read(key);

    /// <summary>
    /// Reads a key's register like <see cref="Read"/>, but without caching it. For catch-up, where no client is using
    /// the key. Thread-safe.
    /// </summary>
    Register? ReadOnce(Key key) => Read(key);

    /// <summary>
    /// Reads, without caching, a register that the next commit may replace with a peer's copy. Only for the thread that
    /// commits.
    /// </summary>
    /// <param name="isSorted">
    /// Whether the keys arrive in ascending order and are mostly absent, so that one scan can answer many calls.
    /// </param>
    Register? ReadToCopy(Key key, bool isSorted) => Read(key);

    /// <summary>
    /// Commits the batch atomically. When the method returns, the batch is synced to disk and visible to all
    /// readers. Called by one thread at a time.
    /// </summary>
    /// <exception cref="StoreException">
    /// The commit or its sync failed: stop the process. A second sync may report success for lost pages.
    /// </exception>
    void Commit(StoreBatch batch);

    /// <summary>
    /// Returns the change number up to which this replica has examined all of a peer's changes; 0 at first.
    /// </summary>
    long Progress(NodeId peer, Guid peerDisk);

    /// <summary>
    /// The rows stored after a change number, oldest first; a key appears once, with its newest change.
    /// </summary>
    /// <remarks>
    /// The page is a consistent view, taken during the call. It has every change up to its last one, and all changes if
    /// it is shorter than the limit. A key that changes meanwhile may appear again in a later page.
    /// </remarks>
    IReadOnlyList<ChangedKey> Changes(long since, int limit);

    /// <summary>
    /// Lists up to a limit of the keys in a range, in ascending or descending byte order. Includes keys that have only
    /// a tombstone or a promise.
    /// </summary>
    IReadOnlyList<Key> Scan(KeySpan span, bool descending, int limit);

    void IRows.Visit(KeySpan span, bool descending, Func<Key, Register, bool> next)
    {
        for (var limit = 2; Scan(span, descending, limit) is [.., var last] keys; limit *= 2)
        {
            if (!keys.All(key => Read(key) is not { } row || next(key, row))) return;
            span = span.After(last.Text, descending);
        }
    }

    /// <summary>
    /// Takes a snapshot with every commit that has returned, and perhaps the one in progress if it is synced. Any
    /// thread may call it; it does not wait for that commit.
    /// </summary>
    IStoreSnapshot Snapshot();

    /// <summary>The keys that <see cref="Scan"/> returns, and whether each has a value in its clear epoch.</summary>
    IReadOnlyList<(Key Key, bool HasValue)> ScanValues(KeySpan span, bool descending, int limit) =>
        [.. Scan(span, descending, limit).Select(key => (key, Read(key).HasValueIn(ClearEpochs.Of(key, State.Epoch))))];

    /// <summary>
    /// An upper bound on the ballots and revisions of all rows except system keys, which a <see cref="Sweep"/> needs.
    /// Null if it is not known, or the store is too small to sweep. Only for the thread that commits.
    /// </summary>
    Floor? Highest => null;

    /// <summary>
    /// An upper bound on the ballots and revisions of all rows, including system keys and older clear epochs; null
    /// until <see cref="WarmUpStep"/> has counted them. Any thread. Read <see cref="State"/> afterward to cover erased
    /// rows too.
    /// </summary>
    Floor? HighestOfAll { get; }

    /// <summary>
    /// A hash of the keys, ballots and clear epochs of all entries (<see cref="KeyCensus.Heads"/>), as of the last
    /// commit. Null if that would require reading all rows; the store then computes it in the background for later
    /// calls.
    /// </summary>
    UInt128? TryGetAllHeads() => null;

    /// <summary>
    /// Whether a scan in key order mostly reads the disk sequentially. Large records are stored in the order in which
    /// they were written instead.
    /// </summary>
    bool IsMostlySorted => true;

    /// <summary>True only if the key has no row, or a current, unlocked value. Does not read the disk.</summary>
    bool IsKnownToHaveValue(Key key) => false;

    /// <summary>
    /// An upper bound on the revision floor, which covers erased rows, and on the revision of every row that a backup
    /// includes; null until <see cref="WarmUpStep"/> has counted them. Any thread.
    /// </summary>
    long? HighestRevision => null;

    /// <summary>
    /// Hashes the values of the current clear epoch in a range of keys, for a few hundred keys at most. They are read
    /// from the disk, so that no cache can hide damage. Thread-safe; blocks while the disk is read.
    /// </summary>
    /// <param name="upTo">The last key of the range; null for no upper bound.</param>
    RangeDigest Digest(string? after, string? upTo);

    /// <summary>
    /// Reads a key's row from the disk, bypassing all caches, in a form that replicas can compare. Thread-safe.
    /// </summary>
    StoredCopy ReadCopy(Key key);
}

internal static class StoreExtensions
{
    /// <summary>The keys with a prefix after a key, in byte order; including tombstones and promises.</summary>
    public static IReadOnlyList<Key> Scan(this IAcceptorStore store, string prefix, string? after, int limit) =>
        store.Scan(KeySpan.Of(new(prefix, after, limit)), descending: false, limit);

    /// <summary>Whether the key belongs to a client or an application, and not to the store itself.</summary>
    public static bool IsBackedUp(this Key key) => !key.IsSystem || key.IsOfApplication;

    /// <summary>
    /// Whether the row has an unlocked value of this clear epoch. A locked row does not count, because its transaction
    /// decides whether the key has a value (rule R98).
    /// </summary>
    public static bool HasValueIn(this Register? row, long epoch) =>
        row?.Entry is { IsTombstone: false, Lock: null } entry && entry.Epoch == epoch;
}

/// <summary>
/// An item of a replica's list of changes: a change number, the key that was stored under it, and the key's accepted
/// ballot.
/// </summary>
/// <param name="Accepted">None when the register was only promised.</param>
/// <param name="ExpiresAt">
/// When the value expires; 0: never; or <see cref="MustBeRead"/>. Not transmitted between nodes: always 0 there.
/// </param>
internal readonly record struct ChangedKey(long Change, Key Key, Ballot Accepted, long ExpiresAt = 0)
{
    /// <summary>
    /// A marker in place of the expiry, which tells background work to read the row: it may have a lock to release
    /// (rule R100) or a history to trim (rule R134).
    /// </summary>
    public const long MustBeRead = 1;

    internal static ChangedKey Of(long change, Key key, Register register) => new(
        change, key, register.Accepted,
        register.Entry is { Lock: not null } or { HasPast: true } ? MustBeRead
        : register.Entry is { IsTombstone: false, ExpiresAt: var expires } ? expires
        : 0);
}
