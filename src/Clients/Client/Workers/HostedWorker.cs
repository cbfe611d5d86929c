using System.Text.Json.Serialization.Metadata;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace OrleansKv.Client;

/// <summary>Runs a <see cref="JobWorker"/> with a typed handler for as long as the host runs.</summary>
internal sealed class HostedWorker<TJob, THandler>(IServiceProvider services, string queue)
    : BackgroundService, IHostedLifecycleService
    where THandler : IJobHandler<TJob>
{
    private const string Category = "OrleansKv.Client.Worker";

    private readonly OrleansKvWorkerOptions _options =
        services.GetRequiredService<IOptionsMonitor<OrleansKvWorkerOptions>>().Get(queue);

    private readonly CancellationTokenSource _stopping = new();
    private readonly CancellationTokenSource _abort = new(Timeout.InfiniteTimeSpan, RealClock.Time);
    private JobWorker? _worker;

    /// <summary>
    /// Fails the host's start if the handler cannot be created, or the client has no JSON metadata for the jobs. Either
    /// mistake would turn every job into a dead letter.
    /// </summary>
    public override async Task StartAsync(CancellationToken cancellationToken)
    {
        var client = services.GetRequiredKeyedService<IKeyValueClient>(_options.ClientName);
        var type = TypedCalls.InfoOf<TJob>(client);
        var scope = services.CreateAsyncScope();
        await using (scope.ConfigureAwait(false)) scope.ServiceProvider.GetRequiredService<THandler>();
        var log = services.GetRequiredService<ILoggerFactory>().CreateLogger(Category);
        _worker = new(client, queue, _options, (job, cancellation) => HandleAsync(job, type, cancellation), log);
        await base.StartAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Stops claiming. The host calls this on all workers first, so their grace periods overlap.</summary>
    public Task StoppingAsync(CancellationToken cancellationToken)
    {
        if (_stopping.IsCancellationRequested) return Task.CompletedTask;
#pragma warning disable RS0030 // the source has its clock
        _abort.CancelAfter(_options.StopGrace);
#pragma warning restore RS0030
        return _stopping.CancelAsync();
    }

    public override async Task StopAsync(CancellationToken cancellationToken)
    {
        await StoppingAsync(cancellationToken).ConfigureAwait(false);
        await base.StopAsync(cancellationToken).ConfigureAwait(false);
        await _abort.CancelAsync().ConfigureAwait(false);
    }

    /// <summary>Ends the worker of a host that was not stopped. The sources stay usable for its last steps.</summary>
    public override void Dispose()
    {
        _stopping.Cancel();
        _abort.Cancel();
        base.Dispose();
    }

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    protected override Task ExecuteAsync(CancellationToken stoppingToken) =>
        _worker!.RunAsync(_stopping.Token, _abort.Token);

    /// <remarks>
    /// A job that cannot be deserialized fails like any other, because a newer version of the program may read it.
    /// </remarks>
    private async Task HandleAsync(ClaimedJob job, JsonTypeInfo<TJob> type, CancellationToken cancellation)
    {
        var (value, error) = TypedCalls.TryDecode(job.Value, type);
        if (error is not null) throw new System.Text.Json.JsonException(error);
        var scope = services.CreateAsyncScope();
        await using (scope.ConfigureAwait(false))
            await scope.ServiceProvider.GetRequiredService<THandler>()
                .HandleAsync(new(job.Key, value!, job.Attempt, job.Receipt), cancellation).ConfigureAwait(false);
    }
}
