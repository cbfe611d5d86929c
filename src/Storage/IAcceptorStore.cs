using OrleansKv.Consensus;

namespace OrleansKv.Storage;

/// <summary>
/// The durable state of one replica. One thread commits; any thread reads, and sees only what is on disk.
/// </summary>
public interface IAcceptorStore : IRows, IDisposable
{
    StoreIdentity Identity { get; }

    /// <summary>Null if the store began empty.</summary>
    StoreOrigin? Origin => null;

    /// <summary>Null until this disk has joined a cluster.</summary>
    ClusterConfiguration? Configuration { get; }

    /// <summary>The epoch of the configuration; 0 before the disk has joined a cluster.</summary>
    long ConfigurationEpoch => Configuration?.ConfigurationEpoch ?? 0;

    /// <summary>What may be written to this disk, and to its peers (rule R59). It never falls.</summary>
    int Level { get; }

    /// <summary>
    /// The change number assigned last; 0 when nothing was ever stored. Never ahead of what is on disk: peers remember
    /// it, and a disk that later has less has lost its vote (rule R39).
    /// </summary>
    long LastChange { get; }

    /// <summary>
    /// Why this disk must never vote again, for the operator: a store that finds that it has lost something, at its
    /// opening or later, says so here, or <see cref="StoreBatch.Loss"/> was committed. Null while it is whole. Durable:
    /// it never becomes null again.
    /// </summary>
    string? Loss { get; }

    /// <summary>
    /// What this replica remembers of the disks of its peers, as of the last commit. One for each node.
    /// </summary>
    IReadOnlyCollection<PeerStart> Peers { get; }

    /// <summary>
    /// The highest change number of an erased tombstone. A reader of <see cref="Changes"/> that is below it may have
    /// missed a deletion. Durable.
    /// </summary>
    long ErasedUpTo { get; }

    /// <summary>
    /// The number of stored registers, including tombstones and promises. For status; may lag slightly.
    /// </summary>
    long Count { get; }

    /// <summary>
    /// The number of keys that have a value, without system keys; null until <see cref="CountKeys"/> has counted them.
    /// For status.
    /// </summary>
    long? Keys => Count;

    /// <summary>
    /// The number of keys of applications that have a value, which <see cref="Keys"/> leaves out; null until they are
    /// counted.
    /// </summary>
    long? ApplicationKeys => null;

    /// <summary>Counts some more of the rows that were there at the start, or loads their ballots.</summary>
    /// <returns>False if nothing is left to do.</returns>
    bool CountKeys() => false;

    /// <summary>The size of the files of the store, in bytes. For status.</summary>
    long DiskBytes { get; }

    /// <summary>Whether values may still be stored. Any thread.</summary>
    DiskRoom Room { get; }

    /// <summary>The register as of the last commit; null when absent. Any thread.</summary>
    Register? Read(Key key);

    /// <summary>Whether <see cref="Read"/> would return without reading the disk. Any thread.</summary>
    bool IsInMemory(Key key) => true;

    /// <summary>Whether <see cref="ReadToOverwrite"/> would return without reading the disk.</summary>
    bool IsInMemoryToOverwrite(Key key, Ballot accepted, long epoch) => IsInMemory(key);

    /// <summary>
    /// Brings the key's row into memory, and blocks while the disk is read. Any thread. It returns no row, because a
    /// commit may outdate that before the caller uses it.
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
    /// <see cref="Read"/>, for an accept in the next commit. If the register is known to be overwritable and to hold
    /// this ballot and clear epoch, a stand-in may save a read of the disk (rule R67). For the thread that commits.
    /// </summary>
    Register? ReadToOverwrite(Key key, Ballot accepted, long epoch) => Read(key);

    /// <summary>
    /// <see cref="Read"/>, for catch-up: no client is using the key, so nothing is cached. Any thread.
    /// </summary>
    Register? ReadOnce(Key key) => Read(key);

    /// <summary><see cref="ReadOnce"/>, for an accept in the next commit. For the thread that commits.</summary>
    /// <param name="isSorted">The keys that follow are just above this one, and most of them are absent too.</param>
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
    /// The change number of a peer up to which this replica has examined all its changes; 0 at first.
    /// </summary>
    long Progress(NodeId peer, Guid peerDisk);

