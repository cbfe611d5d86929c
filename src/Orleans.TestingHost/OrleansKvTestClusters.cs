using Microsoft.Extensions.Configuration;
using OrleansKv.TestingHost;

namespace Orleans.TestingHost;

/// <summary>Gives the test clusters of Orleans a real store.</summary>
public static class OrleansKvTestClusters
{
    /// <summary>
    /// Gives the cluster an empty store of its own, on a free port and in a temporary folder, with the default grain
    /// storage and reminders. The data outlasts the stop or kill of any silos, and ends with the cluster.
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
        var carrier = new Carrier(new());
        return builder.ConfigureHostConfiguration(sources => sources.Add(carrier))
            .AddSiloBuilderConfigurator<Configurator>();
    }

    /// <summary>A TestCluster passes nothing but its configuration to a silo.</summary>
    private sealed class Carrier(TestStore store) : ConfigurationProvider, IConfigurationSource
    {
        public TestStore Store => store;

        public static Carrier? In(IConfiguration configuration) => (configuration as IConfigurationRoot)?.Providers
            .Select(each => each is ChainedConfigurationProvider inner ? In(inner.Configuration) : each as Carrier)
            .LastOrDefault(found => found is not null);

        public IConfigurationProvider Build(IConfigurationBuilder builder) => this;
    }

    private sealed class Configurator : ISiloConfigurator
    {
        public void Configure(ISiloBuilder siloBuilder) =>
            (Carrier.In(siloBuilder.Configuration)?.Store ?? throw new OrleansConfigurationException(
                "The store of a test cluster is in the process of the test, and this silo is not: leave "
                + "CreateSiloAsync as it is, or give the silos UseOrleansKv with Nodes and a DataFolder."))
            .Serve(siloBuilder);
    }
}
