using System.Buffers.Binary;

namespace OrleansKv.Storage;

/// <summary>The layout of the two segment files of the write-ahead log. FORMAT.md has the bytes.</summary>
internal static class SegmentFormat
{
    /// <summary>
    /// Each header and record has whole pages to itself, so that a torn write cannot damage an earlier one.
    /// </summary>
    public const int Page = 4096;

    /// <summary>The offset of a segment's first record, after two copies of its <see cref="Lap"/>.</summary>
    public const int FirstRecord = 2 * Page;

    /// <summary>The length of a segment without records. At least one page always follows the last record.</summary>
    public const int EmptyBytes = FirstRecord + Page;

    /// <summary>The names of the segments. They do not end in ".log", which cleanup jobs look for.</summary>
    public static readonly string[] Names = ["commits-0.wal", "commits-1.wal"];

    public static long WholePages(long bytes) => (bytes + Page - 1) / Page * Page;

    /// <summary>Stores the checksum of a header in its last four bytes.</summary>
    public static void Seal(Span<byte> header) =>
        BinaryPrimitives.WriteUInt32LittleEndian(header[^sizeof(uint)..], Crc32C.Of(header[..^sizeof(uint)]));

    public static bool IsSealed(ReadOnlySpan<byte> header) =>
        BinaryPrimitives.ReadUInt32LittleEndian(header[^sizeof(uint)..]) == Crc32C.Of(header[..^sizeof(uint)]);
}

/// <summary>One pass of the writer through a segment, as the segment's header describes it.</summary>
/// <param name="After">The number of the last commit before the lap.</param>
/// <param name="Salt">
/// A random secret that each record of the lap repeats. So neither a record of an earlier lap nor a client's value that
/// imitates a record can pass for a commit.
/// </param>
internal readonly record struct Lap(Guid Disk, long After, UInt128 Salt)
{
    public const int Bytes = 52;

    private const uint Magic = 0x57564b4f; // "OKVW"
    private const int Version = 1;

    /// <returns>Null if the bytes are not an intact header.</returns>
    public static Lap? Read(ReadOnlySpan<byte> from)
    {
        if (!SegmentFormat.IsSealed(from[..Bytes]) || BinaryPrimitives.ReadUInt32LittleEndian(from) != Magic
            || BinaryPrimitives.ReadInt32LittleEndian(from[4..]) != Version) return null;
        return new(
            new(from[8..24]), BinaryPrimitives.ReadInt64LittleEndian(from[24..]),
            BinaryPrimitives.ReadUInt128LittleEndian(from[32..]));
    }

    public void Write(Span<byte> to)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(to, Magic);
        BinaryPrimitives.WriteInt32LittleEndian(to[4..], Version);
        Disk.TryWriteBytes(to[8..]);
        BinaryPrimitives.WriteInt64LittleEndian(to[24..], After);
        BinaryPrimitives.WriteUInt128LittleEndian(to[32..], Salt);
        SegmentFormat.Seal(to[..Bytes]);
    }
}

/// <summary>The header of a record, which the write batch of one commit follows.</summary>
/// <param name="Checksum">The CRC-32C of the batch.</param>
internal readonly record struct RecordHeader(UInt128 Salt, long Commit, int BatchBytes, uint Checksum)
{
    public const int Bytes = 36;

    /// <summary>The space that a record takes in its segment.</summary>
    public static long SpaceFor(int batchBytes) => SegmentFormat.WholePages((long)Bytes + batchBytes);

    /// <returns>Null if the bytes are not an intact header.</returns>
    public static RecordHeader? Read(ReadOnlySpan<byte> from)
    {
        if (!SegmentFormat.IsSealed(from[..Bytes])) return null;
        return new(
            BinaryPrimitives.ReadUInt128LittleEndian(from), BinaryPrimitives.ReadInt64LittleEndian(from[16..]),
            BinaryPrimitives.ReadInt32LittleEndian(from[24..]), BinaryPrimitives.ReadUInt32LittleEndian(from[28..]));
    }

    public void Write(Span<byte> to)
    {
        BinaryPrimitives.WriteUInt128LittleEndian(to, Salt);
        BinaryPrimitives.WriteInt64LittleEndian(to[16..], Commit);
        BinaryPrimitives.WriteInt32LittleEndian(to[24..], BatchBytes);
        BinaryPrimitives.WriteUInt32LittleEndian(to[28..], Checksum);
        SegmentFormat.Seal(to[..Bytes]);
    }
}
