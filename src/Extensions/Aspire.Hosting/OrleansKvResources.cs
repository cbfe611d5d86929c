using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Orleans;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using OrleansKv.Embedded;

namespace Aspire.Hosting;

/// <summary>Extension methods that add OrleansKv to an Aspire AppHost.</summary>
public static class OrleansKvResources
{
    /// <summary>
    /// The Orleans provider type to configure. By default, Aspire would derive it from the resource's class name.
    /// </summary>
    private const string ProviderType = "OrleansKv";

    /// <summary>
    /// Adds a store of one node, which runs in the AppHost and listens on 127.0.0.1. When the application is published,
    /// it is a connection string of this name instead.
    /// </summary>
    /// <param name="port">The port of the HTTP API and the console. Null: a free one.</param>
    /// <param name="dataFolder">
    /// The node's data folder, relative to the AppHost's folder. Default: the name, followed by "-data".
    /// </param>
    public static IResourceBuilder<IResourceWithConnectionString> AddOrleansKv(
        this IDistributedApplicationBuilder builder, [ResourceName] string name, int? port = null,
        string? dataFolder = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        if (builder.ExecutionContext.IsPublishMode)
            return builder.AddConnectionString(name).WithOrleansProviderType(ProviderType);
        var folder = Path.GetFullPath(dataFolder ?? $"{name}-data", builder.AppHostDirectory);
        var store = new Store(name, folder, port ?? FreePort.Find());
        // Make the AppHost wait for its silos to exit before it disposes the node, so that grains can save their
        // states.
        builder.Configuration["DcpPublisher:WaitForResourceCleanup"] ??= "true";
        builder.Services.AddKeyedSingleton(store, (_, _) => store);
        builder.Eventing.Subscribe<BeforeStartEvent>((e, cancellation) => e.Services
            .GetRequiredKeyedService<Store>(store)
            .StartAsync(e.Services.GetRequiredService<ILoggerFactory>(), cancellation));
        builder.Eventing.Subscribe<BeforeStartEvent>((e, _) =>
        {
            // Skip containers with runtime arguments: they may use the host's network, and so reach the node.
            foreach (var container in e.Model.GetContainerResources())
                if (!container.HasAnnotationOfType<ContainerRuntimeArgsCallbackAnnotation>())
                    container.Annotations.Add(new EnvironmentCallbackAnnotation(store.RefuseContainer));
            return Task.CompletedTask;
        });
        return builder.AddResource<IResourceWithConnectionString>(store)
            .WithOrleansProviderType(ProviderType)
            .WithUrl($"http://{store.Address}/_/ui", "Console")
            .WithInitialState(new()
            {
                ResourceType = ProviderType,
                State = KnownResourceStates.Running,
                Properties = [new(CustomResourceKnownProperties.Source, folder)],
            });
    }

    /// <summary>
    /// Configures an Orleans service to use the store for clustering, reminders, the default grain storage and the
    /// default grain directory.
    /// </summary>
    /// <param name="store">
    /// The result of AddOrleansKv, or of AddConnectionString for a store that runs elsewhere.
    /// </param>
    /// <param name="serviceId">
    /// A stable Orleans service id, under which the data is kept. With Aspire's random default, silos would not find
    /// their earlier data.
    /// </param>
    public static OrleansService WithOrleansKv(
        this OrleansService orleans, IResourceBuilder<IResourceWithConnectionString> store, string serviceId)
    {
        ArgumentNullException.ThrowIfNull(orleans);
        ArgumentNullException.ThrowIfNull(store);
        ArgumentException.ThrowIfNullOrWhiteSpace(serviceId);
        store.WithOrleansProviderType(ProviderType);
        return orleans.WithServiceId(serviceId).WithClustering(store).WithReminders(store)
            .WithGrainStorage("Default", store).WithGrainDirectory("default", store);
    }

    private sealed class Store(string name, string folder, int port)
        : Resource(name), IResourceWithConnectionString, IAsyncDisposable
    {
        private EmbeddedNode? _node;

        public string Address => $"127.0.0.1:{port}";

        public ReferenceExpression ConnectionStringExpression => ReferenceExpression.Create($"{Address}");

        /// <summary>
        /// Throws if a container references this store. It could not connect, since 127.0.0.1 is the container itself.
        /// </summary>
        public void RefuseContainer(EnvironmentCallbackContext context)
        {
            if (context.EnvironmentVariables.Values.OfType<ConnectionStringReference>().Any(to => to.Resource == this))
                throw new DistributedApplicationException(
                    $"The container '{context.Resource.Name}' cannot reach '{Name}', which listens on {Address} of the "
                    + $"host. Run it as a project, or use AddConnectionString(\"{Name}\") for another store.");
        }

        public Task StartAsync(ILoggerFactory logs, CancellationToken cancellation) =>
            (_node = EmbeddedNode.Alone(folder, port, logs)).StartAsync(cancellation);

        public ValueTask DisposeAsync() => new(_node?.CloseAsync() ?? Task.CompletedTask);
    }
}
