using Microsoft.Extensions.DependencyInjection;
using OrleansKv.Providers;

namespace OrleansKv.Streaming;

/// <summary>
/// Keeps an Orleans client reachable. Orleans reconnects to a gateway only to send something, so after a rolling
/// restart no silo would know a client that only listens.
/// </summary>
internal sealed class ClientHeartbeat(string provider, IServiceProvider services)
    : ILifecycleParticipant<IClusterClientLifecycle>, IDisposable
{
    /// <summary>
    /// How many relay grains the heartbeat rotates through. All calls to one grain use the same gateway, which may
    /// hang.
    /// </summary>
    private const int Relays = 3;

    private static readonly TimeSpan Period = TimeSpan.FromSeconds(5);

    private readonly PeriodicTimer _timer = new(Period, RealTime.Clock);

    public void Participate(IClusterClientLifecycle lifecycle) => lifecycle.Subscribe(
        nameof(ClientHeartbeat), ServiceLifecycleStage.Active, start => Task.Run(() => BeatAsync().Ignore(), start),
        _ => Task.Run(Dispose, CancellationToken.None));

    public void Dispose() => _timer.Dispose();

    private async Task BeatAsync()
    {
        var grains = services.GetRequiredService<IGrainFactory>();
        for (var beat = 0L; await _timer.WaitForNextTickAsync().ConfigureAwait(false); beat++)
            CallAsync(1 + beat % Relays).Ignore();

        async Task CallAsync(long relay) =>
            await grains.GetGrain<IStreamRelay>(relay).CountAsync(provider).ConfigureAwait(false);
    }
}
