using Microsoft.Extensions.Configuration;
using OrleansKv.TestingHost;

namespace Orleans.TestingHost;

/// <summary>Adds a real store to Orleans test clusters.</summary>
public static class OrleansKvTestClusters
{
    /// <summary>
    /// Gives the cluster an empty store of its own, on a free port and in a temporary folder, with the default grain
    /// storage and reminders. The data survives stopping or killing any silo, and is deleted with the cluster.
    /// </summary>
    /// <remarks>
    /// Further OrleansKv providers that name no nodes use this store too. If the silos are configured with the
    /// application's own UseOrleansKv, its options are ignored. The silos must run in the process of the test.
    /// </remarks>
    public static InProcessTestClusterBuilder UseOrleansKv(this InProcessTestClusterBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        var store = new TestStore();
        return builder.ConfigureSilo((_, silo) => store.Serve(silo));
    }

    /// <inheritdoc cref="UseOrleansKv(InProcessTestClusterBuilder)"/>
    public static TestClusterBuilder UseOrleansKv(this TestClusterBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        return builder.Carry(new(new TestStore().Serve));
    }

    /// <summary>
    /// As <see cref="UseOrleansKv(InProcessTestClusterBuilder)"/>, but each of the initial silos holds a replica, as in
    /// production. So the store serves only while a majority of them is running.
    /// </summary>
    /// <remarks>
    /// A silo that is started later takes over the replica of one that was stopped or killed, with its data. Its start
    /// returns once a majority is running.
    /// </remarks>
    public static InProcessTestClusterBuilder UseOrleansKvReplicas(this InProcessTestClusterBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        var store = new Lazy<TestReplicas>(() => new(builder.Options.InitialSilosCount, builder.PortAllocator));
        return builder.ConfigureSilo((_, silo) => store.Value.Serve(silo));
    }

    /// <inheritdoc cref="UseOrleansKvReplicas(InProcessTestClusterBuilder)"/>
    public static TestClusterBuilder UseOrleansKvReplicas(this TestClusterBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.Options.UseTestClusterMembership = false; // a primary would start alone, and wait for a majority
        var store = new Lazy<TestReplicas>(() => new(builder.Options.InitialSilosCount, builder.PortAllocator));
        return builder.Carry(new(silo => store.Value.Serve(silo), client => store.Value.Connect(client)));
    }

    private static TestClusterBuilder Carry(this TestClusterBuilder builder, Carrier carrier) => builder
        .ConfigureHostConfiguration(sources => sources.Add(carrier))
        .AddSiloBuilderConfigurator<Configurator>().AddClientBuilderConfigurator<Configurator>();

    /// <summary>
    /// Carries setup callbacks inside a configuration source, since a TestCluster passes only its configuration to a
    /// silo.
    /// </summary>
    private sealed class Carrier(Action<ISiloBuilder> serve, Action<IClientBuilder>? connect = null)
        : ConfigurationProvider, IConfigurationSource
    {
        public void Serve(ISiloBuilder silo) => serve(silo);

        public void Connect(IClientBuilder client) => connect?.Invoke(client);

        public static Carrier? In(IConfiguration configuration) => (configuration as IConfigurationRoot)?.Providers
            .Select(each => each is ChainedConfigurationProvider inner ? In(inner.Configuration) : each as Carrier)
            .LastOrDefault(found => found is not null);

        public IConfigurationProvider Build(IConfigurationBuilder builder) => this;
    }

    private sealed class Configurator : ISiloConfigurator, IClientBuilderConfigurator
    {
        public void Configure(IConfiguration configuration, IClientBuilder clientBuilder) =>
            Carrier.In(configuration)?.Connect(clientBuilder);

        public void Configure(ISiloBuilder siloBuilder) =>
            (Carrier.In(siloBuilder.Configuration) ?? throw new OrleansConfigurationException(
                "The store of a test cluster is in the process of the test, and this silo is not: leave "
                + "CreateSiloAsync as it is, or give the silos UseOrleansKv with Nodes and a DataFolder."))
            .Serve(siloBuilder);
    }
}
