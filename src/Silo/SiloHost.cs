using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Runtime;
using OrleansKv.Consensus;

namespace OrleansKv.Silo;

/// <summary>
/// Starts and stops one silo without ending the process. A host that is disposed before it has stopped leaves loops
/// running, each of which uses a whole processor.
/// </summary>
/// <param name="isAlone">
/// Tells whether the silo can no longer record its departure in the membership table, because the other nodes have
/// stopped.
/// </param>
/// <param name="ending">Canceled when the process is shutting down.</param>
internal sealed class SiloHost(
    IHost orleans, NodeId node, Func<bool> isAlone, ILogger log, TimeProvider time, CancellationToken ending)
    : IAsyncDisposable
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(5);

    /// <summary>How long to wait for the silo's disposal when the process is about to exit anyway.</summary>
    private static readonly TimeSpan EndTimeout = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// How long disposal waits for the silo to stop. A stop writes to the membership table three times, and retries
    /// each for up to 30 s.
    /// </summary>
    private static readonly TimeSpan LongestStop = TimeSpan.FromMinutes(2);

    private Task _stopping = Task.CompletedTask;

    public IServiceProvider Services => orleans.Services;

    public async Task StartAsync(TimeSpan within)
    {
        using var timeout = new CancellationTokenSource(within, time);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(ending, timeout.Token);
        try
        {
            await orleans.StartAsync(limit.Token);
        }
        catch
        {
            await AbandonAsync();
            throw;
        }
    }

    /// <summary>
    /// Stops the silo. It waits a few seconds at most, after which the stop continues in the background.
    /// </summary>
    /// <param name="waits">False to skip the graceful stop and return immediately.</param>
    public Task StopAsync(bool waits = true)
    {
        if (waits) return StopAsync(orleans.StopAsync);
        _stopping = orleans.StopAsync(new CancellationToken(canceled: true));
        return Task.CompletedTask;
    }

    /// <summary>
    /// Disposes the host once it has stopped. It waits a few seconds at most, after which that continues in the
    /// background.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        var disposal = Task.Run(async () =>
        {
            await _stopping.WaitAsync(LongestStop, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await ((IAsyncDisposable)orleans).DisposeAsync();
        });
        try
        {
            await disposal.WaitAsync(StopTimeout, time, ending).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await disposal.WaitAsync(ending.IsCancellationRequested ? EndTimeout : TimeSpan.Zero, time);
        }
        catch (TimeoutException)
        {
            // The next silo may have to wait for its ports.
        }
    }

    /// <summary>
    /// Stops what a silo had started before its start failed. If it has already joined, the others would have to evict
    /// it.
    /// </summary>
    private Task AbandonAsync() => StopAsync(limit =>
    {
        TerminationOf(Services.GetRequiredService<Orleans.Runtime.Silo>()).TrySetResult(0);
        // Stop the lifecycle directly, because a silo cannot be stopped unless it is running.
        return Services.GetRequiredService<ISiloLifecycleSubject>().OnStop(limit);
    });

    /// <summary>
    /// Accesses the silo's private termination task, for which the disposal of its host waits. Orleans 10.4.2 completes
    /// it only when a running silo stops: without this, each failed start would leave a host in memory.
    /// </summary>
    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "siloTerminatedTask")]
    private static extern ref TaskCompletionSource<int> TerminationOf(Orleans.Runtime.Silo silo);

    private async Task StopAsync(Func<CancellationToken, Task> stop)
    {
        using var limit = new CancellationTokenSource(StopTimeout, time);
        try
        {
            _stopping = stop(limit.Token);
            var stopping = _stopping.WaitAsync(StopTimeout + Pause, time);
            while (!stopping.IsCompleted)
            {
                await stopping.WaitAsync(Pause, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                if (!stopping.IsCompleted && isAlone()) await limit.CancelAsync();
            }
            await stopping;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            Log.SiloStopFailed(log, node, e.Message); // the others evict it
        }
    }
}
