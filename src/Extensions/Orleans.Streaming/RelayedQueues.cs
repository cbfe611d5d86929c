using Microsoft.Extensions.DependencyInjection;
using Orleans.Concurrency;
using OrleansKv.Providers;

namespace OrleansKv.Streaming;

/// <summary>
/// Appends to the queues through a silo, for an Orleans client that has no direct access to the store.
/// </summary>
internal sealed class RelayedQueues(string name, IGrainFactory grains) : IQueues
{
    /// <summary>
    /// The most attempts of a call: enough for the client to find another gateway when its own has failed.
    /// </summary>
    private const int Attempts = 5;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    public Task<int> CountAsync(CancellationToken cancellation) =>
        CallAsync(relay => relay.CountAsync(name), cancellation);

    public async Task AppendAsync(int queue, byte[] entry, string id)
    {
        var failure = await CallAsync(relay => relay.AppendAsync(name, queue, entry, id), CancellationToken.None)
            .ConfigureAwait(false);
        if (failure is not null) throw new OrleansException(failure);
    }

    private async Task<T> CallAsync<T>(Func<IStreamRelay, Task<T>> call, CancellationToken cancellation)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                // Use another grain for each attempt, because all calls to one grain go through the same gateway.
                return await call(grains.GetGrain<IStreamRelay>(attempt)).ConfigureAwait(false);
            }
            catch (Exception e) when (attempt < Attempts && e is OrleansException or TimeoutException)
            {
                await Task.Delay(Pause * attempt, RealTime.Clock, cancellation).ConfigureAwait(false);
            }
        }
    }
}

[Alias("OrleansKv.StreamRelay")]
internal interface IStreamRelay : IGrainWithIntegerKey
{
    [Alias("Count")]
    Task<int> CountAsync(string provider);

    /// <returns>Why the store has failed, after the silo's own retries; null if the entry is stored.</returns>
    [Alias("Append")]
    Task<string?> AppendAsync(string provider, int queue, [Immutable] byte[] entry, string id);
}

[StatelessWorker(1), Reentrant, GrainType("orleanskv.streamrelay")]
internal sealed class StreamRelay(IServiceProvider services) : Grain, IStreamRelay, IStatelessGrain
{
    public Task<int> CountAsync(string provider) => QueuesOf(provider).CountAsync(CancellationToken.None);

    public async Task<string?> AppendAsync(string provider, int queue, byte[] entry, string id)
    {
        try
        {
            await QueuesOf(provider).AppendAsync(queue, entry, id);
            return null;
        }
        catch (OrleansException e)
        {
            return e.Message;
        }
    }

    private StoredQueues QueuesOf(string provider) => services.GetKeyedService<StoredQueues>(provider)
        ?? throw new InvalidOperationException(
            $"The silos have no OrleansKv stream provider '{provider}': call AddOrleansKvStreams there too.");
}
