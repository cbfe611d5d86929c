using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using OrleansKv;
using OrleansKv.Client;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Registers workers, which do the jobs of a queue.</summary>
public static class OrleansKvWorkerServices
{
    /// <summary>
    /// Adds a hosted service that claims a queue's jobs with the registered <see cref="IKeyValueClient"/>, and passes
    /// each to the handler. It extends the leases, retries failed jobs with backoff, and keeps running during an outage
    /// of the store. Invalid options fail the start of the host.
    /// </summary>
    /// <typeparam name="TJob">The type to which each job is deserialized, with the client's JSON options.</typeparam>
    /// <typeparam name="THandler">The handler. It is added as a scoped service, unless it is registered.</typeparam>
    /// <param name="queue">The queue's prefix, such as "jobs/".</param>
    /// <param name="configure">Sets the options, whose name is the queue's prefix.</param>
    /// <exception cref="ArgumentException">No queue can have this prefix.</exception>
    public static IServiceCollection AddOrleansKvWorker<
        TJob, [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler>(
        this IServiceCollection services, string queue, Action<OrleansKvWorkerOptions>? configure = null)
        where THandler : class, IJobHandler<TJob>
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(queue);
        if (JobKey.ProblemOfQueue(queue) is { } problem) throw new ArgumentException(problem, nameof(queue));
        services.AddOptions<OrleansKvWorkerOptions>(queue).Configure(configure ?? (_ => { })).ValidateOnStart();
        services.AddValidator<OrleansKvWorkerOptions, OrleansKvWorkerOptionsValidator>();
        services.TryAddScoped<THandler>();
        // AddHostedService would drop the worker of a second queue with the same types.
        return services.AddSingleton<IHostedService>(s => new HostedWorker<TJob, THandler>(s, queue));
    }
}
