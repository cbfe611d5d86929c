using System.Buffers.Binary;

namespace OrleansKv.Storage;

/// <summary>
/// An empty store.db of a version that no program knows. Programs that keep their store in SQLite see nothing else in a
/// folder: without this file they would start an empty node beside the real store.
/// </summary>
/// <remarks>
/// Programs of feature level 1 refuse it too. So it is written only after a conversion or above that level, and going
/// back to them works until then (rule R59).
/// </remarks>
internal static class StoreBarrier
{
    /// <summary>One page of the smallest size. A store has several.</summary>
    private const short Bytes = 512;

    private const int Version = 3;

    public static bool IsIn(string folder) =>
        new FileInfo(LegacyStore.FileIn(folder)) is { Exists: true, Length: Bytes };

    /// <summary>Writes it again if only its beginning is left. It has no data that a start could miss.</summary>
    public static void Repair(string folder)
    {
        var path = LegacyStore.FileIn(folder);
        if (new FileInfo(path) is not { Exists: true, Length: < Bytes } || File.Exists(path + "-wal")) return;
        if (!Page().AsSpan().StartsWith(File.ReadAllBytes(path))) return;
        File.Delete(path);
        Put(folder);
    }

    /// <summary>Writes it, unless there is a store.db. If that fails, the next start tries again.</summary>
    public static void Put(string folder)
    {
        var path = LegacyStore.FileIn(folder);
        if (File.Exists(path)) return;
        try
        {
            DurableFile.WritePrivate(path, Page());
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The disk may be full. The store does not depend on this file.
        }
    }

    /// <remarks>The offsets are those of the header of an SQLite 3 file.</remarks>
    private static byte[] Page()
    {
        var page = new byte[Bytes];
        "SQLite format 3\0"u8.CopyTo(page);
        BinaryPrimitives.WriteInt16BigEndian(page.AsSpan(16), Bytes);
        ((ReadOnlySpan<byte>)[1, 1, 0, 64, 32, 32]).CopyTo(page.AsSpan(18)); // no WAL; constants of the format
        BinaryPrimitives.WriteInt32BigEndian(page.AsSpan(60), Version);
        BinaryPrimitives.WriteInt32BigEndian(page.AsSpan(68), LegacyStore.ApplicationId);
        page[100] = 0x0D; // the schema: a leaf without rows
        BinaryPrimitives.WriteInt16BigEndian(page.AsSpan(105), Bytes);
        return page;
    }
}
