using System.Globalization;
using OrleansKv.Backups;
using OrleansKv.Hosting.Options;
using OrleansKv.Storage;

namespace OrleansKv.Hosting.Backups;

/// <summary>
/// The automatic backups of one cluster in a folder. A file is one of them only if its header and its name agree; other
/// files are never touched. Nodes that share the folder take no lock, because a hung node would never release it.
/// </summary>
/// <param name="clearEpoch">Returns a number that increases with each clear of the store.</param>
internal sealed class BackupFolder(NodeOptions node, Guid cluster, Func<long> clearEpoch, TimeProvider time)
{
    private const string Unverified = ".unverified";

    /// <summary>
    /// How long another node's unfinished backup may stay unchanged before this node stops waiting for it.
    /// </summary>
    private static readonly TimeSpan Silence = TimeSpan.FromSeconds(10);

    /// <summary>
    /// An unfinished file that has not changed for this long is deleted. It is far longer than <see cref="Silence"/>,
    /// because the clock of a file server may be off.
    /// </summary>
    private static readonly TimeSpan Abandoned = TimeSpan.FromHours(1);

    private readonly DirectoryInfo _folder = new(node.Backup.Folder!);
    private readonly string _prefix = $"orleanskv-{$"{cluster:N}"[..8]}-";
    private readonly BackupMount _mount = new(node.Backup.Folder!, node.DataFolder);

    /// <summary>
    /// The cached integrity check of each backup file, with the size and modification time that the file had then.
    /// </summary>
    private readonly Dictionary<string, (long Bytes, DateTime Written, bool IsIntact)> _checked = [];

    /// <summary>Whether another node is writing a backup here.</summary>
    public bool IsBusy => Unfinished().Any(file => !IsOwn(file) && AgeOf(file).Duration() < Silence);

    private string Draft => Path.Combine(_folder.FullName, $"{_prefix}{node.Node}{Unverified}");

    private string Heartbeat => $"{Draft}.kv-part";

    private string OwnerFile => Path.Combine(_folder.FullName, $".orleanskv-{cluster:N}.owner");

    /// <summary>A copy of <see cref="OwnerFile"/>, which keeps the pinned backups known if that is deleted.</summary>
    private string PinsFile => Path.ChangeExtension(OwnerFile, "pins");

    /// <summary>The name of a backup, as a format of its start time.</summary>
    private string NameFormat => $"'{_prefix}'yyyyMMdd'T'HHmmss'Z.backup'";

    public string PathOf(BackupHeader backup) =>
        Path.Combine(_folder.FullName, backup.Started.UtcDateTime.ToString(NameFormat, CultureInfo.InvariantCulture));

    /// <summary>Claims the folder for the nodes of this cluster, and removes what a crash has left.</summary>
    /// <exception cref="IOException">The folder is missing, or a copy of the cluster uses it.</exception>
    public void Prepare()
    {
        _mount.Check();
        Claim();
        foreach (var file in Unfinished().Where(file => IsOwn(file) || AgeOf(file) > Abandoned)) file.Delete();
    }

    /// <summary>The newest intact backup; null if there is none.</summary>
    /// <param name="end">
    /// The time from which backups are ignored. Their dates come from a wrong clock, and they must not suppress new
    /// backups.
    /// </param>
    public async Task<BackupHeader?> NewestAsync(DateTimeOffset end, CancellationToken stop)
    {
        foreach (var backup in Before(end))
            if (await IsIntactAsync(backup, stop))
                return backup;
        return null;
    }

    /// <summary>
    /// Returns the paths of backups that are dated in the future. They are never pruned, because it may be the current
    /// clock that is wrong.
    /// </summary>
    public IEnumerable<string> DatedAfter(DateTimeOffset now) =>
        Before(DateTimeOffset.MaxValue).Where(backup => backup.Started > now).Select(PathOf);

    /// <summary>Whether a backup can be read, and has the right digest.</summary>
    public async Task<bool> IsIntactAsync(BackupHeader backup, CancellationToken stop) =>
        await CheckAsync(backup, stop) is true;

