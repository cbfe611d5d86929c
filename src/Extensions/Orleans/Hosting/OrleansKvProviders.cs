using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.GrainDirectory;
using Orleans.Messaging;
using Orleans.Providers;
using Orleans.Runtime.Hosting;
using Orleans.Serialization;
using Orleans.Serialization.Serializers;
using Orleans.Storage;
using Orleans.Transactions.Abstractions;
using OrleansKv;
using OrleansKv.Providers;
using OrleansKv.Providers.Membership;
using OrleansKv.Providers.States;

namespace Orleans.Hosting;

/// <summary>Registers the providers that keep the data of an Orleans application in OrleansKv.</summary>
/// <remarks>
/// Without options, a provider connects like the client of AddOrleansKvHttp. Invalid options, a missing service id or
/// cluster id, and a store that does not answer fail the start of the host.
/// </remarks>
public static class OrleansKvProviders
{
    private const string Clustering = SiloServices.Clustering;
    private const string Default = ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME;

    /// <summary>Keeps the membership table of the cluster in the store.</summary>
    public static ISiloBuilder UseOrleansKvClustering(
        this ISiloBuilder silo, Action<OrleansKvClusteringOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(silo);
        var store = silo.Services.AddStore(Clustering, Options.DefaultName, configure);
        silo.Services.TryAddSingleton(s => Create<SiloMembershipTable>(s, store(s)));
        silo.Services.AddSingleton<IMembershipTable>(s => s.GetRequiredService<SiloMembershipTable>());
        silo.Services.TryAddEnumerable(
            ServiceDescriptor.Singleton<ILifecycleParticipant<ISiloLifecycle>, UnusedClusters>(
                s => Create<UnusedClusters>(s, store(s))));
        silo.Services.AddRole(store, new(
            "clustering provider", s => s.GetService<IMembershipTable>(),
            "Unless they name one primary silo, the silos each form a cluster of their own.")
        { IsShared = false });
        silo.Services.TryAddEnumerable(ServiceDescriptor.Singleton<ILifecycleParticipant<ISiloLifecycle>, TableLock>(
            s => new(store(s))));
        return silo;
    }

    /// <summary>Finds the gateways of the cluster in its membership table.</summary>
    public static IClientBuilder UseOrleansKvClustering(
        this IClientBuilder client, Action<OrleansKvClusteringOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(client);
        var store = client.Services.AddStore(Clustering, Options.DefaultName, configure);
        client.Services.AddSingleton<IGatewayListProvider>(
            s => Create<MembershipGateways>(s, Create<ApplicationMembershipTable>(s, store(s))));
        return client;
    }

    /// <summary>Adds the default grain storage provider.</summary>
    public static ISiloBuilder AddOrleansKvGrainStorageAsDefault(
        this ISiloBuilder silo, Action<OrleansKvStorageOptions>? configure = null) =>
        silo.AddOrleansKvGrainStorage(Default, configure);

    /// <summary>Adds a grain storage provider.</summary>
    /// <param name="name">
    /// The storage name that grains use in [PersistentState]. It is not part of the stored keys; set KeySpace to keep
    /// two storages apart.
    /// </param>
    public static ISiloBuilder AddOrleansKvGrainStorage(
        this ISiloBuilder silo, string name, Action<OrleansKvStorageOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(silo);
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        var store = silo.Services.AddStore($"grain storage '{name}'", name, configure);
        silo.Services.AddDefaultSerializer<OrleansKvStorageOptions>();
        silo.Services.AddOptions<OrleansKvStorageOptions>(name).Validate(
            o => o.TimeToLive is not { } time || (time >= TimeSpan.FromMilliseconds(1) && time <= Limits.TimeToLive),
            $"TimeToLive of the OrleansKv grain storage '{name}' must be from 1 ms to 100 years, or null for never.");
        silo.Services.AddGrainStorage(name, (s, _) => NewStorage(s)).AddStorageServices(store, NewStorage);
        silo.Services.AddRole(store, new(
            $"grain storage '{name}'", s => s.GetKeyedService<IGrainStorage>(name),
            "Its states are lost when silos stop."));
        silo.Services.AddKeyedSingleton<IStoredGrains>(
            name, (s, _) => Create<StoredGrains>(s, store(s), NewStorage(s)));
        if (name == Default) silo.Services.TryAddSingleton(s => s.GetRequiredKeyedService<IStoredGrains>(name));
        return silo;

        KeyValueGrainStorage NewStorage(IServiceProvider s)
        {
            var options = s.GetOptionsByName<OrleansKvStorageOptions>(name);
            return new(
                store(s), options.GrainStorageSerializer, s.GetRequiredService<IActivatorProvider>(),
                options.TimeToLive)
            {
                Former = FormerStorage.Named(options.FormerStorage, s),
                KeySpace = Checked(options.KeySpace, store(s)),
                Claims = s.ClaimsOfStorages(),
                Caller = s.GetRequiredService<IGrainContextAccessor>(),
            };
        }
    }

    /// <summary>Adds the default storage provider for transactional state.</summary>
    /// <inheritdoc cref="AddOrleansKvTransactionalStateStorage"/>
    public static ISiloBuilder AddOrleansKvTransactionalStateStorageAsDefault(
        this ISiloBuilder silo, Action<OrleansKvTransactionalStateOptions>? configure = null) =>
        silo.AddOrleansKvTransactionalStateStorage(Default, configure);

