using OrleansKv.Consensus.Binary;

namespace OrleansKv.Consensus;

/// <summary>
/// The revisions that an entry keeps besides its own, oldest first (rule R130). They are kept encoded, as on the wire
/// and on disk. Successive lists share one buffer, so adding a revision and dropping the oldest copy nothing.
/// </summary>
internal sealed class PastRevisions : IEquatable<PastRevisions>
{
    public static readonly PastRevisions None = new(new([], 0), 0, 0, 0);

    /// <summary>
    /// The first byte of an encoded revision without a value. Higher codes say which media type the value has.
    /// </summary>
    private const byte NoValue = 0;
    private const byte OtherType = 1;
    private const byte FirstUsualType = 2;

    /// <summary>The maximum size of an encoded revision's kind, three numbers and two lengths.</summary>
    private const int LongestHead = 40;

    private static readonly string[] UsualTypes = [Value.Json, Value.PlainText, Value.Binary];

    private readonly Buffer _buffer;
    private readonly int _start;

    private PastRevisions(Buffer buffer, int start, int bytes, int count)
    {
        _buffer = buffer;
        _start = start;
        Bytes = bytes;
        Count = count;
    }

    public int Count { get; }

    /// <summary>The size of the encoded revisions.</summary>
    public int Bytes { get; }

    /// <summary>The number and the time of the oldest revision. The list must not be empty.</summary>
    public RevisionStamp Oldest
    {
        get
        {
            var from = new ByteReader(Encoded);
            return Skip(ref from);
        }
    }

    private ReadOnlySpan<byte> Encoded => _buffer.Bytes.AsSpan(_start, Bytes);

    /// <summary>Returns the list with one more revision at its end.</summary>
    /// <param name="newest">Newer than all others.</param>
    public PastRevisions Add(PastRevision newest)
    {
        var to = new ByteWriter(LongestHead + (newest.Value?.Bytes.Length ?? 0));
        WriteOne(to, newest);
        var end = _start + Bytes;
        var bytes = Bytes + to.Length;
        if (_buffer.TryAppend(end, to.Written)) return new(_buffer, _start, bytes, Count + 1);
        var larger = new byte[bytes + (bytes / 4)];
        Encoded.CopyTo(larger);
        to.Written.CopyTo(larger.AsSpan(Bytes));
        return new(new(larger, bytes), 0, bytes, Count + 1);
    }

    /// <summary>
    /// Returns the list without its oldest revision. If most of the buffer is then unused, the rest is copied to a
    /// smaller one, because the caches count only <see cref="Bytes"/>.
    /// </summary>
    public PastRevisions WithoutOldest()
    {
        var from = new ByteReader(Encoded);
        Skip(ref from);
        var left = from.Remaining;
        return left == 0 ? None
            : left < _buffer.Bytes.Length / 2 ? new(new(from.Take(left).ToArray(), left), 0, left, Count - 1)
            : new(_buffer, _start + Bytes - left, left, Count - 1);
    }

    /// <summary>The time of the second-oldest revision in the list; null if the list has fewer than two.</summary>
    public long? SecondTime()
    {
        if (Count < 2) return null;
        var from = new ByteReader(Encoded);
        Skip(ref from);
        return Skip(ref from).Time;
    }

    /// <summary>Decodes the wanted revisions, and returns the stamp of the revision before them.</summary>
    /// <param name="isWanted">Once it holds for a revision, it must hold for all later ones.</param>
    public (RevisionStamp? Before, List<PastRevision> Wanted) From(Func<RevisionStamp, bool> isWanted)
    {
        RevisionStamp? before = null;
        var wanted = new List<PastRevision>();
        for (var from = new ByteReader(Encoded); from.Remaining > 0;)
        {
            var start = from;
            var stamp = Skip(ref from);
            if (isWanted(stamp)) wanted.Add(ReadOne(ref start));
            else before = stamp;
        }
        return (before, wanted);
    }

    /// <summary>The number and the time of each revision, oldest first. No value is decoded.</summary>
    public List<RevisionStamp> Stamps()
    {
        var stamps = new List<RevisionStamp>(Count);
        for (var from = new ByteReader(Encoded); from.Remaining > 0;) stamps.Add(Skip(ref from));
        return stamps;
    }

