using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Orleans;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using OrleansKv.Embedded;

namespace Aspire.Hosting;

/// <summary>OrleansKv in the application model of Aspire.</summary>
public static class OrleansKvResources
{
    /// <summary>Without it, Aspire names a provider after the type of its resource.</summary>
    private const string ProviderType = "OrleansKv";

    /// <summary>
    /// Adds a store of one node, which runs in the AppHost and listens on 127.0.0.1. When the application is published,
    /// it is a connection string of this name instead.
    /// </summary>
    /// <param name="port">The port of the HTTP API and the console. Null: a free one.</param>
    /// <param name="dataFolder">Relative to the folder of the AppHost. Null: the name, followed by "-data".</param>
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
        // Stopping silos write last states: the AppHost waits for them, and only then its container closes the node.
        builder.Configuration["DcpPublisher:WaitForResourceCleanup"] ??= "true";
        builder.Services.AddKeyedSingleton(store, (_, _) => store);
        builder.Eventing.Subscribe<BeforeStartEvent>((e, cancellation) => e.Services
            .GetRequiredKeyedService<Store>(store)
            .StartAsync(e.Services.GetRequiredService<ILoggerFactory>(), cancellation));
        builder.Eventing.Subscribe<BeforeStartEvent>((e, _) =>
        {
            // With arguments for its runtime, a container may be in the network of the host.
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

    /// <summary>Gives the silos clustering, reminders, the default grain storage and the default directory.</summary>
    /// <param name="store">From AddOrleansKv, or from AddConnectionString for a store that runs elsewhere.</param>
    /// <param name="serviceId">The data is kept under it. Aspire's own is random, and would hide the data.</param>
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

        /// <summary>In a container, 127.0.0.1 is the container itself.</summary>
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
