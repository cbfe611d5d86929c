using Microsoft.Extensions.DependencyInjection;
using Orleans.Messaging;
using OrleansKv.Client.Retrying;

namespace OrleansKv.Client;

/// <summary>Gives the status of the store to the list of gateways, while the Orleans client runs.</summary>
internal sealed class GatewayLearning(IServiceProvider services) : ILifecycleParticipant<IClusterClientLifecycle>,
    IDisposable
{
#pragma warning disable RS0030 // real connections, as those of Orleans
    private static readonly TimeProvider Time = TimeProvider.System;
#pragma warning restore RS0030

    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(1);

    private readonly PeriodicTimer _timer = new(NodeDirectory.Period, Time);

    public void Participate(IClusterClientLifecycle lifecycle) => lifecycle.Subscribe(
        nameof(GatewayLearning), ServiceLifecycleStage.Active,
        started =>
        {
            if (services.GetService<IGatewayListProvider>() is GatewayAddresses gateways)
                _ = RunAsync(gateways, new(
                    services.GetRequiredService<IGrainFactory>(), services.GetRequiredService<GatewayWatch>(), Time));
            return Task.CompletedTask;
        },
        stopped =>
        {
            Dispose();
            return Task.CompletedTask;
        });

    public void Dispose() => _timer.Dispose();

    private async Task RunAsync(GatewayAddresses gateways, GrainAttempts store)
    {
        gateways.Update = LearnAsync;
        do await LearnAsync().ConfigureAwait(false);
        while (await _timer.WaitForNextTickAsync().ConfigureAwait(false));
        gateways.Update = null;

        async Task LearnAsync()
        {
            var asked = await store.StatusAsync(MaxWait, CancellationToken.None).ConfigureAwait(false);
            if (asked is Attempt<ClusterStatus>.Answered(var status, _))
                await gateways.LearnAsync(status).ConfigureAwait(false);
        }
    }
}