    /// <summary>
    /// The rows stored after a change number, oldest first; a key appears once, with its newest change.
    /// </summary>
    /// <remarks>
    /// The page shows one moment, not before the call. It covers everything up to its last change; one with fewer rows
    /// than the limit covers all there was. A key that changes meanwhile may appear again in a later page.
    /// </remarks>
    IReadOnlyList<ChangedKey> Changes(long since, int limit);

    /// <summary>The first or the last keys of a span, in byte order; including tombstones and promises.</summary>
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
    /// Has every commit that has returned, and perhaps the one in progress if it is synced. Any thread; it does not
    /// wait for that commit.
    /// </summary>
    IStoreSnapshot Snapshot();

    /// <summary>The keys that <see cref="Scan"/> returns, and whether each has a value in its clear epoch.</summary>
    IReadOnlyList<(Key Key, bool HasValue)> ScanValues(KeySpan span, bool descending, int limit) =>
        [.. Scan(span, descending, limit).Select(key => (key, Read(key).HasValueIn(ClearEpochs.Of(key, State.Epoch))))];

    /// <summary>
    /// At least the highest ballot and revision of all rows other than system keys, for a <see cref="Sweep"/>. Null:
    /// not known, or there are too few rows for one. For the thread that commits.
    /// </summary>
    Floor? Highest => null;

    /// <summary>
    /// At least the highest ballot and revision of all rows, also of system keys and older clear epochs; null until
    /// <see cref="CountKeys"/> has counted them. Any thread. Read <see cref="State"/> afterwards, for erased rows.
    /// </summary>
    Floor? HighestOfAll { get; }

    /// <summary>
    /// <see cref="KeyCensus.Heads"/> of the last commit. Null if it is not known without reading all rows; the store
    /// then finds it out for later calls.
    /// </summary>
    UInt128? TryGetAllHeads() => null;

    /// <summary>
    /// Whether a pass in key order mostly reads the disk in sequence. Large records lie in the order of their changes.
    /// </summary>
    bool IsMostlySorted => true;

    /// <summary>True only if the key has no row, or an unlocked value of its clear epoch. It reads no disk.</summary>
    bool IsKnownToHaveValue(Key key) => false;

    /// <summary>
    /// At least the revision of the floor and of every row that <see cref="StoreExtensions.IsBackedUp"/>; null until
    /// <see cref="CountKeys"/> has counted them. Any thread.
    /// </summary>
    long? HighestRevision => null;

    /// <summary>
    /// Hashes the values of the current clear epoch after a key, up to another one, as they are on the disk: no cache
    /// may hide what is wrong there. It covers a few hundred keys at most. Any thread; blocks while the disk is read.
    /// </summary>
    /// <param name="upTo">Null: to the last key.</param>
    RangeDigest Digest(string? after, string? upTo);

    /// <summary>What is on the disk for a key, past all caches. Any thread.</summary>
    StoredCopy ReadCopy(Key key);
}

public static class StoreExtensions
{
    /// <summary>The keys with a prefix after a key, in byte order; including tombstones and promises.</summary>
    public static IReadOnlyList<Key> Scan(this IAcceptorStore store, string prefix, string? after, int limit) =>
        store.Scan(KeySpan.Of(new(prefix, after, limit)), descending: false, limit);

    /// <summary>Whether the key belongs to a client or an application, and not to the store itself.</summary>
    public static bool IsBackedUp(this Key key) => !key.IsSystem || key.IsOfApplication;

    /// <summary>False for a locked row: only a read can tell whether its key has a value (rule R98).</summary>
    public static bool HasValueIn(this Register? row, long epoch) =>
        row?.Entry is { IsTombstone: false, Lock: null } entry && entry.Epoch == epoch;
}

/// <summary>A key whose row was stored under a change number.</summary>
/// <param name="Accepted">None when the register was only promised.</param>
/// <param name="ExpiresAt">
/// When the value expires; 0: never; or <see cref="MustBeRead"/>. Not transmitted between nodes: always 0 there.
/// </param>
public readonly record struct ChangedKey(long Change, Key Key, Ballot Accepted, long ExpiresAt = 0)
{
    /// <summary>Stands for the expiry of a row that is locked (rule R100) or has a history (rule R134).</summary>
    public const long MustBeRead = 1;

    internal static ChangedKey Of(long change, Key key, Register register) => new(
        change, key, register.Accepted,
        register.Entry is { Lock: not null } or { HasPast: true } ? MustBeRead
        : register.Entry is { IsTombstone: false, ExpiresAt: var expires } ? expires
        : 0);
}
