namespace OrleansKv.Storage;

/// <summary>
/// Corrects the <see cref="KeyCensus"/> of a store that already had rows when it began to keep one, at feature level 5.
/// One scan of a snapshot finds what the stored sums are missing, which stays the same for the rest of that clear
/// epoch.
/// </summary>
internal sealed class CensusCompletion
{
    private volatile Lack? _lack;
    private int _isRunning;

    /// <summary>
    /// The storage error that ended the scan, if any. It must stop the node, as it would in any other read.
    /// </summary>
    public StoreException? Failure { get; private set; }

    public RunningCensus Complete(RunningCensus stored, long epoch) =>
        !stored.IsWhole && _lack is { } lack && lack.Epoch == epoch ? new(stored.Sums + lack.Sums, true) : stored;

    /// <summary>
    /// Returns the counts and hash sums over all rows, or null if they are not known yet. If the stored ones are
    /// incomplete, starts the background scan.
    /// </summary>
    public KeyCensus? TryGet(RunningCensus? stored, long epoch, RocksStore store)
    {
        if (stored is null) return null;
        if (Complete(stored.Value, epoch) is { IsWhole: true } whole) return whole.Sums;
        if (Interlocked.Exchange(ref _isRunning, 1) == 0)
            _ = Task.Factory.StartNew(
                () => Run(store), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        return null;
    }

    private void Run(RocksStore store)
    {
        try
        {
            using var snapshot = (RocksSnapshot)store.Snapshot();
            if (snapshot.Stored is { IsWhole: false } stored
                && KeyCensus.Of(snapshot, () => snapshot.IsSpaceNeeded) is { } whole)
                _lack = new(snapshot.State.Epoch, whole - stored.Sums);
        }
        catch (StoreException e)
        {
            Failure = e;
        }
        catch (ObjectDisposedException)
        {
            // The store was closed.
        }
        finally
        {
            Volatile.Write(ref _isRunning, 0);
        }
    }

    private sealed record Lack(long Epoch, KeyCensus Sums);
}
