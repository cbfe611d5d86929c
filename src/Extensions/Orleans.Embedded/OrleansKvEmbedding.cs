using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using OrleansKv.Client;
using OrleansKv.Embedded;
using OrleansKv.Providers;
using OrleansKv.Providers.Notices;
using OrleansKv.Replication.Clocks;

namespace Orleans.Hosting;

/// <summary>Runs OrleansKv inside the silos of an application.</summary>
public static class OrleansKvEmbedding
{
    /// <summary>
    /// The service key of the <see cref="IKeyValueClient"/> of the embedded store, for locks and for the application's
    /// own keys. It can be used once the host has started.
    /// </summary>
    public const string ClientName = "OrleansKv.Embedded";

    /// <summary>
    /// Keeps membership, reminders, the default grain storage and the default grain directory on the disks of the
    /// application's own silos. The host starts once a majority of the nodes is up; a new cluster needs all of them.
    /// </summary>
    /// <remarks>
    /// Further OrleansKv providers that name no nodes, such as AddOrleansKvGrainStorage("archive"), use this store too.
    /// Invalid options and a data folder that cannot be used fail the start of the host.
    /// </remarks>
    /// <exception cref="InvalidOperationException">It was called before for this silo.</exception>
    public static ISiloBuilder UseOrleansKv(this ISiloBuilder silo, Action<OrleansKvEmbeddedOptions> configure) =>
        silo.UseOrleansKv(configure, useGrainDirectory: true);

    /// <inheritdoc cref="UseOrleansKv(ISiloBuilder, Action{OrleansKvEmbeddedOptions})"/>
    /// <param name="silo">The silo.</param>
    /// <param name="configure">Sets the options.</param>
    /// <param name="useGrainDirectory">
    /// False keeps Orleans' own directory, in memory: activations are faster, but a grain may be activated twice while
    /// silos come and go. All silos of a cluster need the same value.
    /// </param>
    public static ISiloBuilder UseOrleansKv(
        this ISiloBuilder silo, Action<OrleansKvEmbeddedOptions> configure, bool useGrainDirectory)
    {
        ArgumentNullException.ThrowIfNull(silo);
        ArgumentNullException.ThrowIfNull(configure);
        var services = silo.Services;
        if (services.Any(service => service.ServiceType == typeof(EmbeddedLifecycle)))
            throw new InvalidOperationException(
                $"UseOrleansKv was called twice, or beside the ProviderType {EmbeddedSection.Type}: a silo has one "
                + "replica.");
        services.Configure(configure).AddSingleton(ProviderRole.Subscriptions);
        services.TryAddSingleton(s => ActivatorUtilities.CreateInstance<EmbeddedNode>(s, RealTime.Clock));
        services.AddSingleton(s => ActivatorUtilities.CreateInstance<EmbeddedLifecycle>(s, RealTime.Clock));
        services.TryAddKeyedSingleton<IHostedService>(ClientName, (s, _) => s.GetRequiredService<EmbeddedLifecycle>());
        services.TryAddSingleton(s => ActivatorUtilities.CreateInstance<StopFile>(
            s, () => s.GetRequiredService<EmbeddedNode>() is { HasReplica: true } node ? node.DataFolder : null));
        TolerateWrongClocks(services);
        return silo.UseEmbeddedNode(useGrainDirectory);
    }

    /// <summary>
    /// Protects the silo from wrong clocks. Orleans schedules by the time of day, so after a step back it would detect
    /// no failure and activate no grain. And a silo whose clock is ahead would take every new silo for dead, because it
    /// seems to have started long ago.
    /// </summary>
    private static void TolerateWrongClocks(IServiceCollection services)
    {
        services.TryAddKeyedSingleton(TimeProviderNames.Membership, (s, _) => SteadyClock(s));
        services.TryAddKeyedSingleton(TimeProviderNames.ActivationManagement, (s, _) => SteadyClock(s));
        services.Configure<ClusterMembershipOptions>(o =>
        {
            o.EvictWhenMaxJoinAttemptTimeExceeded = false;
            o.SiloGenerationRetirementAge = null;
        });
    }

    /// <summary>A clock that the application has given Orleans, as in a test, is left as it is.</summary>
    private static TimeProvider SteadyClock(IServiceProvider services)
    {
        var clock = services.GetRequiredKeyedService<TimeProvider>(TimeProviderNames.SystemTimers);
        return clock == RealTime.Clock ? new MonotonicTime(clock) : clock;
    }

    /// <summary>
    /// Registers the Orleans providers that use the embedded node, unless that was done before. The caller registers
    /// the <see cref="EmbeddedNode"/> and, under <see cref="ClientName"/>, the service that starts and closes it. A
    /// test cluster overrides those two registrations.
    /// </summary>
    internal static ISiloBuilder UseEmbeddedNode(this ISiloBuilder silo, bool useGrainDirectory)
    {
        var services = silo.Services;
        if (services.Any(each => each.ServiceType == typeof(IKeyValueClient) && ClientName.Equals(each.ServiceKey)))
            return silo;
        services.AddSingleton(s => s.GetRequiredKeyedService<IHostedService>(ClientName));
        services.AddSingleton<IOrleansKvBackups, EmbeddedBackups>();
        services.AddKeyedSingleton(ClientName, (s, _) => s.GetRequiredService<EmbeddedNode>().ClientOf(
            ProviderKeys.Application(s.GetRequiredService<IOptions<ClusterOptions>>().Value.ServiceId),
            ProviderDeadline.WhileBusy(s)));
        services.AddSingleton(typeof(IPostConfigureOptions<>), typeof(EmbeddedByDefault<>));
        silo.UseOrleansKvClustering().AddOrleansKvGrainStorageAsDefault().UseOrleansKvReminderService();
        // If the directory is turned off, register it under a name that no grain uses, so that it still cleans up
        // entries from earlier runs.
        return useGrainDirectory
            ? silo.UseOrleansKvGrainDirectoryAsDefault()
            : silo.AddOrleansKvGrainDirectory(ClientName);
    }

    /// <summary>
    /// Points every provider that has no nodes configured at the embedded store, including those of other packages.
    /// </summary>
    private sealed class EmbeddedByDefault<TOptions> : IPostConfigureOptions<TOptions>
        where TOptions : OrleansKvProviderOptions
    {
        public void PostConfigure(string? name, TOptions options)
        {
            if (options.Nodes.Count > 0) return;
            options.GetClient ??= (s, application) => s.GetRequiredService<EmbeddedNode>().ClientOf(
                application, options is OrleansKvClusteringOptions ? null : ProviderDeadline.WhileBusy(s));
        }
    }
}
