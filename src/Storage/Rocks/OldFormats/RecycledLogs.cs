using System.Buffers.Binary;

namespace OrleansKv.Storage;

/// <summary>
/// Repairs the write-ahead logs that a crash of release 0.8 or earlier can leave. Those releases wrote each log over an
/// older file, and truncated the leftover bytes only after the next log had begun. After a crash in between, RocksDB
/// finds a log longer than its successor says, and drops the successor with all its commits.
/// </summary>
/// <remarks>A record of such a log has a checksum, a length, a type and the number of its log.</remarks>
internal static class RecycledLogs
{
    private const int Block = 32 * 1024;
    private const int Header = 11;
    private const int LengthAt = 4;
    private const int TypeAt = 6;
    private const int LogNumberAt = 7;

    /// <summary>The type of the first record of a log, which has its predecessor's number and size.</summary>
    private const byte Predecessor = 131;

    /// <summary>Cuts each log to the size that its successor states, where that removes none of its records.</summary>
    /// <returns>Whether a log was cut.</returns>
    public static bool CutRemains(string database)
    {
        var hasCut = false;
        foreach (var successor in LogCheck.LogsIn(database))
        {
            if (PredecessorOf(successor) is not var (number, size)) continue;
            var log = new FileInfo(Path.Combine(database, $"{number:d6}.log"));
            if (!log.Exists || log.Length <= size) continue;
            using var file = log.Open(FileMode.Open, FileAccess.ReadWrite);

            // Any other end means damage, which RocksDB must still find.
            if (EndOfRecords(file, (uint)number) != size) continue;
            file.SetLength(size);
            file.Flush(flushToDisk: true);
            hasCut = true;
        }
        return hasCut;
    }

    /// <returns>Null unless the log is a recycled one that names its predecessor.</returns>
    private static (long Number, long Size)? PredecessorOf(string log)
    {
        using var file = File.OpenRead(log);
        Span<byte> start = stackalloc byte[64];
        start = start[..file.ReadAtLeast(start, start.Length, throwOnEndOfStream: false)];
        if (LengthOfRecord(start) < Header + (2 * sizeof(long)) || start[TypeAt] != Predecessor) return null;
        return (BinaryPrimitives.ReadInt64LittleEndian(start[Header..]),
            BinaryPrimitives.ReadInt64LittleEndian(start[(Header + sizeof(long))..]));
    }

    /// <summary>The offset up to which the file has only intact records of this log.</summary>
    private static long EndOfRecords(FileStream file, uint number)
    {
        var block = new byte[Block];
        var end = 0L;
        for (var start = 0L; ; start += Block)
        {
            var filled = file.ReadAtLeast(block, Block, throwOnEndOfStream: false);
            for (var at = 0; at + Header <= Block;) // a shorter rest of a block is padding
            {
                var record = block.AsSpan(at, filled - at);
                var length = LengthOfRecord(record);
                if (length == 0 || BinaryPrimitives.ReadUInt32LittleEndian(record[LogNumberAt..]) != number) return end;
                at += length;
                end = start + at;
            }
        }
    }

    /// <returns>The length of the first record, with its header; 0 if it is incomplete or damaged.</returns>
    private static int LengthOfRecord(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < Header) return 0;
        var length = Header + BinaryPrimitives.ReadUInt16LittleEndian(bytes[LengthAt..]);
        return length <= bytes.Length && LogCheck.HasItsChecksum(bytes[..length]) ? length : 0;
    }
}
