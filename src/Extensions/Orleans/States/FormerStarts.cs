using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Storage;
using OrleansKv.Providers.Notices;

namespace OrleansKv.Providers.States;

/// <summary>
/// Lets a silo start while the storage that it is migrating from is down. Orleans' providers connect during startup,
/// and fail it if they cannot. So their startup steps are wrapped, and a failed step is retried in the background.
/// </summary>
internal sealed class FormerStarts(IServiceProvider services)
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(2);

    /// <summary>The name of the former storage that owns each lifecycle subscription.</summary>
    private readonly ConcurrentDictionary<(string Observer, int Stage), string> _steps = new();

    /// <summary>
    /// The storages whose startup steps have not all succeeded, by name. Also the lock for their queues of steps.
    /// </summary>
    private readonly ConcurrentDictionary<string, Pending> _pending = new();

    private SiloWarnings Warnings => services.GetRequiredService<SiloWarnings>();

    /// <summary>
    /// Records the lifecycle subscriptions of a storage in a dry run, so that the real ones can be recognized and
    /// wrapped.
    /// </summary>
    public void Add(string name, IGrainStorage storage)
    {
        if (_steps.Values.Contains(name) || storage is not ILifecycleParticipant<ISiloLifecycle> participant) return;
        participant.Participate(new Recorder(step => _steps[step] = name));
    }

    /// <returns>Why the storage has not started; null if it has.</returns>
    public Exception? FailureOf(string name) => _pending.GetValueOrDefault(name)?.Failure;

    /// <returns>
    /// A wrapper that tolerates a failed start if the observer belongs to a former storage; otherwise the observer.
    /// </returns>
    public ILifecycleObserver Wrap(string observerName, int stage, ILifecycleObserver observer) =>
        _steps.TryGetValue((observerName, stage), out var name) ? new Tolerant(this, name, observer) : observer;

    private async Task StartAsync(string name, ILifecycleObserver step, CancellationToken cancellation)
    {
        lock (_pending)
            if (_pending.TryGetValue(name, out var earlier))
            {
                earlier.Steps.Enqueue(step);
                return;
            }
        if (await TryStartAsync(step, cancellation) is not { } failure) return;
        var pending = _pending[name] = new(failure, new([step]));
        Warnings.Raise(
            SubjectOf(name),
            $"The former grain storage '{name}' has not started, so grains whose states were not copied yet cannot be "
            + $"activated. {failure.GetType().Name}: {failure.Message.ReplaceLineEndings(" ")}",
            "The silo keeps trying. Start that database, or correct the options of its provider.");
        services.GetRequiredService<SiloStop>().RunUntilStop(stopping => RetryAsync(name, pending, stopping));
    }

    private async Task RetryAsync(string name, Pending pending, CancellationToken cancellation)
    {
        while (NextStep() is { } step)
            do await Task.Delay(Pause, RealTime.Clock, cancellation);
            while (await TryStartAsync(step, cancellation) is not null);
        Warnings.End(SubjectOf(name));

        ILifecycleObserver? NextStep()
        {
            lock (_pending)
            {
                if (!pending.Steps.TryDequeue(out var next)) _pending.TryRemove(name, out _);
                return next;
            }
        }
    }

    private static string SubjectOf(string name) => $"former storage '{name}'";

    private static async Task<Exception?> TryStartAsync(ILifecycleObserver step, CancellationToken cancellation)
    {
        try
        {
            await step.OnStart(cancellation);
            return null;
        }
        catch (Exception e) when (!cancellation.IsCancellationRequested)
        {
            return e;
        }
    }

    /// <summary>A storage that has failed to start.</summary>
    /// <param name="Steps">Its remaining startup steps, in stage order.</param>
    private sealed record Pending(Exception Failure, Queue<ILifecycleObserver> Steps);

    private sealed class Tolerant(FormerStarts starts, string name, ILifecycleObserver step) : ILifecycleObserver
    {
        public Task OnStart(CancellationToken cancellationToken = default) =>
            starts.StartAsync(name, step, cancellationToken);

        public Task OnStop(CancellationToken cancellationToken = default) =>
            starts.FailureOf(name) is null ? step.OnStop(cancellationToken) : Task.CompletedTask;
    }

    /// <summary>A fake lifecycle that only reports what subscribes to it.</summary>
    private sealed class Recorder(Action<(string Observer, int Stage)> note) : ISiloLifecycle, IDisposable
    {
        public int HighestCompletedStage => int.MinValue;

        public int LowestStoppedStage => int.MaxValue;

        public IDisposable Subscribe(string observerName, int stage, ILifecycleObserver observer)
        {
            note((observerName, stage));
            return this;
        }

        public void Dispose()
        {
            // Nothing to release: subscriptions are reported, not kept.
        }
    }
}
