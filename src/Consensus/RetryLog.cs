using System.Buffers.Binary;
using OrleansKv.Consensus.Binary;

namespace OrleansKv.Consensus;

/// <summary>
/// The changes that clients have lately repeated, and the time of the last clear: the value of one system key (rules
/// R104 to R107). A first attempt that arrives after its repeat finds its own age here.
/// </summary>
/// <remarks>Immutable. The notes stay encoded and sorted, so a node searches them without parsing.</remarks>
internal sealed class RetryLog
{
    /// <summary>Milliseconds for which a note is kept: the longest delay that a request may have.</summary>
    public const long Window = 300_000;

    /// <summary>So many notes fit into one value.</summary>
    public const int Capacity = 50_000;

    private const int NoteBytes = 20;

    /// <summary>Within a range of system keys that exists, so that it hides no legacy key.</summary>
    public static readonly Key Key = Key.TryCreateAny("_/membership/.repeats", out var key, out _) ? key : default;

    public static readonly RetryLog Empty = new(new(0, ReplicaState.Initial.Epoch, UnixTime.None), default);

    private readonly ReadOnlyMemory<byte> _notes;

    private RetryLog(LogVersion version, ReadOnlyMemory<byte> notes) => (Version, _notes) = (version, notes);

    public LogVersion Version { get; }

    private int Count => _notes.Length / NoteBytes;

    /// <param name="chosen">Null if the key has no entry.</param>
    public static RetryLog Of(Entry? chosen)
    {
        if (chosen?.Value is not { Bytes: var bytes }) return Empty;
        var from = new ByteReader(bytes.Span);
        return new(new(chosen.Revision, from.Number(), new(from.Number())), bytes[^from.Remaining..]);
    }

    /// <summary>
    /// Whether the change must be noted before it may be applied. A revision is current only once, so a change that
    /// names one needs no note.
    /// </summary>
    public bool Lacks(Change change) =>
        change.IsRetry && change.Condition.Kind != ConditionKind.Revision && FirstSentAfter(change).IsNone;

    /// <returns>The time after which the first attempt was sent, as a repeat said; none if there is no note.</returns>
    public UnixTime FirstSentAfter(Change change)
    {
        var name = NameOf(change);
        for (var (low, high) = (0, Count); low < high;)
        {
            var middle = (low + high) / 2;
            var note = NoteAt(middle);
            if (note.Name == name) return new(note.FirstSentAfter);
            (low, high) = note.Name < name ? (middle + 1, high) : (low, middle);
        }
        return UnixTime.None;
    }

    /// <summary>The next value: without the expired notes, and with as many of the missing ones as fit.</summary>
    /// <param name="epoch">A clear epoch that a majority had entered before the clocks were read.</param>
    /// <param name="earliest">The time of the store is at least this (rule R46).</param>
    /// <param name="latest">It is at most this. Later times are from clocks that were wrong, and are lowered.</param>
    /// <returns>Null if there is nothing to add, or no room.</returns>
    public Value? With(IEnumerable<Change> repeats, long epoch, long earliest, long latest)
    {
        var now = (uint)Math.Min((latest / 1000) + 1, uint.MaxValue);
        var notes = Enumerable.Range(0, Count).Select(NoteAt)
            .Where(note => (note.NotedAtSecond * 1000L) + Window > earliest).ToList();
        var kept = notes.Count;
        notes.AddRange(repeats.Where(Lacks)
            .Select(repeat => new Note(NameOf(repeat), repeat.FirstSentAfter.Milliseconds, now))
            .OrderBy(note => note.FirstSentAfter).DistinctBy(note => note.Name).Take(Capacity - kept));
        if (notes.Count == kept && epoch <= Version.Epoch) return null;

        notes.Sort((a, b) => a.Name.CompareTo(b.Name));
        var to = new ByteWriter((notes.Count + 1) * NoteBytes);
        to.Number(Math.Max(epoch, Version.Epoch));
        to.Number(epoch > Version.Epoch ? latest : Math.Min(Version.ClearedBy.Milliseconds, latest));
        foreach (var note in notes)
        {
            to.UInt64(note.Name);
            to.UInt64((ulong)note.FirstSentAfter);
            to.UInt32(Math.Min(note.NotedAtSecond, now));
        }
        return new(to.WrittenMemory, Value.Binary);
    }

    /// <summary>If two changes share a name, one of them is needlessly treated as a repeat.</summary>
    private static ulong NameOf(Change change) =>
        (change.Id.High * 0x9e3779b97f4a7c15) ^ change.Id.Low ^ ((ulong)change.Fingerprint << 32);

    private Note NoteAt(int index)
    {
        var bytes = _notes.Span.Slice(index * NoteBytes, NoteBytes);
        return new(
            BinaryPrimitives.ReadUInt64LittleEndian(bytes), BinaryPrimitives.ReadInt64LittleEndian(bytes[8..]),
            BinaryPrimitives.ReadUInt32LittleEndian(bytes[16..]));
    }

    private readonly record struct Note(ulong Name, long FirstSentAfter, uint NotedAtSecond);
}
