using static OrleansKv.Storage.SegmentFormat;

namespace OrleansKv.Storage;

/// <summary>Writes one of the two files of the write-ahead log. For one thread at a time.</summary>
/// <remarks>
/// The file is filled with zeros ahead of its records, and later laps overwrite it. So most commits change no metadata,
/// and their sync needs no commit of the file system's journal.
/// </remarks>
internal sealed class LogSegment : IDisposable
{
    /// <summary>A record up to this size takes one write. The file also grows by writes of this size.</summary>
    private const int BufferBytes = 64 * 1024;

    /// <summary>The most zeros that a commit writes behind its record when the file grows. Bounds its delay.</summary>
    private const int MaxGrowth = 256 * 1024;

    private readonly byte[] _buffer = new byte[BufferBytes];
    private readonly long _limit;

    /// <summary>The offset up to which earlier laps have left records.</summary>
    private long _remainsEnd;

    /// <summary>
    /// The last bytes that were written, by which a truncation is noticed even if the file grew again.
    /// </summary>
    private Tail _tail;

    /// <summary>Whether a change of the header has failed, so that the lap on disk is unknown.</summary>
    private bool _isUnsure;

    /// <summary>Creates the file, in place of any other of that name.</summary>
    /// <param name="limit">The usual largest length of the file. Only a single larger record exceeds it.</param>
    public LogSegment(ILogFolder folder, string name, Lap lap, long limit)
    {
        var content = new byte[EmptyBytes];
        lap.Write(content);
        lap.Write(content.AsSpan(Page));
        Name = name;
        File = folder.Create(name, content);
        Length = EmptyBytes;
        _limit = WholePages(limit);
        Enter(lap, content);
    }

    public string Name { get; }

    public ILogFile File { get; }

    public Lap Lap { get; private set; }

    /// <summary>The number of the last commit in this lap, or before it.</summary>
    public long LastCommit { get; private set; }

    /// <summary>The offset of the next record.</summary>
    public long End { get; private set; }

    public long Length { get; private set; }

    public bool HasRecords => End > FirstRecord;

    /// <summary>Whether records of earlier laps lie beyond those of this one.</summary>
    public bool HasRemains => _remainsEnd > End;

    /// <summary>Whether a restart would find this file, with all its records. Takes three cheap system calls.</summary>
    public bool IsIntact
    {
        get
        {
            Span<byte> bytes = stackalloc byte[Tail.Bytes];
            return !_isUnsure && !File.IsGoneFromPath && File.TryRead(bytes[..1], Length - 1)
                && File.TryRead(bytes, _tail.End - Tail.Bytes) && Tail.Of(bytes, _tail.End) == _tail;
        }
    }

    /// <summary>Whether both copies of the header are unchanged.</summary>
    public bool HasItsHeaders => HasHeaderAt(0) && HasHeaderAt(Page);

    public bool HasRoomFor(int batchBytes) => !HasRecords || End + RecordHeader.SpaceFor(batchBytes) < _limit;

    /// <summary>Writes and syncs the record of a commit.</summary>
    /// <returns>False if the file is not <see cref="IsIntact"/>: a restart might not find the record.</returns>
    public bool TryAppend(long commit, ReadOnlySpan<byte> batch)
    {
        var end = End + RecordHeader.SpaceFor(batch.Length);
        if (end >= Length) Grow(end);

        // Whole pages are written, so that the operating system need not read them first.
        var first = Math.Min(batch.Length, BufferBytes - RecordHeader.Bytes);
        new RecordHeader(Lap.Salt, commit, batch.Length, Crc32C.Of(batch)).Write(_buffer);
        batch[..first].CopyTo(_buffer.AsSpan(RecordHeader.Bytes));
        WriteBuffer(RecordHeader.Bytes + first, End);
        var rest = batch[first..];
        var middle = rest.Length / Page * Page;
        if (middle > 0) File.Write(rest[..middle], End + BufferBytes);
        rest[middle..].CopyTo(_buffer);
        if (rest.Length > middle) WriteBuffer(rest.Length - middle, End + BufferBytes + middle);
        File.Sync();

        // Writing and syncing also succeed in a file that was deleted or truncated, so check only now.
        if (!IsIntact) return false;
        _tail = Tail.Of(batch, End + RecordHeader.Bytes + batch.Length);
        End = end;
        LastCommit = commit;
        return true;
    }

    /// <summary>Begins a new lap, which invalidates all records. The database must have flushed them.</summary>
    public void Begin(Lap lap)
    {
        _isUnsure = true;
        lap.Write(_buffer);
        // One copy after the other, so that a power failure leaves an intact one. Either will do: the old lap has no
        // record that is still needed, and the new one has none yet.
        for (var copy = 0; copy < FirstRecord; copy += Page)
        {
            WriteBuffer(Lap.Bytes, copy);
            File.Sync();
        }
        _remainsEnd = Math.Max(_remainsEnd, End);
        Enter(lap, _buffer);
        if (Length > _limit) Truncate(Math.Max(_limit, EmptyBytes));
        _isUnsure = false;
    }

    /// <summary>Begins a new lap, and removes the bytes of all records, which may hold purged values.</summary>
    public void Clear(Lap lap)
    {
        Begin(lap);
        Truncate(EmptyBytes);
        WriteZeros(FirstRecord, EmptyBytes);
        File.Sync();
        _remainsEnd = 0;
    }

    public void Dispose() => File.Dispose();

    private void Enter(Lap lap, ReadOnlySpan<byte> header)
    {
        Lap = lap;
        LastCommit = lap.After;
        End = FirstRecord;
        _tail = Tail.Of(header[..Lap.Bytes], Page + Lap.Bytes);
    }

    private bool HasHeaderAt(long offset)
    {
        Span<byte> header = stackalloc byte[Lap.Bytes];
        return File.TryRead(header, offset) && Lap.Read(header) == Lap;
    }

    private void Truncate(long length)
    {
        File.Length = length;
        Length = length;
    }

    /// <summary>
    /// Extends the file beyond a record that is about to be written. The new length is synced first, so that a record
    /// at the very end of a file always means that the file was truncated, and never that a write was torn.
    /// </summary>
    private void Grow(long recordEnd)
    {
        var ahead = WholePages(Math.Min(MaxGrowth, _limit / 8));
        var length = Math.Max(recordEnd + Page, Math.Min(recordEnd + ahead, _limit));
        File.Length = length;
        WriteZeros(recordEnd, length);
        File.Sync();
        Length = length;
    }

    private void WriteZeros(long from, long to)
    {
        Array.Clear(_buffer);
        for (var at = from; at < to; at += BufferBytes)
            File.Write(_buffer.AsSpan(0, (int)Math.Min(BufferBytes, to - at)), at);
    }

    /// <summary>Writes the first bytes of the buffer, padded with zeros to whole pages.</summary>
    private void WriteBuffer(int bytes, long offset)
    {
        var pages = _buffer.AsSpan(0, (int)WholePages(bytes));
        pages[bytes..].Clear();
        File.Write(pages, offset);
    }

    /// <summary>
    /// The bytes before an offset. Headers and batches end with a checksum, so these are not all zeros.
    /// </summary>
    private readonly record struct Tail(long End, ulong Content)
    {
        public const int Bytes = sizeof(ulong);

        public static Tail Of(ReadOnlySpan<byte> written, long end) =>
            new(end, BitConverter.ToUInt64(written[^Bytes..]));
    }
}
