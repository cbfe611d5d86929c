using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using OrleansKv.Consensus;

namespace OrleansKv.Replication.Watching;

/// <summary>
/// Turns the entries that a history watch reads into events for its undelivered revisions, and reports gaps where
/// revisions were not kept (rule R139). For a key that it does not remember, it starts from when the watch began.
/// </summary>
internal sealed class RevisionTrail
{
    /// <summary>
    /// The keys remembered in each of two generations, at about 40 bytes each. When the newer one is full, the older
    /// one is dropped.
    /// </summary>
    internal const int Generation = 4096;

    /// <summary>The revision that was delivered last, by the hash of its key.</summary>
    private Dictionary<ulong, long> _recent = [];
    private Dictionary<ulong, long> _older = [];

    public RevisionTrail(TrailPosition start)
    {
        Position = start;
        foreach (var (key, revision) in start.Marks) _recent[key] = revision;
    }

    /// <summary>The state that an event's token carries, so that the watch can resume after that event.</summary>
    public TrailPosition Position { get; private set; }

    /// <summary>
    /// Marks a key's revisions up to this one as delivered, because they were chosen before the watch began.
    /// </summary>
    public void Skip(Key key, long revision) => Mark(HashOf(key), revision);

    /// <summary>
    /// The events for an entry's undelivered revisions, oldest first and without tokens. <see cref="Position"/>
    /// advances as they are enumerated.
    /// </summary>
    /// <param name="history">The part of the entry's history that a reader may see.</param>
    public IEnumerable<WatchEvent> EventsOf(Key key, Entry entry, EntryHistory history)
    {
        var hash = HashOf(key);
        if (!_recent.TryGetValue(hash, out var known) && !_older.TryGetValue(hash, out known))
            known = LastBeforeWatch(entry, history);
        else if (known >= history.Current.Revision) yield break;
        var (skipped, revisions) = history.Past.From(IsNew);
        var previous = (skipped ?? history.Dropped).Revision;
        if (skipped is null && previous > 0 && IsNew(history.Dropped))
        {
            Mark(hash, previous);
            yield return new(WatchKind.Gap, "", key, previous, Reason: ReasonOf(history.Cut));
        }
        foreach (var past in revisions.Append(new(history.Current, entry.Value, entry.ExpiresAt)))
        {
            var (revision, kind, time, value, expiresAt) = past.ToKeyRevision();
            if (LastChangeBetween(entry, Math.Max(known, previous), revision) is > 0 and var replaced)
            {
                previous = replaced;
                Mark(hash, replaced);
                yield return new(WatchKind.Gap, "", key, replaced, Reason: "A restore replaced the key's history.");
            }
            Mark(hash, revision);
            yield return new(KindOf(kind), "", key, revision, value, expiresAt) { Previous = previous, Time = time };
            previous = revision;
        }

        bool IsNew(RevisionStamp stamp) => stamp.Revision > known;
    }

    /// <summary>
    /// The key's last revision from before the watch began; 0 if there is none. A restored revision keeps its old time
    /// (rule R138), so only its operation id shows that it was written during the watch. If the id is gone, a revision
    /// counts as restored unless its number follows its predecessor's.
    /// </summary>
    private long LastBeforeWatch(Entry entry, EntryHistory history)
    {
        RevisionStamp[] old = [.. history.Past.Stamps().Prepend(history.Dropped).TakeWhile(IsOld)];
        if (old is not [.., { Revision: > 0 and var last }]) return 0;
        var before = old.Length > 1 ? old[^2].Revision : 0;
        var mayBeRestored = last > entry.Since
            ? entry.Applied.Any(change => change.Revision == last && change.SentBy >= Position.From)
            : entry.SinceTime >= Position.From && last > before + 1;
        return mayBeRestored ? before : last;

        bool IsOld(RevisionStamp stamp) => stamp.Time < Position.From;
    }

    /// <summary>
    /// Finds a change made during the watch that the entry's operation ids record, but that a restore has removed from
    /// its history.
    /// </summary>
    /// <returns>Its revision; 0: there is none.</returns>
    private long LastChangeBetween(Entry entry, long after, long before) => before <= after + 1
        ? 0
        : entry.Applied.LastOrDefault(
            change => change.Revision > after && change.Revision < before && change.SentBy >= Position.From).Revision;

    private void Mark(ulong key, long revision)
    {
        if (_recent.Count == Generation) (_older, _recent) = (_recent, []);
        _recent[key] = revision;
        Position = Position.With(key, revision);
    }

    /// <summary>
    /// A hash of the key that is the same at every node, and long enough to make accidental collisions negligible.
    /// </summary>
    private static ulong HashOf(Key key) =>
        BinaryPrimitives.ReadUInt64LittleEndian(SHA256.HashData(Encoding.UTF8.GetBytes(key.Text)));

    private static WatchKind KindOf(RevisionKind kind) => kind switch
    {
        RevisionKind.Put => WatchKind.Put,
        RevisionKind.Expire => WatchKind.Expire,
        _ => WatchKind.Delete,
    };

    private static string ReasonOf(HistoryCut cut) => cut switch
    {
        HistoryCut.Count => "The key had more changes than its policy keeps.",
        HistoryCut.Age => "The revisions are older than the policy of the key allows.",
        HistoryCut.Size => "The revisions did not fit into the 1 MiB that a key may hold.",
        HistoryCut.Purge => "The history of the key was purged.",
        HistoryCut.Taken => "The key was deleted by a getdel or a take, which kept no value before release 2.0.",
        HistoryCut.FullDisk => "The key was deleted while the disks were full.",
        _ => "No history policy covered the key.",
    };
}
