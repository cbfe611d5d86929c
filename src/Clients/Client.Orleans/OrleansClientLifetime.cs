using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace OrleansKv.Client;

/// <summary>
/// Starts the store's Orleans client before the program's services and stops it after them, so that they can always
/// use the store, in whichever order they were registered.
/// </summary>
/// <param name="parts">The hosted services of the Orleans client.</param>
internal sealed class OrleansClientLifetime(IHostedService[] parts) : IHostedLifecycleService
{
    private readonly Lock _gate = new();
    private Task? _starting;
    private Task? _stopping;

    /// <summary>
    /// Whether the host calls StartingAsync and StoppedAsync. The older WebHost, for example, does not.
    /// </summary>
    private bool _hasPhases;

    /// <summary>
    /// Registers this class as the first hosted service, to start and stop the given parts of the Orleans client.
    /// </summary>
    public static void Add(IServiceCollection services, Func<IServiceProvider, IEnumerable<IHostedService>> parts) =>
        services.Insert(
            0, ServiceDescriptor.Singleton<IHostedService, OrleansClientLifetime>(program => new([.. parts(program)])));

    /// <summary>
    /// Unregisters the hosted services that Orleans has just added, so that this class starts and stops them instead.
    /// </summary>
    public static void Adopt(IServiceCollection services, IEnumerable<ServiceDescriptor> added)
    {
        var hosted = added.Where(s => s.ServiceType == typeof(IHostedService) && s.ImplementationFactory is not null)
            .ToArray();
        foreach (var service in hosted) services.Remove(service);
        Add(services, program => hosted.Select(service => (IHostedService)service.ImplementationFactory!(program)));
    }

    public Task StartingAsync(CancellationToken cancellationToken)
    {
        _hasPhases = true;
        return StartAsync(cancellationToken);
    }

    public Task StartAsync(CancellationToken cancellationToken)
    {
        lock (_gate) return _starting ??= StartPartsAsync(cancellationToken);
    }

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) =>
        _hasPhases ? Task.CompletedTask : StoppedAsync(cancellationToken);

    /// <remarks>WebApplicationFactory stops a host twice, and the second stop may come after its disposal.</remarks>
    public Task StoppedAsync(CancellationToken cancellationToken)
    {
        lock (_gate) return _starting is null ? Task.CompletedTask : _stopping ??= StopPartsAsync(cancellationToken);
    }

    private async Task StartPartsAsync(CancellationToken cancellation)
    {
        foreach (var part in parts) await part.StartAsync(cancellation).ConfigureAwait(false);
    }

    private async Task StopPartsAsync(CancellationToken cancellation)
    {
        foreach (var part in Enumerable.Reverse(parts)) await part.StopAsync(cancellation).ConfigureAwait(false);
    }
}
