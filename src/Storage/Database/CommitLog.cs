using System.Security.Cryptography;
using OrleansKv.Consensus.Binary;

namespace OrleansKv.Storage;

/// <summary>Connects a database to its <see cref="WriteAheadLog"/>, which makes its commits durable.</summary>
/// <remarks>
/// A disk below feature level 6 must stay readable by the release that wrote it (rule R146), which knows only RocksDB's
/// own log. Such a disk neither votes nor serves, so each of its few commits is simply flushed.
/// </remarks>
internal sealed class CommitLog(string folder, RocksDatabase database, Guid disk, StoreOptions options)
    : ILoggedDatabase, IDisposable
{
    /// <summary>Null below feature level 6, and until <see cref="Begin"/>.</summary>
    private volatile WriteAheadLog? _log;

    /// <summary>Throws if the database is no longer at its path. Set once the store watches its files.</summary>
    public Action? ThrowIfMoved { get; set; }

    /// <inheritdoc cref="WriteAheadLog.Bytes"/>
    public long Bytes => _log?.Bytes ?? 0;

    public long FlushedCommit
    {
        get
        {
            try
            {
                return MetaRow.FlushedCommit(database);
            }
            catch (CodecException e)
            {
                throw StoreErrors.Damaged(folder, $"a meta row: {e.Message}", e);
            }
        }
    }

    /// <summary>Begins an empty log after a start, once all commits up to this state are flushed.</summary>
    public void Begin(CommittedState flushed) => _log = LogAfter(flushed);

    /// <summary>Makes a batch durable, and then visible to readers of the database.</summary>
    /// <param name="state">The state of the store after the batch.</param>
    public void Write(RocksBatch batch, CommittedState state)
    {
        if (_log is { } log)
        {
            log.Commit(state.Commits, batch.Content, () => database.Write(batch, isLogged: false));
            return;
        }
        ThrowIfMoved?.Invoke();

        // A disk at level 6 without a log counts as damaged, so the log is created before the commit that enters it.
        var next = LogAfter(state);
        try
        {
            database.Write(batch);
            if (next is not null || options.OldLog == OldLog.None) database.Flush();
        }
        finally
        {
            _log = next;
        }
    }

    /// <inheritdoc cref="WriteAheadLog.Check"/>
    public bool Check(bool mayFlush) => _log?.Check(mayFlush) ?? false;

    /// <inheritdoc cref="WriteAheadLog.Empty"/>
    public void Empty(bool flushes) => _log?.Empty(flushes);

    public void Flush() => database.Flush();

    public bool TryStartFlush() => database.Flush(waits: false);

    public void Dispose() => _log?.Dispose();

#pragma warning disable RS0030 // no client may be able to guess a salt
    private static UInt128 NewSalt() => BitConverter.ToUInt128(RandomNumberGenerator.GetBytes(16));
#pragma warning restore RS0030

    private WriteAheadLog? LogAfter(CommittedState state) => state.Level < DiskLevels.WriteAheadLog
        ? null
        : new(
            new LogFolder(folder, () => ThrowIfMoved?.Invoke()), this,
            new(disk, options.LogSegmentBytes, options.Time, NewSalt), state.Commits);
}
