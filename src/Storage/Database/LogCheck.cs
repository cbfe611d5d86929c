using System.Buffers.Binary;

namespace OrleansKv.Storage;

/// <summary>
/// Looks through the write-ahead logs and the manifests of a database, which have the same format, before RocksDB reads
/// them. It never returns from a record whose type, after one changed byte, is that of a recycled log, if the log began
/// as a plain one. All other damage it reports itself.
/// </summary>
/// <remarks>
/// A log has blocks of records, each with checksum, length and type. A recycled log is written over an older one, so
/// each record also has the number of its log.
/// </remarks>
internal static class LogCheck
{
    private const int Block = 32 * 1024;
    private const int Header = 7;
    private const int LengthAt = 4;
    private const int TypeAt = 6;

    /// <summary>The type of a record that is in one piece, and that of the last piece of another one.</summary>
    private const byte Whole = 1;
    private const byte Last = 4;

    /// <param name="isSalvage">The write-ahead logs need not be whole: <see cref="CopyReadable"/> mends them.</param>
    /// <exception cref="StoreException">A log is damaged in this way, or cannot be read.</exception>
    public static void Run(string folder, string database, bool isSalvage)
    {
        if (!Directory.Exists(database)) return;
        try
        {
            var manifests = Directory.EnumerateFiles(database, "MANIFEST-*");
            foreach (var path in isSalvage ? manifests : manifests.Concat(LogsIn(database)))
                if (FindStalls(path) is [var first, ..])
                    throw StoreErrors.Damaged(folder, $"{Path.GetFileName(path)} has an unknown record at {first}");
        }
        catch (Exception e) when (e is (IOException and not StoreException) or UnauthorizedAccessException)
        {
            throw StoreErrors.Rocks(folder, e);
        }
    }

    /// <summary>
    /// Copies the write-ahead logs for a recovery, so that RocksDB reads them to the end. Of a record that is damaged
    /// in this way only the type may have changed: then it is whole again, and otherwise it is passed over.
    /// </summary>
    /// <returns>The new folder of the copies; null when the logs can be read where they are.</returns>
    /// <exception cref="StoreException">There is no room for the copies.</exception>
    public static string? CopyReadable(string database)
    {
        var logs = LogsIn(database).ToDictionary(path => path, FindStalls);
        if (logs.Values.All(stalls => stalls.Count == 0)) return null;
        var copies = Directory.CreateTempSubdirectory("kv-recover-").FullName;
        try
        {
            foreach (var (path, stalls) in logs) Copy(path, Path.Combine(copies, Path.GetFileName(path)), stalls);
            return copies;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            Directory.Delete(copies, recursive: true);
            throw StoreErrors.LogsNotCopied(copies, e);
        }
    }

    private static void Copy(string path, string copy, List<long> stalls)
    {
        using var from = File.OpenRead(path);
        using var to = File.Create(copy); // not File.Copy: the log may be write-protected, and the copy would be too
        from.CopyTo(to);
        foreach (var at in stalls)
        {
            to.Position = at + TypeAt;
            to.WriteByte(Whole);
        }
    }

    private static IEnumerable<string> LogsIn(string database) => Directory.EnumerateFiles(database, "*.log");

    /// <summary>Where RocksDB would stay for ever, each time after the earlier ones were mended.</summary>
    private static List<long> FindStalls(string path)
    {
        var stalls = new List<long>();
        using var file = File.OpenRead(path);
        var block = new byte[Block];
        bool? isRecycled = null;
        for (var start = 0L; isRecycled != true; start += Block)
        {
            var length = file.ReadAtLeast(block, Block, throwOnEndOfStream: false);
            if (length == 0) break;
            ScanBlock(block.AsSpan(0, length), start, stalls, ref isRecycled);
        }
        return stalls;
    }

    /// <summary>Goes through a block as RocksDB does, which leaves the rest of it out after a damaged record.</summary>
    /// <param name="isRecycled">Null until the log has had its first complete record.</param>
    private static void ScanBlock(Span<byte> block, long start, List<long> stalls, ref bool? isRecycled)
    {
        for (var at = 0; at + Header <= block.Length;)
        {
            var record = block[at..];
            if (record[TypeAt] is (> Last and < 9) or 11 or 131)
            {
                isRecycled ??= true;
                if (isRecycled == true) return;
                stalls.Add(start + at);
                record[TypeAt] = Whole;
            }
            var end = Header + BinaryPrimitives.ReadUInt16LittleEndian(record[LengthAt..]);
            if (end > record.Length || !HasItsChecksum(record[..end])) return;
            if (record[TypeAt] is Whole or Last) isRecycled = false;
            at += end;
        }
    }

    /// <summary>The checksum covers type and content, and is stored rotated and with a constant added.</summary>
    private static bool HasItsChecksum(ReadOnlySpan<byte> record)
    {
        var sum = Crc32C.Of(record[TypeAt..]);
        return BinaryPrimitives.ReadUInt32LittleEndian(record) == unchecked(((sum >> 15) | (sum << 17)) + 0xa282ead8);
    }
}
