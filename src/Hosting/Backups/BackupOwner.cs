using System.Text.Json;

namespace OrleansKv.Hosting.Backups;

/// <summary>
/// The contents of a hidden file that says which cluster owns a backup folder, and which backup preceded its latest
/// clear. A copy of a cluster has the same id as the original, so only the addresses tell the two apart.
/// </summary>
/// <param name="Nodes">The cluster's nodes, each as its name and peer address, such as A=kv1:3100.</param>
/// <param name="ClearEpoch">
/// The store's clear epoch, which each clear increments, at the time of the newest backup.
/// </param>
/// <param name="BeforeClear">
/// A time up to which backups precede the latest clear, and after which they follow it.
/// </param>
internal sealed record BackupOwner(string[] Nodes, long ClearEpoch, DateTimeOffset? BeforeClear)
{
    /// <summary>
    /// How many clears before the latest keep their backup too. A restore needs an empty store, so an accidental clear
    /// is often followed by another. The bound keeps regular clears from filling the folder.
    /// </summary>
    private const int EarlierClears = 2;

    /// <summary>The previous values of <see cref="BeforeClear"/>, the newest first.</summary>
    public DateTimeOffset[]? BeforeEarlierClears { get; init; }

    /// <summary>The times whose last backup is kept because a clear followed it, the newest first.</summary>
    public DateTimeOffset[] Pinned() => BeforeClear is { } latest ? [latest, .. BeforeEarlierClears ?? []] : [];

    /// <summary>Returns this record with another clear as the latest.</summary>
    public BackupOwner Pin(DateTimeOffset beforeClear) => this with
    {
        BeforeClear = beforeClear,
        BeforeEarlierClears = [.. Pinned().Where(other => other != beforeClear).Take(EarlierClears)],
    };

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

    /// <summary>Replaces the file atomically.</summary>
    /// <param name="draft">A temporary path that only this node uses, since others may be writing the file too.</param>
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
