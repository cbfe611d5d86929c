using System.Text;
using OrleansKv.Consensus.Binary;

namespace OrleansKv.Storage;

/// <summary>
/// Saves <see cref="LiveKeys"/> in a file, so that the next start need not read every record to rebuild it. After a
/// crash the file is slightly stale: the totals then come from the last commit, and only the rows stored since the save
/// are read. The file is only a cache, and is ignored if it is missing or damaged.
/// </summary>
/// <remarks>
/// The alternative, an index of deleted keys, would cost one more row for each lock, promise and deletion.
/// </remarks>
internal sealed class KeySummary(string folder, Guid disk)
{
    public const string FileName = "store.keys";

    /// <summary>
    /// The minimum row count for saving the file at shutdown. Fewer rows can be recounted within a second at startup.
    /// </summary>
    internal const int MinRows = 10_000;

    /// <summary>The minimum number of committed bytes between two saves.</summary>
    internal const long Interval = 16 << 20;

    /// <summary>
    /// Commits must write this many times the file's size before it is saved again, to bound the overhead.
    /// </summary>
    private const int SaveRatio = 8;

    /// <summary>
    /// The limit on bytes read at startup to update a stale summary file. Beyond that, rows are counted in the
    /// background.
    /// </summary>
    private const long MaxUnsaved = 8 * Interval;
    private const long SmallestRow = 256;

    private readonly string _path = Path.Combine(folder, FileName);
    private Task _saving = Task.CompletedTask;
    private long _unsaved;
    private long _fileBytes;

    /// <summary>Counts a commit's bytes, and starts a background save if one is due. Called by the writer.</summary>
    public void Committed(PreparedCommit commit, long bytes, LiveKeys keys)
    {
        // Count erased rows too, or a crash would leave them in the Bloom filter permanently.
        _unsaved += commit.Survivors is null ? Math.Max(bytes, commit.After.Count * SmallestRow) : MaxUnsaved;
        if (_unsaved < Math.Max(Interval, SaveRatio * _fileBytes) || !_saving.IsCompleted) return;
        if (commit.State.Totals is null || Encode(commit.State, keys) is not { } file) return;
        _unsaved = 0;
        _fileBytes = file.Length;
        _saving = Task.Factory.StartNew(
            () => Write(file), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
    }

    /// <summary>Waits for a background save of the summary file to finish.</summary>
#pragma warning disable RS0030 // the folder must not be unlocked before, and closing a store blocks anyway
    public void WaitForSave() => _saving.Wait();
#pragma warning restore RS0030

    /// <summary>
    /// Writes the summary of the keys to its file synchronously, at shutdown or after a backup has been loaded.
    /// </summary>
    /// <param name="state">The state that the file is valid for. Any later commit makes the file outdated.</param>
    public void SaveLast(CommittedState state, LiveKeys keys)
    {
        if (state is { Count: >= MinRows, Level: >= DiskLevels.Summaries } && Encode(state, keys) is { } file)
            Write(file);
    }

    /// <summary>Loads the file at startup, and updates it with the rows that were stored after it was saved.</summary>
    /// <param name="started">The store's state, including the commit that recorded this start.</param>
    /// <returns>The statistics, which are incomplete if all rows have to be counted again.</returns>
    public LiveKeys Load(RocksDatabase database, CommittedState started)
    {
        var (commits, change, keys) = Read(started) ?? (-1, 0, new(isComplete: true));

        // The file may be used as it is only if this start's own commit is the only one since. Otherwise its filter
        // could lack a tombstone, and that key would be listed as having a value.
        var isUpToDate = commits == started.Commits - 1 && change == started.LastChange;
        if (isUpToDate && !keys.IsStale(started.Count)) return keys;
        try
        {
            var rows = Math.Min(started.Count, started.LastChange - change);
            if (started.Totals is { } totals && rows * SmallestRow < MaxUnsaved)
            {
                keys.CatchUp(totals, RowsSince(database, change).TakeWhile(_ => _unsaved < MaxUnsaved));
                if (_unsaved < MaxUnsaved && !keys.IsStale(started.Count)) return keys;
            }
        }
        catch (StoreException)
        {
            // The background count will hit the same error, and record any damage.
        }
        _unsaved = started.Count == 0 ? 0 : MaxUnsaved; // due as soon as the rows are counted
        return new(isComplete: started.Count == 0);
    }

    private IEnumerable<StoredRow> RowsSince(RocksDatabase database, long change)
    {
        using var changes = database.Changes.RowsOnce();
        for (changes.Seek(ChangeRow.Key(change + 1)); changes.IsValid; changes.Next())
        {
            var key = ChangeRow.Read(changes.Key, changes.Value, folder).Key;
            if (database.Registers.Find(Encoding.UTF8.GetBytes(key.Text)) is not { } row) continue;
            _unsaved += row.BytesOnDisk;
            yield return row;
        }
        database.Check(changes);
    }

    private (long Commits, long Change, LiveKeys Keys)? Read(CommittedState started)
    {
        try
        {
            if (!File.Exists(_path)) return null;
            var from = RecordEnvelope.Open(File.ReadAllBytes(_path));
            var owner = from.Guid();
            var commits = from.Number();
            var change = from.Number();
            if (owner == disk && commits < started.Commits) return (commits, change, LiveKeys.Read(ref from));
            File.Delete(_path); // one that is ahead would later pass for an earlier state
            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CodecException)
        {
            return null;
        }
    }

    private byte[]? Encode(CommittedState state, LiveKeys keys)
    {
        var to = new ByteWriter();
        RecordEnvelope.Begin(to);
        to.Guid(disk);
        to.Number(state.Commits);
        to.Number(state.LastChange);
        return keys.TryWrite(to) ? RecordEnvelope.End(to).ToArray() : null;
    }

    private void Write(byte[] file)
    {
        try
        {
            DurableFile.WritePrivate(_path, file);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The file is only a cache: without it, the next start reads more records.
        }
    }
}
