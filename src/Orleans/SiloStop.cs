using Microsoft.Extensions.Hosting;

namespace OrleansKv.Providers;

/// <summary>
/// The stop of a silo, as its providers see it. A grain that is deactivated then has no caller who could retry, and its
/// state exists nowhere else: so its reads and writes are retried until the host's timeout, and failures are counted.
/// Those of a grain that a running silo deactivates are retried too, for as long as Orleans waits for it.
/// </summary>
internal sealed class SiloStop(Deactivations? deactivations = null, IHostApplicationLifetime? life = null)
    : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    /// <summary>
    /// Orleans deactivates 512 grains for each processor together. This many fill the commits of the store; more would
    /// only wait in its queues, exceed their deadlines there and be sent again.
    /// </summary>
    private const int Concurrent = 256;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    private readonly CancellationTokenSource _begun = new();
    private readonly SemaphoreSlim _slots = new(Concurrent);
    private CancellationToken _timeout;
    private volatile bool _hasBegun;
    private volatile bool _isStoreGone;
    private int _writing;

    public bool HasBegun => _hasBegun;

    /// <summary>
    /// Whether grains are about to write their last states, so that a stopping node must wait. The host may first stop
    /// other services, such as a web server, for as long as they take.
    /// </summary>
    public bool HasLastWrites => HasBegun || life is { ApplicationStopping.IsCancellationRequested: true }
        || deactivations is { NeedEndingStore: true };

    /// <summary>Ends background work, which would compete with the last writes.</summary>
    public CancellationToken Begun => _begun.Token;

    /// <summary>Set by an embedded store that knows that its majority will not be back.</summary>
    public bool IsStoreGone
    {
        get => _isStoreGone;
        set => _isStoreGone = value;
    }

    /// <summary>Whether the activation ends with this silo or with the store.</summary>
    public bool Ends(ActivationId activation) => HasBegun || deactivations?.IsForStoreEnd(activation) == true;

    /// <summary>Stages stop in descending order, so this precedes all of Orleans' own.</summary>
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
                // The providers log an outage of the store.
            }
            await Task.Delay(pause, RealTime.Clock, stop);
        }
    });

    /// <summary>Makes a call of the client; a last one again whenever its deadline has passed.</summary>
    /// <param name="call">Gets whether it is a last one.</param>
    /// <param name="isOpen">Whether the store gave no final answer.</param>
    public async Task<T> PersistAsync<T>(Func<bool, Task<T>> call, Func<T, bool> isOpen, CancellationToken cancellation)
    {
        var since = deactivations?.OfCaller;
        if (!HasBegun && since is null && await call(false).ConfigureAwait(false) is var first
            && !(isOpen(first) && MayRepeat())) return first;
        await _slots.WaitAsync(cancellation).ConfigureAwait(false);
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
            _slots.Release();
        }

        bool MayRepeat() => HasBegun
            ? !_timeout.IsCancellationRequested && !IsStoreGone
            : since is { } began && deactivations!.HasTimeLeft(began);
    }

    /// <summary>A write of a state begins; <see cref="EndWrite"/> must follow.</summary>
    /// <returns>Whether its grain is being deactivated.</returns>
    public bool BeginWrite()
    {
        Interlocked.Increment(ref _writing);
        return deactivations?.OfCaller is not null;
    }

    /// <param name="isLast">From <see cref="BeginWrite"/>.</param>
    /// <param name="failure">Null if the state was written.</param>
    public void EndWrite(string key, GrainId grain, bool isLast, Exception? failure)
    {
        if (failure is null) deactivations?.Lost.NoteWritten(key);
        // Every deactivation cancels the grain's timers. One that runs out of time is counted when it ends.
        else if ((isLast || HasBegun) && failure is not OperationCanceledException)
            deactivations?.Lost.NoteFailure(key, grain, failure);
        Interlocked.Decrement(ref _writing);
    }

    /// <summary>Orleans waits neither beyond its DeactivationTimeout nor for a write that is not awaited.</summary>
    /// <returns>How many writes were still under way at the timeout.</returns>
    public async Task<int> AwaitWritesAsync(CancellationToken timeout)
    {
        while (Volatile.Read(ref _writing) > 0 && !timeout.IsCancellationRequested)
            await Task.Delay(Pause, RealTime.Clock, CancellationToken.None);
        return Volatile.Read(ref _writing);
    }

    public void Dispose() => _begun.Cancel();
}