    /// <summary>
    /// Verifies a backup's digest. The whole file is read, but only the first time and after it has changed.
    /// </summary>
    /// <returns>Null after a read error, which may pass.</returns>
    private async Task<bool?> CheckAsync(BackupHeader backup, CancellationToken stop)
    {
        var file = new FileInfo(PathOf(backup));
        if (!file.Exists) return false;
        if (_checked.TryGetValue(file.Name, out var known)
            && (known.Bytes, known.Written) == (file.Length, file.LastWriteTimeUtc)) return known.IsIntact;
        try
        {
            using var reader = await BackupReader.OpenAsync(file.FullName, null, _folder.FullName, stop);
            return Note(file, isIntact: true);
        }
        catch (Exception e) when (e is BadBackupException or FileNotFoundException or EndOfStreamException)
        {
            return Note(file, isIntact: false);
        }
        catch (IOException)
        {
            return null;
        }
    }

    /// <summary>Writes a backup under a temporary name, verifies it by reading it back, and then renames it.</summary>
    /// <param name="since">If another node has added a backup from this time on, the new one is dropped.</param>
    /// <returns>The new backup's header; null if the backup was dropped.</returns>
    public async Task<BackupHeader?> AddAsync(
        Func<BackupWriter, Task> write, DateTimeOffset since, CancellationToken stop)
    {
        CheckRoom(0);
        try
        {
            var epochAtCut = 0L;
            var writer = new BackupWriter(Draft)
            {
                BeforeWrite = CheckRoom,
                AfterCut = () => epochAtCut = clearEpoch(),
            };
            using (writer) await write(writer);
            var backup = await VerifyAsync(stop);
            if ((await NewestAsync(time.GetUtcNow(), stop))?.Started >= since) return null;
            // A snapshot is the last backup before a clear even if the clear came while it was written.
            await NoteClearAsync(backup, backup.IsSnapshot ? epochAtCut : clearEpoch(), stop);
            DurableFile.Rename(Draft, PathOf(backup));
            Note(new(PathOf(backup)), isIntact: true);
            return backup;
        }
        finally
        {
            File.Delete(Draft);
            File.Delete(Heartbeat);
        }
    }

    /// <summary>
    /// Deletes the backups that need not be kept. A damaged one does not count toward the number to keep, and is
    /// deleted once enough intact ones are newer. An unreadable one does not count either, but stays.
    /// </summary>
    public async Task PruneAsync(BackupHeader newest, CancellationToken stop)
    {
        var all = Before(newest.Started.AddTicks(1));
        if (all.Length <= node.Backup.Keep) return;
        List<BackupHeader> intact = [], damaged = [];
        foreach (var backup in all)
            if (await CheckAsync(backup, stop) is { } isIntact)
                (isIntact ? intact : damaged).Add(backup);
        if (intact.ElementAtOrDefault(node.Backup.Keep - 1) is not { } oldest) return;
        var kept = BackupRetention.Kept(intact, node.Backup.Keep, Claim().Pinned());
        foreach (var old in intact.Concat(damaged).Except(kept).Where(old => old.Started < oldest.Started))
            File.Delete(PathOf(old));
    }

    /// <returns>The backups that began before the given time, newest first.</returns>
    private BackupHeader[] Before(DateTimeOffset end)
    {
        var files = _folder.GetFiles($"{_prefix}*.backup");
        foreach (var gone in _checked.Keys.Except(files.Select(file => file.Name)).ToArray()) _checked.Remove(gone);
        return
        [
            .. files.Select(HeaderOf).OfType<BackupHeader>().Where(backup => backup.Started < end)
                .OrderByDescending(backup => backup.Started),
        ];
    }

    private bool Note(FileInfo file, bool isIntact)
    {
        _checked[file.Name] = (file.Length, file.LastWriteTimeUtc, isIntact);
        return isIntact;
    }

