using System.Collections;
using System.Runtime.CompilerServices;
using System.Text;
using OrleansKv.Consensus.Binary;

namespace OrleansKv.Consensus;

/// <summary>
/// The last changes of an entry, oldest first (rule R15). They are kept encoded, as on the wire and on disk: most
/// replicas never decode them, and the bytes take a third of the memory of objects.
/// </summary>
[CollectionBuilder(typeof(AppliedChanges), nameof(Create))]
internal sealed class AppliedChanges : IEnumerable<AppliedChange>, IEquatable<AppliedChanges>
{
    public static readonly AppliedChanges None = new(0, 0, default);

    private const byte Created = 1;
    private const byte HasFingerprint = 2;
    private const byte HasNumber = 4;
    private const byte HasTime = 8;
    private const byte ReturnedValue = 16;
    private const byte HasValue = 32;

    /// <summary>The maximum size of one encoded change in bytes, not counting its returned value.</summary>
    private const int LongestChange = 56;

    private readonly ReadOnlyMemory<byte> _bytes;

    private AppliedChanges(int count, long highestRevision, ReadOnlyMemory<byte> bytes, long latestTime = 0)
    {
        Count = count;
        HighestRevision = highestRevision;
        _bytes = bytes;
        LatestTime = latestTime;
    }

    public int Count { get; }

    /// <summary>The size of the encoded changes.</summary>
    public int Bytes => _bytes.Length;

    /// <summary>The highest revision among the changes, or 0 without changes.</summary>
    public long HighestRevision { get; }

    /// <summary>The latest time recorded with any of the changes, in Unix milliseconds; 0 if none has one.</summary>
    public long LatestTime { get; }

    public static AppliedChanges Create(ReadOnlySpan<AppliedChange> changes)
    {
        var all = None;
        foreach (var change in changes) all = all.Add(change);
        return all;
    }

    public AppliedChanges Add(AppliedChange change) =>
        new(Count + 1, Math.Max(HighestRevision, change.Revision), Join(_bytes.Span, change),
            Math.Max(LatestTime, change.SentBy));

    /// <summary>Returns the list with a change added and the oldest one dropped.</summary>
    /// <param name="change">Newer than all others.</param>
    public AppliedChanges Replace(AppliedChange change, out AppliedChange pushedOut)
    {
        var rest = new ByteReader(_bytes.Span);
        pushedOut = ReadOne(ref rest, withValue: false);
        return new(Count, change.Revision, Join(_bytes.Span[^rest.Remaining..], change),
            Math.Max(LatestTime, change.SentBy));
    }

    /// <summary>Decodes only the change with the highest revision; null if the list is empty.</summary>
    /// <param name="withValue">Whether to copy the value that the change returned.</param>
    public AppliedChange? Newest(bool withValue)
    {
        var from = new ByteReader(_bytes.Span);
        while (from.Remaining > 0)
        {
            var start = from;
            if (ReadOne(ref from, withValue: false).Revision == HighestRevision) return ReadOne(ref start, withValue);
        }
        return null;
    }

    public AppliedChange? Find(OperationId id) => Find(_bytes.Span, id);

    internal static AppliedChange? Find(ReadOnlySpan<byte> encoded, OperationId id)
    {
        var from = new ByteReader(encoded);
        while (from.Remaining > 0)
        {
            var start = from;
            if (ReadOne(ref from, withValue: false).Id == id) return ReadOne(ref start, withValue: true);
        }
        return null;
    }

    /// <summary>
    /// Encodes the changes up to a revision. A change of more than <paramref name="longest"/> bytes is written without
    /// the value that it returned.
    /// </summary>
    /// <param name="written">Receives the ids of the changes that were written.</param>
    internal void WriteUpTo(ByteWriter to, long revision, int longest, IdFilter written)
    {
        for (var from = new ByteReader(_bytes.Span); from.Remaining > 0;)
        {
            var start = from;
            var change = ReadOne(ref from, withValue: false);
            if (change.Revision > revision) return;
            written.Add(change.Id);
            if (start.Remaining - from.Remaining is var length && length > longest) WriteOne(to, change);
            else to.Raw(start.Take(length));
        }
    }

