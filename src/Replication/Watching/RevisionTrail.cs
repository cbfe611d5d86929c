using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using OrleansKv.Consensus;

namespace OrleansKv.Replication.Watching;

/// <summary>
/// Turns the entries that a watch of histories reads into the revisions that it has not delivered, and reports those
/// that are not kept (rule R139). For a key that it does not remember, it goes back to the beginning of the watch.
/// </summary>
internal sealed class RevisionTrail
{
    /// <summary>Keys in each of two generations, of about 40 bytes each: the older one is dropped as a whole.</summary>
    internal const int Generation = 4096;

    /// <summary>The revision that was delivered last, by the hash of its key.</summary>
    private Dictionary<ulong, long> _recent = [];
    private Dictionary<ulong, long> _older = [];

    public RevisionTrail(TrailPosition start)
    {
        Position = start;
        foreach (var (key, revision) in start.Marks) _recent[key] = revision;
    }

    /// <summary>What the token of the last event has to carry.</summary>
    public TrailPosition Position { get; private set; }

    /// <summary>The revisions up to this one were chosen before the watch began.</summary>
    public void Skip(Key key, long revision) => Mark(HashOf(key), revision);

    /// <summary>Events without a token, oldest first. <see cref="Position"/> moves as they are enumerated.</summary>
    /// <param name="history">What a reader may see of the entry.</param>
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
    /// A restored revision keeps its old time (rule R138), so only its id shows that it was written during the watch.
    /// If the id is gone, a revision counts as restored unless its number follows that of its predecessor.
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

    /// <summary>Finds a change during the watch that the ids have, and a restored history lacks.</summary>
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

    /// <summary>The same at every node. No client can find two keys with one hash by chance.</summary>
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
        HistoryCut.Taken => "The key was deleted by a getdel or a take, which keep no value.",
        HistoryCut.FullDisk => "The key was deleted while the disks were full.",
        _ => "No history policy covered the key.",
    };
}
