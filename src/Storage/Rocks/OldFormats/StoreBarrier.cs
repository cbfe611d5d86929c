using System.Buffers.Binary;

namespace OrleansKv.Storage;

/// <summary>
/// An empty store.db with an unknown version, which stops the old SQLite-based release from using this folder. That
/// release looks only for store.db, and would otherwise start an empty node beside the real store.
/// </summary>
/// <remarks>
/// Releases at feature level 1 reject it too. So it is written only after a conversion or above that level, and a
/// rollback to those releases works until then (rule R59).
/// </remarks>
internal static class StoreBarrier
{
    /// <summary>The size of the barrier file: one minimal SQLite page. A real store has several pages.</summary>
    private const short Bytes = 512;

    private const int Version = 3;

    public static bool IsIn(string folder) =>
        new FileInfo(LegacyStore.FileIn(folder)) is { Exists: true, Length: Bytes };

    /// <summary>Rewrites a truncated barrier file. That is safe because the file holds no data.</summary>
    public static void Repair(string folder)
    {
        var path = LegacyStore.FileIn(folder);
        if (new FileInfo(path) is not { Exists: true, Length: < Bytes } || File.Exists(path + "-wal")) return;
        if (!Page().AsSpan().StartsWith(File.ReadAllBytes(path))) return;
        File.Delete(path);
        Put(folder);
    }

    /// <summary>Writes the barrier file, unless a store.db exists. If that fails, the next start tries again.</summary>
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

    /// <summary>Builds an SQLite 3 file without tables. The offsets are those of SQLite's file header.</summary>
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
