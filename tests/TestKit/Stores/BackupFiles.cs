using System.Buffers;
using OrleansKv.Backups;
using OrleansKv.Consensus.Binary;
using OrleansKv.Consensus.Codec;

namespace OrleansKv.TestKit.Stores;

/// <summary>Backups that no cluster had to write.</summary>
internal static class BackupFiles
{
    /// <param name="key">As it is stored; the value is its text.</param>
    public static BackupItem.Entry Entry(string key, long revision = 1, long expiresAt = 0)
    {
        var text = new ByteWriter();
        text.Text(key);
        var stored = new ByteReader(text.Written); // no client may name the key of an application in this form
        return new(EntryCodec.ReadKey(ref stored), Value.FromText(key), revision, expiresAt);
    }

    /// <returns>The path.</returns>
    public static async Task<string> WriteAsync(string path, long floor, params BackupItem.Entry[] entries)
    {
        using var writer = new BackupWriter(path);
        var records = new ArrayBufferWriter<byte>();
        foreach (var entry in entries) BackupCodec.Write(records, entry);
        await writer.WriteAsync(records.WrittenMemory, default);
        var time = DateTimeOffset.UnixEpoch;
        writer.Complete(new(Guid.NewGuid(), time, time, new(entries.Length, floor), default), replace: true);
        return path;
    }
}