    public void Write(ByteWriter to) => to.Bytes(Encoded);

    /// <summary>Reads and validates a list of revisions, which stays encoded.</summary>
    /// <param name="below">The entry's current revision, which all of them must be below.</param>
    /// <exception cref="CodecException">They are not in the format, or not in order.</exception>
    public static PastRevisions Read(ref ByteReader from, long below)
    {
        var all = from.Bytes(Entry.MaxBytes);
        var count = 0;
        var last = 0L;
        for (var rest = new ByteReader(all); rest.Remaining > 0; count++)
        {
            var revision = Skip(ref rest).Revision;
            if (revision <= last || revision >= below || count == Limits.HistoryRevisions)
                throw new CodecException("The revisions of a history are too many, or not in order.");
            last = revision;
        }
        return count == 0 ? None : new(new(all.ToArray(), all.Length), 0, all.Length, count);
    }

    public bool Equals(PastRevisions? other) => other is not null && Encoded.SequenceEqual(other.Encoded);

    public override bool Equals(object? obj) => Equals(obj as PastRevisions);

    public override int GetHashCode() => HashCode.Combine(Count, Bytes);

    private static void WriteOne(ByteWriter to, PastRevision past)
    {
        var usual = Array.IndexOf(UsualTypes, past.Value?.ContentType);
        to.Byte(past.Value is null ? NoValue : usual < 0 ? OtherType : (byte)(FirstUsualType + usual));
        past.Stamp.Write(to);
        to.Number(past.ExpiresAt);
        if (past.Value is not { } value) return;
        if (usual < 0) to.Text(value.ContentType);
        to.Bytes(value.Bytes.Span);
    }

    private static PastRevision ReadOne(ref ByteReader from)
    {
        var kind = from.Byte();
        var stamp = RevisionStamp.Read(ref from);
        var expiresAt = from.Number();
        if (kind == NoValue) return new(stamp, null, expiresAt);
        var type = kind == OtherType ? from.Text(Limits.ContentTypeBytes) : UsualTypes[kind - FirstUsualType];
        return new(stamp, new(from.Bytes(Limits.ValueBytes).ToArray(), type), expiresAt);
    }

    private static RevisionStamp Skip(ref ByteReader from)
    {
        var kind = from.Byte();
        var stamp = RevisionStamp.Read(ref from);
        var expiresAt = from.Number();
        if (kind >= FirstUsualType + UsualTypes.Length || expiresAt > RevisionStamp.LastTime)
            throw new CodecException("A revision of a history has an unknown kind, or an expiry that is out of range.");
        if (kind == OtherType && !System.Text.Unicode.Utf8.IsValid(from.Bytes(Limits.ContentTypeBytes)))
            throw new CodecException("A text is not UTF-8.");
        if (kind != NoValue) from.Bytes(Limits.ValueBytes);
        return stamp;
    }

    /// <summary>An append-only buffer. Several lists can share it, because written bytes never change.</summary>
    private sealed class Buffer(byte[] bytes, int used)
    {
        private int _used = used;

        public byte[] Bytes => bytes;

        /// <returns>False if there is no room, or another list has already continued from this end.</returns>
        public bool TryAppend(int end, ReadOnlySpan<byte> more)
        {
            if (end + more.Length > bytes.Length) return false;
            if (Interlocked.CompareExchange(ref _used, end + more.Length, end) != end) return false;
            more.CopyTo(bytes.AsSpan(end));
            return true;
        }
    }
}

/// <summary>The state of a key after one of its earlier changes.</summary>
/// <param name="Value">Null if the key was deleted or, if it has an expiry time, expired (rule R26).</param>
internal readonly record struct PastRevision(RevisionStamp Stamp, Value? Value, long ExpiresAt)
{
    public KeyRevision ToKeyRevision() => new(
        Stamp.Revision,
        Value is not null ? RevisionKind.Put : ExpiresAt == 0 ? RevisionKind.Delete : RevisionKind.Expire,
        new UnixTime(Stamp.Time).Date, Value, new UnixTime(ExpiresAt).Date);
}
