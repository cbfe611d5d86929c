using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using OrleansKv.Grains;

namespace OrleansKv.Client;

/// <summary>
/// Warns if the program's version of Orleans lacks an internal detail that the client relies on. The check runs once
/// the client has connected, because each hook has been called by then if it works.
/// </summary>
/// <param name="lacksMarker">
/// Whether Orleans registered its client without the expected OrleansBuilderMarker service.
/// </param>
internal sealed partial class OrleansInternals(IServiceProvider services, bool lacksMarker)
    : ILifecycleParticipant<IClusterClientLifecycle>
{
    public static void AddTo(IServiceCollection services)
    {
        // If the program adds its Orleans client later, no marker is due yet.
        var hasClient = services.Any(service => service.ServiceType == typeof(IClusterClient));
        var lacksMarker = hasClient && !services.Any(SharedOrleansCheck.IsMarker);
        services.TryAddEnumerable(
            ServiceDescriptor.Singleton<ILifecycleParticipant<IClusterClientLifecycle>, OrleansInternals>(
                provider => new(provider, lacksMarker)));
    }

    public void Participate(IClusterClientLifecycle lifecycle) =>
        lifecycle.Subscribe(nameof(OrleansInternals), ServiceLifecycleStage.Active, connected =>
        {
            Check();
            return Task.CompletedTask;
        });

    private void Check()
    {
        // A program may have borrowed UseGateways for a cluster of its own.
        if (services.GetRequiredService<IOptions<ClusterOptions>>().Value.ClusterId != ClusterName.Default) return;
        var log = services.GetRequiredService<ILogger<OrleansInternals>>();
        if (services.GetRequiredService<GatewayWatch>().Closed is null)
            Missing(log, "connection factory",
                "a lost gateway is noticed late, and a change that Orleans repeats may wrongly count as not applied");
        if (!services.GetRequiredService<StoreManifest>().IsKnown)
            Missing(log, "request for the cluster manifest", "the client may not start behind a forwarded port");
        if (lacksMarker)
            Missing(log, "builder marker", "a call of AddOrleansKvGrainClient before UseOrleans is not reported");
    }

    [LoggerMessage(
        365, LogLevel.Warning,
        "OrleansKv does not find the {Detail} in this version of Orleans, so {Consequence}. Update the OrleansKv "
        + "packages, or use the version of Orleans that they depend on.")]
    private static partial void Missing(ILogger log, string detail, string consequence);
}
