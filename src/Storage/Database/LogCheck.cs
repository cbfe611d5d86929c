using System.Buffers.Binary;

namespace OrleansKv.Storage;

/// <summary>
/// Checks RocksDB's own logs and manifests, which share a format, for damage that RocksDB does not report in time.
/// RocksDB never reads these files while it runs. At startup, it hangs if a corrupted type byte marks a record of a
/// plain (non-recycled) log as recycled.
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

    /// <summary>RocksDB's record types for a complete record, and for the last fragment of a split one.</summary>
    private const byte Whole = 1;
    private const byte Last = 4;

    /// <summary>Throws if opening the database would make RocksDB hang.</summary>
    /// <param name="isSalvage">
    /// Whether to skip the write-ahead logs, because <see cref="CopyReadable"/> will repair them.
    /// </param>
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
    /// Copies the write-ahead logs for a recovery, and resets each record type that would make RocksDB hang. If the
    /// record is in one piece and only that byte was corrupted, it is valid again; otherwise RocksDB skips it.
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

    public static IEnumerable<string> LogsIn(string database) => Directory.EnumerateFiles(database, "*.log");

    /// <summary>
    /// Verifies the records of a plain log between two offsets, and at least the last record before them. A log that
    /// no longer exists passes, because RocksDB deletes obsolete ones at any time.
    /// </summary>
    /// <param name="to">The end of a record that has been written completely.</param>
    public static bool IsIntact(string path, long from, long to)
    {
        try
        {
            using var file = new FileStream(
                path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete, bufferSize: 0);
            var buffer = new byte[Block];
            file.Position = Math.Max(0, from - 1) / Block * Block; // every block begins with a record
            while (file.Position < to)
            {
                var block = buffer.AsSpan(0, (int)Math.Min(Block, to - file.Position));
                if (file.ReadAtLeast(block, block.Length, throwOnEndOfStream: false) < block.Length) return false;
                while (block.Length >= Header)
                {
                    var length = LengthOfRecord(block);
                    if (length == 0) return false;
                    block = block[length..];
                }
            }
            return true;
        }
        catch (FileNotFoundException)
        {
            return true;
        }
    }

    /// <returns>The length of the first record, with its header; 0 if it is incomplete or damaged.</returns>
    private static int LengthOfRecord(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < Header) return 0;
        var length = Header + BinaryPrimitives.ReadUInt16LittleEndian(bytes[LengthAt..]);
        return length <= bytes.Length && HasItsChecksum(bytes[..length]) ? length : 0;
    }

    /// <summary>
    /// Finds the offsets of the records at which RocksDB would hang, assuming that the earlier ones are repaired.
    /// </summary>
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

    /// <summary>Scans one block as RocksDB does, skipping the rest of it after a damaged record.</summary>
    /// <param name="isRecycled">Null until the log has had its first complete record.</param>
    private static void ScanBlock(Span<byte> block, long start, List<long> stalls, ref bool? isRecycled)
    {
        for (var at = 0; at + Header <= block.Length;)
        {
            var record = block[at..];
            var hasRecycledType = record[TypeAt] is (> Last and < 9) or 11 or 131;
            if (hasRecycledType)
            {
                isRecycled ??= true;
                if (isRecycled == true) return;
                stalls.Add(start + at);
                record[TypeAt] = Whole;
            }
            var end = LengthOfRecord(record);
            if (end == 0) return;
            if (record[TypeAt] is Whole or Last) isRecycled = false;
            at += end;
        }
    }

    /// <summary>
    /// Verifies a record's checksum, which covers type and content, and is stored rotated and with a constant added.
    /// </summary>
    public static bool HasItsChecksum(ReadOnlySpan<byte> record)
    {
        var sum = Crc32C.Of(record[TypeAt..]);
        return BinaryPrimitives.ReadUInt32LittleEndian(record) == unchecked(((sum >> 15) | (sum << 17)) + 0xa282ead8);
    }
}
