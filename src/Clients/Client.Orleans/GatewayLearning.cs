using Microsoft.Extensions.DependencyInjection;
using Orleans.Messaging;
using OrleansKv.Client.Retrying;

namespace OrleansKv.Client;

/// <summary>Gives the gateway list a way to fetch the cluster status while the Orleans client runs.</summary>
internal sealed class GatewayLearning(IServiceProvider services) : ILifecycleParticipant<IClusterClientLifecycle>
{
#pragma warning disable RS0030 // real connections, as those of Orleans
    private static readonly TimeProvider Time = TimeProvider.System;
#pragma warning restore RS0030

    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(1);

    public void Participate(IClusterClientLifecycle lifecycle)
    {
        if (services.GetService<IGatewayListProvider>() is not GatewayAddresses gateways) return;
        lifecycle.Subscribe(
            nameof(GatewayLearning), ServiceLifecycleStage.Active,
            started =>
            {
                var store = new GrainAttempts(
                    services.GetRequiredService<IGrainFactory>(), services.GetRequiredService<GatewayWatch>(), Time);
                gateways.Update = () => LearnAsync(gateways, store);
                _ = gateways.Update();
                return Task.CompletedTask;
            },
            stopped =>
            {
                gateways.Update = null;
                return Task.CompletedTask;
            });
    }

    private static async Task LearnAsync(GatewayAddresses gateways, GrainAttempts store)
    {
        var asked = await store.StatusAsync(MaxWait, CancellationToken.None).ConfigureAwait(false);
        if (asked is Attempt<ClusterStatus>.Answered(var status, _))
            await gateways.LearnAsync(status).ConfigureAwait(false);
    }
}