    /// <summary>Adds a storage provider for [TransactionalState].</summary>
    /// <remarks>The silo also needs UseTransactions.</remarks>
    public static ISiloBuilder AddOrleansKvTransactionalStateStorage(
        this ISiloBuilder silo, string name, Action<OrleansKvTransactionalStateOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(silo);
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        var store = silo.Services.AddStore($"transactional state storage '{name}'", name, configure);
        silo.Services.AddDefaultSerializer<OrleansKvTransactionalStateOptions>();
        silo.Services.AddStorageServices(store, NewStorage);
        silo.Services.AddRole(store, new(
            $"transactional state storage '{name}'", s => s.GetKeyedService<ITransactionalStateStorageFactory>(name),
            "Its states are lost when silos stop."));
        silo.Services.AddKeyedSingleton<ITransactionalStateStorageFactory>(
            name, (s, _) => new TransactionalStates(NewStorage(s)));
        if (name == Default)
            silo.Services.TryAddSingleton(s => s.GetRequiredKeyedService<ITransactionalStateStorageFactory>(name));
        return silo;

        KeyValueGrainStorage NewStorage(IServiceProvider s)
        {
            var options = s.GetOptionsByName<OrleansKvTransactionalStateOptions>(name);
            return new(store(s), options.GrainStorageSerializer, s.GetRequiredService<IActivatorProvider>(), null)
            {
                Former = FormerStorage.Named(options.FormerStorage, s),
                KeySpace = Checked(options.KeySpace, store(s)),
                Claims = s.ClaimsOfStorages(),
                Caller = s.GetRequiredService<IGrainContextAccessor>(),
            };
        }
    }

    /// <summary>Adds the reminder service, with its table in the store.</summary>
    public static ISiloBuilder UseOrleansKvReminderService(
        this ISiloBuilder silo, Action<OrleansKvReminderOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(silo);
        var store = silo.Services.AddStore("reminder service", Options.DefaultName, configure);
        silo.AddReminders().Services.AddSingleton<IReminderTable>(s => new KeyValueReminderTable(store(s)));
        silo.Services.AddRole(store, new(
            "reminder table", s => s.GetService<IReminderTable>(), "Reminders are lost when silos stop."));
        return silo;
    }

    /// <summary>Keeps the locations of all grains in the store, unless their class names another directory.</summary>
    public static ISiloBuilder UseOrleansKvGrainDirectoryAsDefault(
        this ISiloBuilder silo, Action<OrleansKvDirectoryOptions>? configure = null) =>
        silo.AddOrleansKvGrainDirectory(GrainDirectoryAttribute.DEFAULT_GRAIN_DIRECTORY, configure);

    /// <summary>Adds a grain directory.</summary>
    /// <param name="name">The directory name that grain classes use in [GrainDirectory].</param>
    public static ISiloBuilder AddOrleansKvGrainDirectory(
        this ISiloBuilder silo, string name, Action<OrleansKvDirectoryOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(silo);
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        var store = silo.Services.AddStore($"grain directory '{name}'", name, configure);
        return silo.AddGrainDirectory(name, (s, _) => Create<KeyValueGrainDirectory>(
            s, store(s), s.GetOptionsByName<OrleansKvDirectoryOptions>(name).SweepDelay));
    }

    /// <summary>
    /// Registers a provider's options and its connection to the store, and returns a function that resolves the
    /// connection. The container disposes it, and a starting silo checks that the store answers.
    /// </summary>
    /// <param name="provider">The provider's name in messages. Also its service key, so it must be unique.</param>
    internal static Func<IServiceProvider, ProviderStore> AddStore<TOptions>(
        this IServiceCollection services, string provider, string name, Action<TOptions>? configure)
        where TOptions : OrleansKvProviderOptions, new()
    {
        services.AddOptions<TOptions>(name).Configure(configure ?? (_ => { }));
        services.TryAddSingleton(s => Create<StopDeadline>(s, RealTime.Clock));
        services.TryAddSingleton<Deactivations>();
        services.Configure<ExceptionSerializationOptions>(
            o => o.SupportedNamespacePrefixes.Add(KeyValueException.Namespace));
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IActivationWorkingSetObserver, Deactivations>(
            s => s.GetRequiredService<Deactivations>()));
        services.AddParticipant<SiloStop>();
        services.TryAddKeyedSingleton(
            provider, (s, _) => new ProviderStore(provider, s.GetOptionsByName<TOptions>(name), s));
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(Get);
        return Get;

        ProviderStore Get(IServiceProvider s) => s.GetRequiredKeyedService<ProviderStore>(provider);
    }

    private static string? Checked(string? keySpace, ProviderStore store) =>
        string.IsNullOrEmpty(keySpace) || Applications.IsName(keySpace)
            ? keySpace
            : throw new OrleansConfigurationException(
                $"KeySpace of the {store.Name} is '{keySpace}': use 1 to 63 ASCII letters, digits, hyphens, "
                + "underscores and dots, and begin with a letter or a digit.");

    private static void AddDefaultSerializer<TOptions>(this IServiceCollection services)
        where TOptions : class, IStorageProviderSerializerOptions =>
        services.TryAddEnumerable(ServiceDescriptor.Transient<
            IPostConfigureOptions<TOptions>, DefaultStorageProviderSerializerOptionsConfigurator<TOptions>>());

    private static T Create<T>(IServiceProvider services, params object[] arguments) =>
        ActivatorUtilities.CreateInstance<T>(services, arguments);
}
