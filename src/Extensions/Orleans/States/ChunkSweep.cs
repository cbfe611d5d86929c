using Microsoft.Extensions.Logging;

namespace OrleansKv.Providers.States;

/// <summary>
/// Garbage-collects the chunks of large states: those of crashed writers, and of states that were replaced, deleted or
/// have expired.
/// </summary>
/// <remarks>
/// Chunks are removed only once the state's key proves that it will never refer to them, so a wrong clock cannot lose a
/// state. Time only decides when a silent writer is fenced; if it is alive, it restarts its write.
/// </remarks>
internal sealed class ChunkSweep(ProviderStore store, ILogger<ChunkSweep> logger)
    : ILifecycleParticipant<ISiloLifecycle>
{
    /// <summary>
    /// The extra pause between sweeps for each set of chunks found, so that a silo averages at most 20 state reads a
    /// second.
    /// </summary>
    private static readonly TimeSpan PauseForEach = TimeSpan.FromMilliseconds(50);

    /// <summary>
    /// The shortest pause between sweeps. It exceeds a live writer's renewal interval plus the usual deadline for
    /// writing a chunk. A writer that waits longer for a busy store may be fenced.
    /// </summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(20);

    /// <summary>
    /// The chunked writes that were unfinished in the previous pass, with the revisions of their records. An unchanged
    /// revision means that the writer has gone silent.
    /// </summary>
    private Dictionary<Guid, long> _undecided = [];

    public void Participate(ISiloLifecycle lifecycle) =>
        lifecycle.Subscribe(nameof(ChunkSweep), ServiceLifecycleStage.Active, _ =>
        {
            store.Stop.RunUntilStop(KeepSweepingAsync);
            return Task.CompletedTask;
        });

    /// <summary>
    /// Checks every generation (the chunks of one write), and deletes those that are no longer needed.
    /// </summary>
    /// <returns>The number of generations found.</returns>
    public async Task<int> SweepAsync(CancellationToken cancellation)
    {
        var (undecided, count) = (new Dictionary<Guid, long>(), 0);
        await foreach (var record in store.ListAsync(Applications.Generations, cancellation))
        {
            if (Generation.Of(record) is not { } generation) continue;
            count++;
            var current = await store.GetAsync(generation.State, cancellation);
            if (current?.Revision == generation.Base && _undecided.GetValueOrDefault(generation.Id) == record.Revision)
            {
                await FenceAsync(generation.State, current, cancellation);
                current = await store.GetAsync(generation.State, cancellation);
            }
            if (current?.Revision == generation.Base) undecided[generation.Id] = record.Revision;
            else if (!generation.MayBeNamedBy(current))
                await Generation.DeleteAsync(store, generation.Id, generation.Chunks, cancellation);
        }
        _undecided = undecided;
        return count;
    }

    /// <summary>
    /// Changes the state's key so that a stalled write can no longer commit. A state with a time to live is left alone:
    /// a fence would remove its expiry, and expiring stops the write anyway.
    /// </summary>
    private Task FenceAsync(string key, ReadResult.Found current, CancellationToken cancellation) =>
        StateHead.IsPlaceholder(current.Value) ? store.DeleteAsync(key, current.Revision, cancellation)
        : current.ExpiresAt is null ? StoredStates.FenceAsync(store, key, current.Revision, cancellation)
        : Task.CompletedTask;

    private async Task KeepSweepingAsync(CancellationToken stop)
    {
        while (true)
        {
            var generations = 0;
            try
            {
                generations = await SweepAsync(stop);
            }
            catch (OrleansException e)
            {
                logger.ChunksNotSwept(e.Message);
            }
            await Task.Delay(Pause + (generations * PauseForEach), RealTime.Clock, stop);
        }
    }
}
