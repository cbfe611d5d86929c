using Microsoft.Extensions.Logging;

namespace OrleansKv.Providers.States;

/// <summary>Removes the chunks of dead writers, and of states that were replaced, deleted or have expired.</summary>
/// <remarks>
/// Chunks are removed only once the key of their state proves that it will never name them, so no clock can cost a
/// state. Time only decides when a silent writer is fenced; if it is alive after all, it begins its write again.
/// </remarks>
internal sealed class ChunkSweep(ProviderStore store, ILogger<ChunkSweep> logger)
    : ILifecycleParticipant<ISiloLifecycle>
{
    /// <summary>What each generation adds to the pause, so that a silo reads at most 20 states a second.</summary>
    private static readonly TimeSpan PauseForEach = TimeSpan.FromMilliseconds(50);

    /// <summary>
    /// The shortest pause of a sweep: longer than a live writer's renewal interval plus the deadline of a chunk.
    /// </summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(20);

    /// <summary>The revisions of the records whose writes were undecided in the last pass.</summary>
    private Dictionary<Guid, long> _undecided = [];

    public void Participate(ISiloLifecycle lifecycle) =>
        lifecycle.Subscribe(nameof(ChunkSweep), ServiceLifecycleStage.Active, _ =>
        {
            store.Stop.RunUntilStop(KeepSweepingAsync);
            return Task.CompletedTask;
        });

    /// <summary>One pass over all generations.</summary>
    /// <returns>How many there were.</returns>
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

    /// <summary>A state that expires is left alone: a fence would change its expiry, and the expiry is one.</summary>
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