    /// <summary>
    /// Records this cluster's nodes as the folder's owner, or throws if a copy of the cluster owns it. One node in
    /// common is enough, so ownership survives the gradual replacement of nodes.
    /// </summary>
    private BackupOwner Claim()
    {
        string[] nodes = [.. node.Nodes.Select(one => $"{one.Key}={one.Value.Peer}")];
        var owner = BackupOwner.Read(OwnerFile);

        // A folder of 1.0 has no copy yet, and the message below may have its only record deleted.
        if (owner is not null && !File.Exists(PinsFile)) owner.Write(PinsFile, $"{PinsFile}.{node.Node}");
        if (owner is not null && !owner.Nodes.Intersect(nodes).Any())
            throw new IOException(
                $"{_folder.FullName} has the backups of a copy of this cluster, with the nodes "
                + $"{string.Join(", ", owner.Nodes)}: give each its own folder. If this cluster has only changed its "
                + $"addresses, delete {OwnerFile}");
        return owner is not null && !nodes.Except(owner.Nodes).Any()
            ? owner
            : Save((owner ?? TakeOver()) with { Nodes = nodes });
    }

    /// <summary>Begins a record with the pins of the previous owner, which may have had more clears.</summary>
    private BackupOwner TakeOver() => BackupOwner.Read(PinsFile) is { } previous
        ? previous with { ClearEpoch = Math.Min(previous.ClearEpoch, clearEpoch()) }
        : new([], clearEpoch(), null);

    private BackupOwner Save(BackupOwner owner)
    {
        foreach (var file in new[] { PinsFile, OwnerFile }) owner.Write(file, $"{file}.{node.Node}");
        return owner;
    }

    /// <summary>
    /// If the store has been cleared, records the time of the last backup before the clear, so that it is kept. Key
    /// counts may not reveal a clear, because application keys survive it. The time comes from the file's name, because
    /// the file may be unreadable just now.
    /// </summary>
    private async Task NoteClearAsync(BackupHeader added, long epoch, CancellationToken stop)
    {
        var owner = Claim();
        if (epoch <= owner.ClearEpoch) return;
        if (_folder.GetFiles($"{_prefix}*.backup").Select(LatestStartOf).Where(start => start < added.Started).Max()
            is { } last)
        {
            var intact = await NewestAsync(added.Started, stop);
            var isEmpty = intact is { Totals.Keys: 0 } && LatestStartOf(new(PathOf(intact))) == last;
            if (!isEmpty) owner = owner.Pin(last);
        }
        Save(owner with { ClearEpoch = epoch });
    }

    /// <summary>The last instant of the second that a backup's name gives; null for any other name.</summary>
    private DateTimeOffset? LatestStartOf(FileInfo file) =>
        DateTimeOffset.TryParseExact(
            file.Name, NameFormat, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var second)
            ? second.AddTicks(TimeSpan.TicksPerSecond - 1)
            : null;

    private async Task<BackupHeader> VerifyAsync(CancellationToken stop)
    {
        using var reader = await BackupReader.OpenAsync(Draft, null, _folder.FullName, stop);
        var touched = time.GetTimestamp();
        foreach (var _ in reader.Entries())
        {
            stop.ThrowIfCancellationRequested();
            if (time.GetElapsedTime(touched) < Silence / 4) continue;
            // Show other nodes that this one is still working. Use a write, because on some network shares only the
            // owner of the mount may set a file's time.
            await File.WriteAllTextAsync(Heartbeat, "verifying", stop);
            touched = time.GetTimestamp();
        }
        return reader.Header;
    }

    /// <summary>
    /// Throws unless a write leaves twice the store's reserve free, so that the store keeps accepting values. A disk
    /// counts as the store's if it has the same size, since paths cannot tell. Any other disk keeps twice the default
    /// reserve.
    /// </summary>
    private void CheckRoom(int bytes)
    {
        var disk = DiskSpace.Of(_folder.FullName);
        var given = disk.TotalBytes == DiskSpace.Of(node.DataFolder).TotalBytes ? node.Disk : null;
        var kept = 2 * (given?.ReserveBytes ?? StoreOptions.DefaultReserve(disk.TotalBytes));
        if (disk.FreeBytes - bytes < kept)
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
