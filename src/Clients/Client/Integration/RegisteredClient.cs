using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace OrleansKv.Client;

/// <summary>
/// Reads a client's registration before the host is built. It uses only the configuration and services that were
/// registered as instances, because a second container would create the program's singletons twice.
/// </summary>
/// <param name="name">The service key of the client; null for the unnamed client.</param>
internal sealed class RegisteredClient(IHostApplicationBuilder builder, string? name) : IServiceProvider
{
    private const string Alternative = "pass a client to builder.Configuration.AddOrleansKv";

    /// <summary>The client, if it was registered as an instance, as a test does.</summary>
    public IKeyValueClient? Instance => InstanceOf(Last(typeof(IKeyValueClient), name)) as IKeyValueClient;

    /// <summary>Runs the steps that configure the HTTP client's options.</summary>
    /// <exception cref="InvalidOperationException">There are none, or one needs a service.</exception>
    public OrleansKvHttpOptions CreateOptions()
    {
        var factory = new OptionsFactory<OrleansKvHttpOptions>(
            All<IConfigureOptions<OrleansKvHttpOptions>>(), All<IPostConfigureOptions<OrleansKvHttpOptions>>());
        var options = factory.Create(name ?? Options.DefaultName);
        if (options.Nodes.Count > 0) return options;
        var call = name is null ? "AddOrleansKvClient" : $"AddKeyedOrleansKvClient(\"{name}\")";
        throw new InvalidOperationException(
            $"AddOrleansKvSettings needs an HTTP client with nodes: call {call} before it, or {Alternative}.");
    }

    public object GetService(Type serviceType) => serviceType == typeof(IConfiguration)
        ? builder.Configuration
        : InstanceOf(Last(serviceType, key: null)) ?? throw new InvalidOperationException(
            $"The options of the OrleansKv client depend on {serviceType.Name}, which does not exist before the host "
            + $"is built. Instead of calling AddOrleansKvSettings, {Alternative}.");

    private static object? InstanceOf(ServiceDescriptor? service) =>
        service is { IsKeyedService: true } ? service.KeyedImplementationInstance : service?.ImplementationInstance;

    private ServiceDescriptor? Last(Type type, string? key) =>
        builder.Services.LastOrDefault(service => service.ServiceType == type && Equals(service.ServiceKey, key));

    private IEnumerable<T> All<T>() => builder.Services
        .Where(service => service.ServiceType == typeof(T) && !service.IsKeyedService)
        .Select(service => (T)(service.ImplementationInstance ?? service.ImplementationFactory?.Invoke(this)
            ?? ActivatorUtilities.CreateInstance(this, service.ImplementationType!)));
}
