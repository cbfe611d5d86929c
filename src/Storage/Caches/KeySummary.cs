using System.Text;
using OrleansKv.Consensus.Binary;

namespace OrleansKv.Storage;

/// <summary>
/// The file that carries <see cref="LiveKeys"/> to the next start, which would otherwise read every record to find out
/// the same. After a crash it is a little out of date: then the totals come from the last commit, and only the rows
/// that were stored since the file are read. It is only a cache, and ignored if it is missing or damaged.
/// </summary>
/// <remarks>An index of deleted keys would need one more row for each lock, promise and deletion.</remarks>
internal sealed class KeySummary(string folder, Guid disk)
{
    public const string FileName = "store.keys";

    /// <summary>Fewer rows are read within a second of the start.</summary>
    internal const int MinRows = 10_000;

    /// <summary>Bytes of rows between two saves.</summary>
    internal const long Interval = 16 << 20;

    /// <summary>A large file is saved less often, so that it is at most this part of what is written.</summary>
    private const int LargestShare = 8;

    /// <summary>A start that would have to read more leaves the counting to the background.</summary>
    private const long MaxUnsaved = 8 * Interval;
    private const long SmallestRow = 256;

    private readonly string _path = Path.Combine(folder, FileName);
    private Task _saving = Task.CompletedTask;
    private long _unsaved;
    private long _fileBytes;

    /// <summary>Called by the writer after each commit, which does not wait for the file.</summary>
    public void Committed(PreparedCommit commit, long bytes, LiveKeys keys)
    {
        // Erased rows count too, or a crash would leave them in the filter for good.
        _unsaved += commit.Survivors is null ? Math.Max(bytes, commit.After.Count * SmallestRow) : MaxUnsaved;
        if (_unsaved < Math.Max(Interval, LargestShare * _fileBytes) || !_saving.IsCompleted) return;
        if (commit.State.Totals is null || Encode(commit.State, keys) is not { } file) return;
        (_unsaved, _fileBytes) = (0, file.Length);
        _saving = Task.Factory.StartNew(
            () => Write(file), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
    }

    /// <summary>Waits until no file is being written.</summary>
#pragma warning disable RS0030 // the folder must not be unlocked before, and closing a store blocks anyway
    public void Settle() => _saving.Wait();
#pragma warning restore RS0030

    /// <summary>At a stop, and after a load.</summary>
    /// <param name="state">Read before <paramref name="keys"/> is: a commit in between makes the file outdated.</param>
    public void SaveLast(CommittedState state, LiveKeys keys)
    {
        if (state is { Count: >= MinRows, Level: >= DiskLevels.Summaries } && Encode(state, keys) is { } file)
            Write(file);
    }

    /// <param name="started">With the commit of this start.</param>
    /// <returns>What is known of the rows; possibly that all of them have to be counted.</returns>
    public LiveKeys Load(RocksDatabase database, CommittedState started)
    {
        var (commits, change, keys) = Read(started) ?? (-1, 0, new(isComplete: true));
        if ((commits, change) == (started.Commits - 1, started.LastChange) && !keys.IsStale(started.Count)) return keys;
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
            // The count meets it again, and then it is recorded.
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
            var (owner, commits, change) = (from.Guid(), from.Number(), from.Number());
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
            // The next start reads more records.
        }
    }
}
