using Microsoft.Extensions.Hosting;

namespace OrleansKv.Providers;

/// <summary>
/// Coordinates the providers during a silo's shutdown. A deactivating grain has no caller to retry for it, and its
/// state exists nowhere else. So its reads and writes are retried until the shutdown deadline, and failures are
/// counted. In a running silo, they are retried until Orleans' deactivation timeout.
/// </summary>
internal sealed class SiloStop(Deactivations? deactivations = null, IHostApplicationLifetime? life = null)
    : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    /// <summary>
    /// The most concurrent store calls of deactivating grains. Orleans deactivates 512 grains per processor at a time.
    /// This many calls saturate the store; more would only queue, time out and be sent again.
    /// </summary>
    private const int Concurrent = 256;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    private readonly CancellationTokenSource _begun = new();
    private readonly SemaphoreSlim _permits = new(Concurrent);
    private CancellationToken _timeout;
    private volatile bool _hasBegun;
    private volatile bool _isStoreGone;
    private int _writing;

    public bool HasBegun => _hasBegun;

    /// <summary>Whether the shutdown deadline has passed.</summary>
    public bool IsOutOfTime => HasBegun && _timeout.IsCancellationRequested;

    /// <summary>
    /// Whether grains are about to write their last states, so that a stopping node must wait. The host may first stop
    /// other services, such as a web server, for as long as they take.
    /// </summary>
    public bool HasLastWrites => HasBegun || life is { ApplicationStopping.IsCancellationRequested: true }
        || deactivations is { NeedEndingStore: true };

    /// <summary>
    /// Canceled when shutdown begins, to end background work that would compete with the grains' final writes.
    /// </summary>
    public CancellationToken Begun => _begun.Token;

    /// <summary>
    /// Whether the stopping silo has given up on its embedded store. While this is set, calls are not retried.
    /// </summary>
    public bool IsStoreGone
    {
        get => _isStoreGone;
        set => _isStoreGone = value;
    }

    /// <summary>Whether the activation is being deactivated because this silo or the store is shutting down.</summary>
    public bool Ends(ActivationId activation) => HasBegun || deactivations?.IsForStoreEnd(activation) == true;

    /// <summary>
    /// Subscribes to shutdown at a stage above Orleans' own. Stages stop in descending order, so this one is notified
    /// first.
    /// </summary>
    public void Participate(ISiloLifecycle lifecycle)
    {
        if (life is not null) InterruptedStart.Watch(life);
        lifecycle.Subscribe(nameof(SiloStop), ServiceLifecycleStage.Active + 2, _ => Task.CompletedTask, BeginAsync);
    }

    /// <param name="timeout">The token of the <see cref="StopDeadline"/>.</param>
    public Task BeginAsync(CancellationToken timeout)
    {
        _timeout = timeout;
        _hasBegun = true;
        return _begun.CancelAsync();
    }

    /// <summary>Runs work in the background, and cancels it when the stop begins.</summary>
    public void RunUntilStop(Func<CancellationToken, Task> work) => Task.Run(() => work(Begun), Begun).Ignore();

    /// <summary>Repeats work in the background until the stop begins, also if the store fails.</summary>
    /// <param name="work">Returns false if it need not be repeated.</param>
    public void RepeatUntilStop(TimeSpan pause, Func<CancellationToken, Task<bool>> work) => RunUntilStop(async stop =>
    {
        while (true)
        {
            try
            {
                if (!await work(stop)) return;
            }
            catch (OrleansException)
            {
                // Try again later. The providers already log an outage of the store.
            }
            await Task.Delay(pause, RealTime.Clock, stop);
        }
    });

    /// <summary>
    /// Calls the store. During shutdown or the calling grain's deactivation, repeats the call until it gets a final
    /// answer or time runs out.
    /// </summary>
    /// <param name="call">Makes one attempt. Its argument is true for attempts in that retry loop.</param>
    /// <param name="isOpen">Whether a result is not final, so that the call should be repeated.</param>
    public async Task<T> PersistAsync<T>(Func<bool, Task<T>> call, Func<T, bool> isOpen, CancellationToken cancellation)
    {
        var since = deactivations?.OfCaller;
        if (!HasBegun && since is null && await call(false).ConfigureAwait(false) is var first
            && !(isOpen(first) && MayRepeat())) return first;
        await _permits.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            while (true)
            {
                var result = await call(true).ConfigureAwait(false);
                if (!isOpen(result) || !MayRepeat()) return result;
                await Task.Delay(Pause, RealTime.Clock, cancellation).ConfigureAwait(false);
            }
        }
        finally
        {
            _permits.Release();
        }

        bool MayRepeat() => HasBegun
            ? !IsOutOfTime && !IsStoreGone
            : since is { } began && deactivations!.HasTimeLeft(began);
    }

    /// <summary>Counts a state write as in flight. The caller must call <see cref="EndWrite"/> afterward.</summary>
    /// <returns>Whether its grain is being deactivated.</returns>
    public bool BeginWrite()
    {
        Interlocked.Increment(ref _writing);
        return deactivations?.OfCaller is not null;
    }

    /// <summary>Ends a state write. A failure during deactivation or shutdown is recorded as a possible loss.</summary>
    /// <param name="isLast">The result of <see cref="BeginWrite"/>.</param>
    /// <param name="failure">Null if the state was written.</param>
    public void EndWrite(string key, GrainId grain, bool isLast, Exception? failure)
    {
        if (failure is null) deactivations?.Lost.NoteWritten(key);
        // A cancellation is not a loss: every deactivation cancels the grain's timers. A deactivation that times out is
        // counted separately.
        else if ((isLast || HasBegun) && failure is not OperationCanceledException)
            deactivations?.Lost.NoteFailure(key, grain, failure);
        Interlocked.Decrement(ref _writing);
    }

    /// <summary>
    /// Waits for the state writes in flight. Orleans does not wait for those that outlast its DeactivationTimeout, or
    /// that a grain did not await.
    /// </summary>
    /// <returns>How many writes were still under way at the timeout.</returns>
    public async Task<int> AwaitWritesAsync(CancellationToken timeout)
    {
        while (Volatile.Read(ref _writing) > 0 && !timeout.IsCancellationRequested)
            await Task.Delay(Pause, RealTime.Clock, CancellationToken.None);
        return Volatile.Read(ref _writing);
    }

    public void Dispose() => _begun.Cancel();
}
