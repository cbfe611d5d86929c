using System.Globalization;
using OrleansKv.Backups;
using OrleansKv.Hosting.Options;
using OrleansKv.Storage;

namespace OrleansKv.Hosting.Backups;

/// <summary>
/// The automatic backups of one cluster in a folder. A file is one of them only if its header and its name agree; other
/// files are never touched. Nodes that share the folder take no lock, which one that hangs would keep.
/// </summary>
internal sealed class BackupFolder(NodeOptions node, Guid cluster, TimeProvider time)
{
    private const string Unverified = ".unverified";

    /// <summary>A node whose unfinished file has not changed for so long is no longer waited for.</summary>
    private static readonly TimeSpan Silence = TimeSpan.FromSeconds(10);

    /// <summary>Then its file is deleted. It is far longer, because the clock of a file server may be off.</summary>
    private static readonly TimeSpan Abandoned = TimeSpan.FromHours(1);

    private readonly DirectoryInfo _folder = new(node.Backup.Folder!);
    private readonly string _prefix = $"orleanskv-{$"{cluster:N}"[..8]}-";

    /// <summary>Whether another node is writing a backup here.</summary>
    public bool IsBusy => Unfinished().Any(file => !IsOwn(file) && AgeOf(file).Duration() < Silence);

    private string Draft => Path.Combine(_folder.FullName, $"{_prefix}{node.Node}{Unverified}");

    public string PathOf(BackupHeader backup) => Path.Combine(_folder.FullName, string.Create(
        CultureInfo.InvariantCulture, $"{_prefix}{backup.Started.UtcDateTime:yyyyMMdd'T'HHmmss'Z'}.backup"));

    /// <summary>Creates the folder, and removes what a crash has left.</summary>
    public void Prepare()
    {
        _folder.Create();
        foreach (var file in Unfinished().Where(file => IsOwn(file) || AgeOf(file) > Abandoned)) file.Delete();
    }

    /// <param name="end">Later files were made by a wrong clock, and must not stand in for new ones.</param>
    /// <returns>The newest first.</returns>
    public BackupHeader[] Before(DateTimeOffset end) =>
    [
        .. _folder.GetFiles($"{_prefix}*.backup").Select(HeaderOf).OfType<BackupHeader>()
            .Where(backup => backup.Started < end).OrderByDescending(backup => backup.Started),
    ];

    /// <summary>Writes a backup, reads all of it again, and only then gives it its name.</summary>
    /// <param name="since">If another node has added a backup from this time on, the new one is dropped.</param>
    /// <returns>Null if it was dropped.</returns>
    public async Task<BackupHeader?> AddAsync(
        Func<BackupWriter, Task> write, DateTimeOffset since, CancellationToken stop)
    {
        CheckRoom(0);
        try
        {
            using (var writer = new BackupWriter(Draft) { BeforeWrite = CheckRoom }) await write(writer);
            var backup = await VerifyAsync(stop);
            if (Before(time.GetUtcNow()).Any(other => other.Started >= since)) return null;
            DurableFile.Rename(Draft, PathOf(backup));
            return backup;
        }
        finally
        {
            File.Delete(Draft);
        }
    }

    /// <summary>Backups that are empty, or not of one instant, never push out the last one that is better.</summary>
    public void Prune(BackupHeader newest)
    {
        var all = Before(newest.Started.AddTicks(1));
        var best = all.MaxBy(backup => (backup.Totals.Keys > 0, backup.IsSnapshot, backup.Started));
        foreach (var old in all.Skip(node.Backup.Keep).Where(backup => backup != best)) File.Delete(PathOf(old));
    }

    private async Task<BackupHeader> VerifyAsync(CancellationToken stop)
    {
        using var reader = await BackupReader.OpenAsync(Draft, null, _folder.FullName, stop);
        var touched = time.GetTimestamp();
        foreach (var _ in reader.Entries())
        {
            stop.ThrowIfCancellationRequested();
            if (time.GetElapsedTime(touched) < Silence / 4) continue;
            File.SetLastWriteTimeUtc(Draft, time.GetUtcNow().UtcDateTime);
            touched = time.GetTimestamp();
        }
        return reader.Header;
    }

    /// <summary>
    /// Leaves twice the store's reserve, so the store keeps taking values. Paths cannot tell whether two folders share
    /// a disk, so the size does; any other disk keeps twice the default reserve.
    /// </summary>
    private void CheckRoom(int bytes)
    {
        var disk = new DriveInfo(_folder.FullName);
        var given = disk.TotalSize == new DriveInfo(Path.GetFullPath(node.DataFolder)).TotalSize ? node.Disk : null;
        var kept = 2 * (given?.ReserveBytes ?? StoreOptions.DefaultReserve(disk.TotalSize));
        if (disk.AvailableFreeSpace - bytes < kept)
            throw new IOException($"it would leave less than {kept >> 20} MiB free on the disk of {_folder.FullName}");
    }

    private BackupHeader? HeaderOf(FileInfo file)
    {
        try
        {
            if (file.LinkTarget is not null || file.Length < BackupHeader.Bytes) return null;
            var bytes = new byte[BackupHeader.Bytes];
            using (var stream = file.OpenRead()) stream.ReadExactly(bytes);
            var header = BackupHeader.Parse(bytes);
            return header.ClusterId == cluster && PathOf(header) == file.FullName ? header : null;
        }
        catch (Exception e) when (e is FormatException or IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    private FileInfo[] Unfinished() =>
        [.. _folder.GetFiles($"{_prefix}?{Unverified}"), .. _folder.GetFiles($"{_prefix}?{Unverified}.kv-part")];

    private bool IsOwn(FileInfo file) => file.FullName.StartsWith(Draft, StringComparison.Ordinal);

    private TimeSpan AgeOf(FileInfo file) => time.GetUtcNow().UtcDateTime - file.LastWriteTimeUtc;
}
