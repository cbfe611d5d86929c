using OrleansKv.Storage;

namespace OrleansKv.Replication.Replicas;

/// <summary>
/// Loads rows into memory, so that threads shared with other keys never wait for the disk (rule R158). A fetch only
/// warms the caches: the caller reads the row again afterward, and so sees every commit in between.
/// </summary>
/// <param name="fail">See <see cref="Replica.Fail"/>.</param>
/// <param name="offload">See <see cref="INodeEnvironment.Offload"/>.</param>
internal sealed class RowFetcher(
    IAcceptorStore store, Action<Exception> fail, TimeProvider time, Action<Action> offload)
{
    /// <summary>The most parallel fetches. With 4 ms reads on a network disk, that is 8,000 per second.</summary>
    private const int Parallel = 32;

    /// <summary>The time limit of a fetch. By then, the operation that needed the row has usually given up.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    public DiskReads Reads { get; } = new(Parallel, Timeout, time, offload);

    /// <summary>How long the latest fetches took, without their time in the queue.</summary>
    public RecentDurations Durations { get; } = new(capacity: 15);

    /// <summary>Whether reading the key's row would wait for the disk.</summary>
    public bool IsCold(Key key)
    {
        try
        {
            return !store.IsInMemory(key);
        }
        catch (ObjectDisposedException)
        {
            return false; // the read fails without waiting
        }
    }

    /// <summary>Loads a key's row into memory on another thread.</summary>
    /// <param name="done">Called exactly once, on any thread; with false if the disk did not deliver in time.</param>
    public void Fetch(Key key, Action<bool> done) => Reads.Run(answer => answer(TryFetch(key)), false, done);

    private bool TryFetch(Key key)
    {
        try
        {
            // Another fetch may have read its block meanwhile. Timing this one would make the disk look fast.
            if (store.IsInMemory(key)) return true;
            var began = time.GetTimestamp();
            store.Fetch(key);
            Durations.Add(time.GetElapsedTime(began));
            return true;
        }
        catch (Exception e)
        {
            fail(e);
            return false;
        }
    }
}
