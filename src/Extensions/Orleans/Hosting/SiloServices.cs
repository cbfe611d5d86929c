using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using OrleansKv.Providers.Membership;
using OrleansKv.Providers.Notices;
using OrleansKv.Providers.States;

namespace OrleansKv.Providers;

/// <summary>Registers what all providers of a silo share.</summary>
internal static class SiloServices
{
    /// <summary>The service key of the store that has the membership table.</summary>
    public const string Clustering = "clustering";

    /// <summary>
    /// Registers a startup check that no other provider has replaced this one. Also adds the shared services that renew
    /// the silo's liveness key and publish its warnings.
    /// </summary>
    public static void AddRole(
        this IServiceCollection services, Func<IServiceProvider, ProviderStore> store, ProviderRole role)
    {
        services.AddSingleton(role);
        services.TryAddSingleton(s => new NoticeBoard(
            s.GetKeyedService<ProviderStore>(Clustering) ?? store(s), s.GetRequiredService<ILocalSiloDetails>()));
        services.TryAddSingleton(
            s => ActivatorUtilities.CreateInstance<SiloLeases>(s, s.GetRequiredService<NoticeBoard>().Store));
        services.AddParticipant<SiloLeases>().AddParticipant<SiloWarnings>().AddParticipant<SetupChecks>()
            .AddParticipant<OtherClusters>();
    }

    /// <summary>
    /// Adds the supporting services of a state storage: chunk cleanup, migration and reports of lost states.
    /// </summary>
    /// <param name="create">Creates the storage. Called at startup to validate its options.</param>
    public static void AddStorageServices(
        this IServiceCollection services, Func<IServiceProvider, ProviderStore> store,
        Func<IServiceProvider, KeyValueGrainStorage> create)
    {
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(s =>
        {
            // Validate the options now. Orleans would create the storage only when the first grain needs it.
            create(s);
            // Each provider has its own sweep, because providers may use different stores.
            return ActivatorUtilities.CreateInstance<ChunkSweep>(s, store(s));
        });
        services.AddSingleton(new Storage(store));
        if (services.Any(service => service.ServiceType == typeof(FormerStarts))) return;
        services.AddSingleton<FormerStarts>().AddSingleton<StateClaims>();
        services.AddSingleton<IConfigurationValidator, OrleansStates>();
        services.AddParticipant<LossReports>().AddParticipant<EarlierLosses>();
        services.AddSingleton<IHostedService>(s => s.GetRequiredService<LossReports>());
        services.AddSingleton<SiloLifecycleSubject, ProviderLifecycle>();
    }

    /// <summary>Returns the service that detects when two grain storages use the same key.</summary>
    /// <returns>Null if the silo has only one storage, so that no two can clash.</returns>
    public static StateClaims? ClaimsOfStorages(this IServiceProvider services) =>
        services.GetServices<Storage>().DistinctBy(storage => storage.Store(services)).Skip(1).Any()
            ? services.GetRequiredService<StateClaims>()
            : null;

    /// <summary>Adds a singleton that takes part in the lifecycle of the silo, once.</summary>
    public static IServiceCollection AddParticipant<T>(this IServiceCollection services)
        where T : class, ILifecycleParticipant<ISiloLifecycle>
    {
        services.TryAddSingleton<T>();
        services.TryAddEnumerable(
            ServiceDescriptor.Singleton<ILifecycleParticipant<ISiloLifecycle>, T>(s => s.GetRequiredService<T>()));
        return services;
    }

    private sealed record Storage(Func<IServiceProvider, ProviderStore> Store);
}
