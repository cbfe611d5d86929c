using System.Buffers.Binary;
using OrleansKv.Consensus.Binary;

namespace OrleansKv.Consensus;

/// <summary>
/// One stored page of the retry log: the head, to which retries are appended, or a segment, which is an archived copy
/// of an earlier head (rule R124). The bytes are in Codec/FORMAT.md.
/// </summary>
/// <remarks>
/// A note records one retried change. One revision orders all notes, and a write costs only what is new. If the log
/// were sharded by key, a busy key would fill its shard. Notes are per change, as a client may retry part of a batch.
/// </remarks>
internal sealed class RetryLogPage
{
    /// <summary>
    /// The number of notes at which the head is moved to a segment. It is small, because each append rewrites the head.
    /// </summary>
    public const int HeadNotes = 32;

    /// <summary>The limit on notes per write, low enough that several nodes' appends fit into one value.</summary>
    public const int LargestAppend = 10_000;

    private const int NoteBytes = 20;
    private const string Folder = "_/membership/";
    private const string Segments = ".retries/";
    private const string Segmented = "application/x-retry-log";

    /// <summary>
    /// The key of the log's head. It lies within a range that was already reserved, so it hides no client's key.
    /// </summary>
    public static readonly Key Key = SystemKey(".repeats");

    private static readonly RetryLogPage None =
        new(new(0, ReplicaState.Initial.Epoch, UnixTime.None), null, 0, default);

    private readonly ReadOnlyMemory<byte> _notes;

    private RetryLogPage(LogVersion version, Value? value, long previous, ReadOnlyMemory<byte> notes)
    {
        Version = version;
        Value = value;
        Previous = previous;
        _notes = notes;
    }

    public LogVersion Version { get; }

    /// <summary>The stored bytes of the page; null if the log was never written.</summary>
    public Value? Value { get; }

    /// <summary>
    /// The link to the previous segment: the revision of the head that was archived in it; 0 if there is none.
    /// </summary>
    public long Previous { get; }

    /// <summary>
    /// Whether the page has the current format. At feature level 4, one value held all notes, sorted by name.
    /// </summary>
    public bool IsSegmented => IsOfSegmentedLog(Value);

    public int Count => _notes.Length / NoteBytes;

    /// <summary>The condition that the log's head is still this page, for a compare-and-set.</summary>
    public Condition Unchanged => Version.Revision > 0 ? Condition.At(Version.Revision) : Condition.Absent;

    /// <summary>
    /// The key of the segment that copies this revision of the head. All nodes that write it write the same bytes.
    /// </summary>
    public static Key SegmentKey(long revision) => SystemKey($"{Segments}{revision:D20}");

    public static bool IsSegment(Key key) => key.Text.StartsWith(Folder + Segments, StringComparison.Ordinal);

    public static bool IsOfSegmentedLog(Value? value) => value?.ContentType == Segmented;

    /// <summary>Decodes the stored value of the head, or of a segment.</summary>
    /// <param name="revision">The revision at which the head had this value.</param>
    public static RetryLogPage Of(Value? value, long revision)
    {
        if (value is null) return None;
        var from = new ByteReader(value.Bytes.Span);
        var version = new LogVersion(revision, from.Number(), new(from.Number()));
        var previous = IsOfSegmentedLog(value) ? from.Number() : 0;
        return new(version, value, previous, value.Bytes[^from.Remaining..]);
    }

    /// <summary>Encodes retry notes for appending to the log's head.</summary>
    public static Value EncodeForAppend(IReadOnlyList<RetryNote> notes) => Encode(new(notes.Count * NoteBytes), notes);

    public IEnumerable<RetryNote> NotesFrom(int first) => Enumerable.Range(first, Count - first).Select(NoteAt);

    /// <summary>
    /// Encodes a new head for the log, with only the given notes. This page's notes must already be archived in a
    /// segment.
    /// </summary>
    /// <param name="epoch">A clear epoch that a majority had entered before the clocks were read.</param>
    /// <param name="latest">The new time of the last clear. Within the same epoch it can only lower the time.</param>
    public Value Successor(IReadOnlyList<RetryNote> notes, long epoch, long latest)
    {
        var to = Header(notes.Count, epoch, latest);
        to.Number(Count > 0 ? Version.Revision : Previous);
        return Encode(to, notes);
    }

    private static Key SystemKey(string name) =>
        Key.TryCreateAny(Folder + name, out var key, out _) ? key : default;

    private static Value Encode(ByteWriter to, IReadOnlyList<RetryNote> notes)
    {
        foreach (var note in notes)
        {
            to.UInt64(note.Name);
            to.UInt64((ulong)note.FirstSentAfter);
            to.UInt32(note.NotedAtSecond);
        }
        return new(to.WrittenMemory, Segmented);
    }

    private ByteWriter Header(int notes, long epoch, long latest)
    {
        var to = new ByteWriter((notes + 2) * NoteBytes);
        to.Number(Math.Max(epoch, Version.Epoch));
        to.Number(epoch > Version.Epoch ? latest : Math.Min(Version.ClearedBy.Milliseconds, latest));
        return to;
    }

    private RetryNote NoteAt(int index)
    {
        var bytes = _notes.Span.Slice(index * NoteBytes, NoteBytes);
        return new(
            BinaryPrimitives.ReadUInt64LittleEndian(bytes), BinaryPrimitives.ReadInt64LittleEndian(bytes[8..]),
            BinaryPrimitives.ReadUInt32LittleEndian(bytes[16..]));
    }
}
