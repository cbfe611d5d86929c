using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Providers;
using Orleans.Runtime.Providers;
using Orleans.Serialization;
using Orleans.Storage;
using Orleans.Streams;
using OrleansKv;
using OrleansKv.Providers;
using OrleansKv.Providers.Notices;
using OrleansKv.Streaming;

namespace Orleans.Hosting;

/// <summary>Registers a stream provider that keeps its events in OrleansKv.</summary>
/// <remarks>
/// An event is on the disks of a majority when OnNextAsync returns. It is delivered at least once, in order for each
/// stream and producer.
/// </remarks>
public static class OrleansKvStreams
{
    private const string PubSubStore = ProviderConstants.DEFAULT_PUBSUB_PROVIDER_NAME;

    /// <summary>The pulling agent's poll period. It can be short, because a read itself waits for events.</summary>
    private static readonly TimeSpan PollPeriod = TimeSpan.FromMilliseconds(5);

    /// <summary>Adds the provider, and the grain storage "PubSubStore" unless the silo has one.</summary>
    /// <param name="name">The name that grains pass to GetStreamProvider. It is part of the stored keys.</param>
    /// <param name="configureStream">
    /// Configures Orleans' own stream options, such as those of the pulling agents.
    /// </param>
    public static ISiloBuilder AddOrleansKvStreams(
        this ISiloBuilder silo, string name, Action<OrleansKvStreamOptions>? configure = null,
        Action<ISiloPersistentStreamConfigurator>? configureStream = null)
    {
        ArgumentNullException.ThrowIfNull(silo);
        var store = AddOptions(silo.Services, name, configure);
        silo.Services.PostConfigure<StreamPullingAgentOptions>(name, agent =>
        {
            if (agent.GetQueueMsgsTimerPeriod == StreamPullingAgentOptions.DEFAULT_GET_QUEUE_MESSAGES_TIMER_PERIOD)
                agent.GetQueueMsgsTimerPeriod = PollPeriod;
        });
        if (!silo.Services.Any(s => s.ServiceType == typeof(IGrainStorage) && PubSubStore.Equals(s.ServiceKey)))
            AddPubSubStore(silo, name);
        silo.Services.TryAddKeyedSingleton(name, (s, _) => new StoredQueues(name, store(s), OptionsOf(s, name)));
        silo.Services.TryAddKeyedSingleton<IStreamDeadLetters>(name, (s, _) => new StreamDeadLetters(name, s));
        AddSharedServices(silo.Services);
        silo.AddPersistentStreams(
            name, (s, _) => new StreamAdapter(name, Queues(s), s), stream => configureStream?.Invoke(stream));
        silo.Services.AddKeyedSingleton<IMessageDeliveryBackoffProvider, NoAgentRetries>(name);
        silo.Services.AddSingleton(ProviderRole.Subscriptions).AddRole(store, new(
            $"stream provider '{name}'", s => s.GetKeyedService<IQueueAdapterFactory>(name),
            "Its events are lost when silos stop."));
        return silo;

        GatheredQueues Queues(IServiceProvider s) =>
            new(name, s.GetRequiredKeyedService<StoredQueues>(name), s.GetRequiredService<IGrainFactory>());
    }

    /// <summary>Adds the provider to an Orleans client, which can then produce and consume.</summary>
    /// <param name="name">The name that the provider has in the silos.</param>
    /// <param name="configure">
    /// Sets the options. If they name no nodes or client, events are sent through a silo.
    /// </param>
    /// <param name="configureStream">Configures Orleans' own stream options.</param>
    public static IClientBuilder AddOrleansKvStreams(
        this IClientBuilder client, string name, Action<OrleansKvStreamOptions>? configure = null,
        Action<IClusterClientPersistentStreamConfigurator>? configureStream = null)
    {
        ArgumentNullException.ThrowIfNull(client);
        var store = AddOptions(client.Services, name, configure);
        client.Services.TryAddEnumerable(
            ServiceDescriptor.Singleton<ILifecycleParticipant<IClusterClientLifecycle>, ClientHeartbeat>(
                s => new(name, s)));
        return client.AddPersistentStreams(name, (s, _) => new StreamAdapter(name, Queues(s), s), configureStream);

        IQueues Queues(IServiceProvider s) => OptionsOf(s, name) is var options && NamesStore(options)
            ? new StoredQueues(name, store(s), options)
            : new RelayedQueues(name, s.GetRequiredService<IGrainFactory>());
    }

    private static Func<IServiceProvider, ProviderStore> AddOptions(
        IServiceCollection services, string name, Action<OrleansKvStreamOptions>? configure)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        // Orleans finds the provider of a subscription by cutting its key at the first slash.
        if (name.Contains('/', StringComparison.Ordinal))
            throw new ArgumentException("The name of a stream provider must not contain '/'.", nameof(name));
        services.AddSerializer(serializer => serializer.AddAssembly(typeof(EventBatch).Assembly));
        services.TryAddEnumerable(ServiceDescriptor.Singleton<ITypeConverter, FormerTypeNames>());
        services.AddOptions<OrleansKvStreamOptions>(name)
            .Validate(
                o => o.Retention >= TimeSpan.Zero && o.Retention <= Limits.TimeToLive,
                $"Retention of the OrleansKv stream provider '{name}' must be from zero to 100 years.")
            .Validate(
                o => o.QueueCount is null or (>= 1 and <= StoredQueues.MaxCount),
                $"QueueCount of the OrleansKv stream provider '{name}' must be from 1 to {StoredQueues.MaxCount}.");
        return services.AddStore($"stream provider '{name}'", name, configure);
    }

    private static void AddSharedServices(IServiceCollection services)
    {
        if (services.Any(service => service.ServiceType == typeof(AgentCalls))) return;
        services.AddSingleton<AgentCalls>().AddSingleton<StreamMetrics>()
            .AddSingleton<IConfigurationValidator, OrleansInternals>()
            .AddSingleton<IIncomingGrainCallFilter, UnobservedEvents>();
        // AgentCalls must be the first filter, so that it runs in the same turn as the agent's call.
        services.Insert(
            0, ServiceDescriptor.Singleton<IOutgoingGrainCallFilter>(s => s.GetRequiredService<AgentCalls>()));
        services.PostConfigure<SystemTextJsonGrainStorageSerializerOptions>(
            options => PubSubSerializer.MakeReadable(options.JsonSerializerOptions));
    }

    /// <summary>Adds the grain storage for subscriptions, by default in the same store as the events.</summary>
    private static void AddPubSubStore(ISiloBuilder silo, string name) =>
        silo.AddOrleansKvGrainStorage(PubSubStore).Services.AddOptions<OrleansKvStorageOptions>(PubSubStore)
            .PostConfigure<IServiceProvider>((storage, services) =>
            {
                if (storage.Nodes.Count == 0 && OptionsOf(services, name) is var streams && NamesStore(streams))
                    (storage.Http, storage.GetClient) = (streams.Http, streams.GetClient);
                if (storage.GrainStorageSerializer is SystemTextJsonGrainStorageSerializer json)
                    storage.GrainStorageSerializer = new PubSubSerializer(
                        json, ActivatorUtilities.CreateInstance<JsonGrainStorageSerializer>(services));
            });

    private static bool NamesStore(OrleansKvStreamOptions options) =>
        options.Nodes.Count > 0 || options.GetClient is not null;

    private static OrleansKvStreamOptions OptionsOf(IServiceProvider services, string name) =>
        services.GetRequiredService<IOptionsMonitor<OrleansKvStreamOptions>>().Get(name);
}
