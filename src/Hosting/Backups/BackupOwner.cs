using System.Text.Json;

namespace OrleansKv.Hosting.Backups;

/// <summary>
/// A hidden file beside the backups of a cluster, with what their headers do not say. A copy of a cluster has the same
/// id as the original, so only the addresses tell the two apart.
/// </summary>
/// <param name="Nodes">Each as its name and peer address, such as A=kv1:3100.</param>
/// <param name="ClearEpoch">At the time of the newest backup.</param>
/// <param name="BeforeClear">When the last backup with keys before the latest clear began.</param>
internal sealed record BackupOwner(string[] Nodes, long ClearEpoch, DateTimeOffset? BeforeClear)
{
    /// <returns>Null if the file is missing or damaged.</returns>
    public static BackupOwner? Read(string path)
    {
        try
        {
            var owner = JsonSerializer.Deserialize<BackupOwner>(File.ReadAllBytes(path), JsonSerializerOptions.Web);
            return owner is { Nodes.Length: > 0 } ? owner : null;
        }
        catch (Exception e) when (e is FileNotFoundException or JsonException)
        {
            return null;
        }
    }

    /// <param name="draft">A name that only this node uses: others may be writing the file too.</param>
    public void Write(string path, string draft)
    {
        using (var file = File.Create(draft))
        {
            JsonSerializer.Serialize(file, this, JsonSerializerOptions.Web);
            file.Flush(flushToDisk: true);
        }
        DurableFile.Rename(draft, path, overwrite: true);
    }
}
