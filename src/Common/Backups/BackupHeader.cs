using System.Buffers.Binary;
using System.Security.Cryptography;

namespace OrleansKv.Backups;

/// <summary>
/// The header of a backup file: its cluster, times and totals, and a digest of the rest of the file. FORMAT.md
/// describes the encoding.
/// </summary>
/// <param name="Digest">SHA-256 of everything after the header.</param>
internal sealed record BackupHeader(
    Guid ClusterId, DateTimeOffset Started, DateTimeOffset Ended, BackupTotals Totals, ReadOnlyMemory<byte> Digest)
{
    public const int Bytes = 96;

    /// <summary>The format version of a key-by-key backup.</summary>
    public const int KeyByKey = 6;

    /// <summary>The format version of a point-in-time backup.</summary>
    public const int PointInTime = 7;

    /// <summary>The first format version that can hold histories and their policies.</summary>
    private const int FirstWithHistories = 4;

    private const int Latest = PointInTime;
    private const int Checksum = Bytes - sizeof(uint);

    /// <summary>
    /// The signature that begins a backup file. Its CR LF reveals an accidental transfer in text mode.
    /// </summary>
    public static ReadOnlySpan<byte> Magic => "OKVBAK\r\n"u8;

    public int Version { get; init; } = KeyByKey;

    /// <summary>Whether this is a point-in-time backup. Earlier releases wrote those in the formats 3 and 5.</summary>
    public bool IsSnapshot => Version is 3 or 5 or PointInTime;

    public bool MayHaveHistories => Version >= FirstWithHistories;

    /// <summary>
    /// The revision floor of a restore at the given time: an upper bound for every revision and sequence position that
    /// the backed-up cluster, or an earlier restore of this file, has issued by then (rule R175).
    /// </summary>
    /// <remarks>
    /// No key changes a million times per second, so no counter outruns the time in microseconds. A saved floor that
    /// was set above that time is advanced at the same rate.
    /// </remarks>
    public long FloorAt(DateTimeOffset now)
    {
        var saved = Math.Min(Totals.HighestRevision, Limits.RevisionFloor);
        var advanced = saved + Math.Max(0, Microseconds(now) - Microseconds(Started));
        return Math.Min(Math.Max(Microseconds(now), advanced), Limits.RevisionFloor);
    }

    /// <summary>Converts a time to microseconds since 1970.</summary>
    public static long Microseconds(DateTimeOffset time) =>
        (time - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;

    public byte[] ToBytes()
    {
        var bytes = new byte[Bytes];
        Magic.CopyTo(bytes);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(8), Version);
        ClusterId.TryWriteBytes(bytes.AsSpan(12));
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(28), Started.ToUnixTimeMilliseconds());
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(36), Ended.ToUnixTimeMilliseconds());
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(44), Totals.Keys);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(52), Totals.HighestRevision);
        Digest.Span.CopyTo(bytes.AsSpan(60));
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(Checksum), Crc32C.Of(bytes.AsSpan(0, Checksum)));
        return bytes;
    }

    /// <exception cref="FormatException">The bytes are not a header; the message says why.</exception>
    public static BackupHeader Parse(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < Magic.Length || !bytes.StartsWith(Magic))
            throw new FormatException("it is not a backup, or must be unpacked first (only gzip is read directly)");
        if (bytes.Length < Bytes) throw new FormatException("it is cut off");
        var version = BinaryPrimitives.ReadInt32LittleEndian(bytes[8..]);
        if (version is < 1 or > Latest)
            throw new FormatException($"it has format {version}, and this program knows format {Latest}");
        if (BinaryPrimitives.ReadUInt32LittleEndian(bytes[Checksum..]) != Crc32C.Of(bytes[..Checksum]))
            throw new FormatException("the checksum of its header is wrong");
        return new(
            new(bytes.Slice(12, 16)), TimeAt(bytes, 28), TimeAt(bytes, 36),
            new(NumberAt(bytes, 44), NumberAt(bytes, 52)), bytes.Slice(60, SHA256.HashSizeInBytes).ToArray())
        {
            Version = version,
        };
    }

    private static long NumberAt(ReadOnlySpan<byte> bytes, int offset) =>
        BinaryPrimitives.ReadInt64LittleEndian(bytes[offset..]);

    private static DateTimeOffset TimeAt(ReadOnlySpan<byte> bytes, int offset)
    {
        try
        {
            return DateTimeOffset.FromUnixTimeMilliseconds(NumberAt(bytes, offset));
        }
        catch (ArgumentOutOfRangeException)
        {
            throw new FormatException("a time in its header is out of range");
        }
    }
}