    /// <summary>Shrinks the list to the given size by dropping returned values, oldest first.</summary>
    public AppliedChanges Within(int bytes)
    {
        if (Bytes <= bytes) return this;
        var changes = ToArray();
        var excess = Bytes - bytes;
        for (var i = 0; i < changes.Length && excess > 0; i++)
        {
            if (changes[i].Value is not { } value) continue;
            excess -= value.Bytes.Length + Encoding.UTF8.GetByteCount(value.ContentType);
            changes[i] = changes[i] with { Value = null };
        }
        return Create(changes);
    }

    public void Write(ByteWriter to)
    {
        to.Byte((byte)Count);
        to.Raw(_bytes.Span);
    }

    /// <summary>Reads and validates a list of changes, which stays encoded.</summary>
    /// <exception cref="CodecException">They are not in the format.</exception>
    public static AppliedChanges Read(ref ByteReader from)
    {
        var count = from.Byte();
        if (count > Limits.AppliedChanges) throw new CodecException($"An entry has {count} operation ids.");
        if (count == 0) return None;
        var all = from;
        var highest = 0L;
        var latest = 0L;
        for (var i = 0; i < count; i++)
        {
            var change = ReadOne(ref from, withValue: false);
            highest = Math.Max(highest, change.Revision);
            latest = Math.Max(latest, change.SentBy);
        }
        return new(count, highest, all.Take(all.Remaining - from.Remaining).ToArray(), latest);
    }

    public bool Equals(AppliedChanges? other) =>
        other is not null && Count == other.Count && _bytes.Span.SequenceEqual(other._bytes.Span);

    public override bool Equals(object? obj) => Equals(obj as AppliedChanges);

    public override int GetHashCode() => HashCode.Combine(Count, _bytes.Length);

    public IEnumerator<AppliedChange> GetEnumerator()
    {
        foreach (var change in ToArray()) yield return change;
    }

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    private AppliedChange[] ToArray()
    {
        var changes = new AppliedChange[Count];
        var from = new ByteReader(_bytes.Span);
        for (var i = 0; i < Count; i++) changes[i] = ReadOne(ref from, withValue: true);
        return changes;
    }

    private static ReadOnlyMemory<byte> Join(ReadOnlySpan<byte> before, AppliedChange last)
    {
        var returned = last.Value is { } value ? value.Bytes.Length + Limits.ContentTypeBytes : 0;
        var to = new ByteWriter(before.Length + LongestChange + returned);
        to.Raw(before);
        WriteOne(to, last);
        return to.WrittenMemory;
    }

    internal static void WriteOne(ByteWriter to, AppliedChange change)
    {
        to.Byte((byte)((change.Created ? Created : 0)
            | (change.Fingerprint != 0 ? HasFingerprint : 0)
            | (change.Number is null ? 0 : HasNumber)
            | (change.SentBy == 0 ? 0 : HasTime)
            | (change.ReturnedValue ? ReturnedValue : 0)
            | (change.Value is null ? 0 : HasValue)));
        to.Number(change.Id.High);
        to.Number(change.Id.Low);
        to.Number(change.Revision);
        if (change.Fingerprint != 0) to.UInt32(change.Fingerprint);
        if (change.Number is { } number) to.Signed(number);
        if (change.SentBy != 0) to.Number(change.SentBy);
        if (change.Value is { } value) to.Value(value);
    }

    internal static AppliedChange ReadOne(ref ByteReader from, bool withValue)
    {
        var flags = from.Byte();
        if (flags >= 2 * HasValue || (flags & (ReturnedValue | HasValue)) == HasValue)
            throw new CodecException("An operation id has unknown flags.");
        var id = new OperationId(from.UnsignedNumber(), from.UnsignedNumber());
        var revision = from.Number();
        var fingerprint = (flags & HasFingerprint) != 0 ? from.UInt32() : 0;
        long? number = (flags & HasNumber) != 0 ? from.Signed() : null;
        var sentBy = (flags & HasTime) != 0 ? from.Number() : 0;
        if ((flags & HasValue) != 0 && !withValue) from.SkipValue();
        return new(id, revision, (flags & Created) != 0, fingerprint, number, sentBy)
        {
            ReturnedValue = (flags & ReturnedValue) != 0,
            Value = (flags & HasValue) != 0 && withValue ? from.Value() : null,
        };
    }
}
