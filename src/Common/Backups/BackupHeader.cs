using System.Buffers.Binary;
using System.Security.Cryptography;

namespace OrleansKv.Backups;

/// <summary>
/// The header of a backup file: its cluster, times and totals, and a digest of the rest of the file. FORMAT.md
/// describes the encoding.
/// </summary>
/// <param name="Digest">SHA-256 of everything after the header.</param>
public sealed record BackupHeader(
    Guid ClusterId, DateTimeOffset Started, DateTimeOffset Ended, BackupTotals Totals, ReadOnlyMemory<byte> Digest)
{
    public const int Bytes = 96;

    /// <summary>
    /// The format version of a backup with application keys. Releases that do not support applications must refuse it.
    /// </summary>
    public const int WithApplications = 2;

    /// <summary>The format version of a point-in-time backup, which may have application keys.</summary>
    public const int OfOneInstant = 3;

    /// <summary>The format version of a key-by-key backup that has histories or history policies.</summary>
    public const int WithHistories = 4;

    /// <summary>The format version of a point-in-time backup that has histories or history policies.</summary>
    public const int OfOneInstantWithHistories = 5;

    /// <summary>The format version of a key-by-key backup that lists its data ids, and may have histories.</summary>
    public const int WithDataIds = 6;

    /// <summary>The format version of a point-in-time backup that lists its data ids, and may have histories.</summary>
    public const int OfOneInstantWithDataIds = 7;

    private const int Latest = OfOneInstantWithDataIds;
    private const int Checksum = Bytes - sizeof(uint);

    /// <summary>
    /// The signature that begins a backup file. Its CR LF reveals an accidental transfer in text mode.
    /// </summary>
    public static ReadOnlySpan<byte> Magic => "OKVBAK\r\n"u8;

    public int Version { get; init; } = 1;

    public bool IsSnapshot => Version is OfOneInstant or OfOneInstantWithHistories or OfOneInstantWithDataIds;

    public bool HasHistories => Version >= WithHistories;

    /// <summary>The oldest format that can hold a backup, so that older releases can read it if possible.</summary>
    public static int VersionFor(bool isSnapshot, bool hasApplications, bool hasHistories, bool hasDataIds)
    {
        if (hasDataIds) return isSnapshot ? OfOneInstantWithDataIds : WithDataIds;
        if (hasHistories) return isSnapshot ? OfOneInstantWithHistories : WithHistories;
        if (isSnapshot) return OfOneInstant;
        return hasApplications ? WithApplications : 1;
    }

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
