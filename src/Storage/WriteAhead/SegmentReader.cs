using static OrleansKv.Storage.SegmentFormat;

namespace OrleansKv.Storage;

/// <summary>Reads the records of one lap from a segment of the write-ahead log.</summary>
internal sealed class SegmentReader(ILogFile file, Lap lap)
{
    private byte[] _batch = [];

    public Lap Lap => lap;

    /// <summary>Whether <see cref="Records"/> has found that the file ends too early.</summary>
    public bool IsTruncated { get; private set; }

    /// <returns>Null if neither copy of the header is intact.</returns>
    public static SegmentReader? Open(ILogFile file)
    {
        Span<byte> header = stackalloc byte[Lap.Bytes];
        for (var copy = 0; copy < FirstRecord; copy += Page)
            if (file.TryRead(header, copy) && Lap.Read(header) is { } lap)
                return new(file, lap);
        return null;
    }

    /// <summary>
    /// Opens a segment that has lost its header, with the salt of its first record. No client's value can lie there.
    /// </summary>
    /// <returns>Null if that record is not intact either.</returns>
    public static SegmentReader? OpenByFirstRecord(ILogFile file)
    {
        Span<byte> header = stackalloc byte[RecordHeader.Bytes];
        return file.TryRead(header, FirstRecord) && RecordHeader.Read(header) is { } first
            ? new(file, new(Guid.Empty, first.Commit - 1, first.Salt))
            : null;
    }

    /// <summary>
    /// Finds all intact records, also those behind a damaged one. Each batch is valid until the next is read.
    /// </summary>
    public IEnumerable<(long Commit, ReadOnlyMemory<byte> Batch)> Records()
    {
        var length = file.Length;
        IsTruncated = length < EmptyBytes;
        var at = (long)FirstRecord;
        while (at < length)
        {
            var header = HeaderAt(at);
            var end = at + RecordHeader.SpaceFor(header?.BatchBytes ?? 0);
            IsTruncated |= header is not null && end + Page > length;
            if (header is { } found && TryReadBatch(found, at))
            {
                yield return (found.Commit, _batch.AsMemory(0, found.BatchBytes));
                at = end;
            }
            else
            {
                at += Page;
            }
        }
    }

    /// <summary>Whether intact records fill the file between two offsets.</summary>
    public bool Verify(long from, long to)
    {
        while (from < to)
        {
            if (HeaderAt(from) is not { } header || !TryReadBatch(header, from)) return false;
            from += RecordHeader.SpaceFor(header.BatchBytes);
        }
        return true;
    }

    private RecordHeader? HeaderAt(long offset)
    {
        Span<byte> header = stackalloc byte[RecordHeader.Bytes];
        return file.TryRead(header, offset) && RecordHeader.Read(header) is { } found && found.Salt == lap.Salt
            ? found
            : null;
    }

    private bool TryReadBatch(RecordHeader header, long offset)
    {
        if (_batch.Length < header.BatchBytes) _batch = new byte[Math.Max(header.BatchBytes, 2 * _batch.Length)];
        var batch = _batch.AsSpan(0, header.BatchBytes);
        return file.TryRead(batch, offset + RecordHeader.Bytes) && Crc32C.Of(batch) == header.Checksum;
    }
}
