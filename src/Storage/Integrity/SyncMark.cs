using System.Buffers.Binary;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace OrleansKv.Storage;

/// <summary>
/// A small file beside the database that records its last synced commit. A database that ends before this mark has lost
/// commits: the tail of its log was corrupted, or a file was replaced by an older one. The file also records any damage
/// found at run time, because a damaged database cannot be trusted to do so.
/// </summary>
/// <remarks>
/// The mark is written after each commit, without a sync. It survives a crash of the process; a power failure may leave
/// it older than the database, never newer. Two slots are written alternately, so that one survives a torn write. Space
/// for the damage record is allocated in advance, so that it can be written on a full disk.
/// </remarks>
internal sealed class SyncMark : IDisposable
{
    public const string FileName = "store.mark";

    private const uint Magic = 0x4d564b4f; // "OKVM"
    private const int SlotBytes = 44;
    private const int SlotDistance = 4096; // on different pages
    private const int Version = 1;
    private const uint LossMagic = 0x4c564b4f; // "OKVL"
    private const int LossAt = 2 * SlotDistance;
    private const int LossBytes = 1024;
    private const int LossHeader = 28;

    private readonly SafeFileHandle _file;
    private readonly Guid _disk;
    private long _writes;

    private SyncMark(SafeFileHandle file, Guid disk)
    {
        _file = file;
        _disk = disk;
        Found = Read(file, disk);
        Loss = ReadLoss();
    }

    /// <summary>
    /// The last synced commit that the file recorded when it was opened; null if the file was new, damaged or another
    /// disk's.
    /// </summary>
    public SyncMarkState? Found { get; }

    /// <summary>The damage that an earlier run of the node recorded; null if there is none.</summary>
    public string? Loss { get; }

    /// <exception cref="StoreException">The file cannot be written.</exception>
    public static SyncMark Open(string folder, Guid disk)
    {
        try
        {
            var file = File.OpenHandle(
                Path.Combine(folder, FileName), FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.Read);
            return new(file, disk);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw StoreErrors.NotWritable(folder, e);
        }
    }

    /// <summary>Reads the mark and any recorded damage of this disk, without modifying the file.</summary>
    /// <exception cref="IOException">The file is missing or cannot be read.</exception>
    public static (SyncMarkState? Found, string? Loss) Peek(string folder, Guid disk)
    {
        var path = Path.Combine(folder, FileName);
        using var mark = new SyncMark(File.OpenHandle(path, share: FileShare.ReadWrite), disk);
        return (mark.Found, mark.Loss);
    }

    /// <summary>
    /// Whether both slots name this commit, as after a clean stop. While a node commits, they differ, and a power
    /// failure can leave both behind the log.
    /// </summary>
    /// <inheritdoc cref="Peek" path="/exception"/>
    public static bool ShowsCleanStopAt(string folder, Guid disk, long commits)
    {
        using var file = File.OpenHandle(Path.Combine(folder, FileName), share: FileShare.ReadWrite);
        return ReadSlot(file, 0, disk)?.Commits == commits && ReadSlot(file, SlotDistance, disk)?.Commits == commits;
    }

    /// <summary>Records a commit that the database has just synced. The mark itself is not synced.</summary>
    public void Advance(long commits, long lastChange)
    {
        Span<byte> slot = stackalloc byte[SlotBytes];
        BinaryPrimitives.WriteUInt32LittleEndian(slot, Magic);
        BinaryPrimitives.WriteInt32LittleEndian(slot[4..], Version);
        _disk.TryWriteBytes(slot[8..]);
        BinaryPrimitives.WriteInt64LittleEndian(slot[24..], commits);
        BinaryPrimitives.WriteInt64LittleEndian(slot[32..], lastChange);
        BinaryPrimitives.WriteUInt32LittleEndian(slot[40..], Crc32C.Of(slot[..40]));
        RandomAccess.Write(_file, slot, (_writes++ & 1) * SlotDistance);
    }

    /// <summary>Whether this open file is still the mark in the folder.</summary>
    public bool IsIn(string folder) => !FileIdentity.IsGoneFromPath(_file, Path.Combine(folder, FileName));

    public void Sync() => RandomAccess.FlushToDisk(_file);

    /// <summary>Writes both copies of the mark, allocates the space for a damage record, and syncs the file.</summary>
    public void Begin(long commits, long lastChange)
    {
        for (var slot = 0; slot < 2; slot++) Advance(commits, lastChange);
        if (RandomAccess.GetLength(_file) < LossAt + LossBytes) RandomAccess.Write(_file, new byte[LossBytes], LossAt);
        Sync();
    }

    /// <summary>Records damage. Any thread. When the method returns, the record is synced.</summary>
    /// <exception cref="IOException">It could not be recorded.</exception>
    public void RecordLoss(string reason)
    {
        Span<byte> slot = stackalloc byte[LossBytes];
        slot.Clear();
        var text = slot[LossHeader..^sizeof(uint)];
        Encoding.UTF8.TryGetBytes(reason.AsSpan(0, Math.Min(reason.Length, text.Length / 3)), text, out var length);
        BinaryPrimitives.WriteUInt32LittleEndian(slot, LossMagic);
        BinaryPrimitives.WriteInt32LittleEndian(slot[4..], Version);
        _disk.TryWriteBytes(slot[8..]);
        BinaryPrimitives.WriteInt32LittleEndian(slot[24..], length);
        BinaryPrimitives.WriteUInt32LittleEndian(slot[^sizeof(uint)..], Crc32C.Of(slot[..^sizeof(uint)]));
        RandomAccess.Write(_file, slot, LossAt);
        Sync();
    }

    public void Dispose() => _file.Dispose();

    /// <summary>Reads the damage record; null if it is all zeros or belongs to another disk.</summary>
    private string? ReadLoss()
    {
        Span<byte> slot = stackalloc byte[LossBytes];
        slot.Clear();
        var read = RandomAccess.Read(_file, slot, LossAt);
        if (!slot[..read].ContainsAnyExcept((byte)0)) return null;
        var length = BinaryPrimitives.ReadInt32LittleEndian(slot[24..]);
        var isWhole = BinaryPrimitives.ReadUInt32LittleEndian(slot) == LossMagic
            && BinaryPrimitives.ReadUInt32LittleEndian(slot[^sizeof(uint)..]) == Crc32C.Of(slot[..^sizeof(uint)])
            && length is >= 0 and <= LossBytes - LossHeader - sizeof(uint);
        // The node may have crashed while recording damage. Ignoring the torn record would let a damaged disk vote.
        if (!isWhole) return $"{FileName} has a record of damage that is itself damaged";
        return new Guid(slot[8..24]) == _disk ? Encoding.UTF8.GetString(slot.Slice(LossHeader, length)) : null;
    }

    private static SyncMarkState? Read(SafeFileHandle file, Guid disk)
    {
        SyncMarkState? newest = null;
        for (var i = 0; i < 2; i++)
            if (ReadSlot(file, i * SlotDistance, disk) is { } state && !(state.Commits <= newest?.Commits))
                newest = state;
        return newest;
    }

    private static SyncMarkState? ReadSlot(SafeFileHandle file, long offset, Guid disk)
    {
        Span<byte> slot = stackalloc byte[SlotBytes];
        if (RandomAccess.Read(file, slot, offset) < SlotBytes) return null;
        var isWhole = BinaryPrimitives.ReadUInt32LittleEndian(slot) == Magic
            && BinaryPrimitives.ReadInt32LittleEndian(slot[4..]) == Version
            && BinaryPrimitives.ReadUInt32LittleEndian(slot[40..]) == Crc32C.Of(slot[..40])
            && new Guid(slot[8..24]) == disk;
        if (!isWhole) return null;
        return new(
            BinaryPrimitives.ReadInt64LittleEndian(slot[24..]), BinaryPrimitives.ReadInt64LittleEndian(slot[32..]));
    }
}

/// <summary>The last commit that the database is known to have synced.</summary>
/// <param name="Commits">The number of commits since the store was created.</param>
/// <param name="LastChange">The change number after the last of them.</param>
internal readonly record struct SyncMarkState(long Commits, long LastChange);
