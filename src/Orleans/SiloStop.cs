using System.Collections.Concurrent;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace OrleansKv.Providers;

/// <summary>
/// The stop of a silo, as its providers see it. A grain that is deactivated then has no caller who could retry, and its
/// state exists nowhere else: so its reads and writes are repeated until the host's timeout, and failures are reported.
/// Those of a grain that a running silo deactivates are repeated too, for as long as Orleans waits for it.
/// </summary>
internal sealed class SiloStop(
    ILogger<SiloStop> logger, Deactivations? deactivations = null, IHostApplicationLifetime? life = null)
    : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    /// <summary>
    /// Orleans deactivates 512 grains for each processor together. This many fill the commits of the store; more would
    /// only wait in its queues, exceed their deadlines there and be sent again.
    /// </summary>
    private const int Concurrent = 256;

    /// <summary>How many of the states that were not written the report names.</summary>
    private const int Named = 10;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    private readonly CancellationTokenSource _begun = new();
    private readonly SemaphoreSlim _slots = new(Concurrent);

    /// <summary>The keys whose last write failed during the stop: at most those of the active grains.</summary>
    private readonly ConcurrentDictionary<string, bool> _failed = new();
    private CancellationToken _timeout;
    private volatile bool _hasBegun;
    private volatile bool _isStoreGone;
    private volatile string? _reason;
    private bool _wasCutShort;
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

    /// <summary>Stages stop in descending order.</summary>
    public void Participate(ISiloLifecycle lifecycle)
    {
        if (life is not null) InterruptedStart.Watch(life);
        OnStop(ServiceLifecycleStage.Active + 2, BeginAsync);
        OnStop(ServiceLifecycleStage.GrainDeactivation - 1, AwaitWritesAsync);
        OnStop(ServiceLifecycleStage.First, _ => ReportAsync());

        void OnStop(int stage, Func<CancellationToken, Task> stop) =>
            lifecycle.Subscribe(nameof(SiloStop), stage, _ => Task.CompletedTask, stop);
    }

    /// <param name="timeout">The host's shutdown timeout.</param>
    public Task BeginAsync(CancellationToken timeout)
    {
        _timeout = timeout;
        _hasBegun = true;
        return _begun.CancelAsync();
    }

    /// <summary>Runs work in the background, and cancels it when the stop begins.</summary>
    public void RunUntilStop(Func<CancellationToken, Task> work) => Task.Run(() => work(Begun), Begun).Ignore();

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
    public void BeginWrite() => Interlocked.Increment(ref _writing);

    /// <param name="failure">Null if the state was written.</param>
    public void EndWrite(string key, Exception? failure)
    {
        if (HasBegun && failure is null) _failed.TryRemove(key, out _);
        if (HasBegun && failure is not null) (_failed[key], _reason) = (true, _reason ?? failure.Message);
        Interlocked.Decrement(ref _writing);
    }

    public void Dispose() => _begun.Cancel();

    /// <summary>Orleans waits neither beyond its DeactivationTimeout nor for a write that is not awaited.</summary>
    private async Task AwaitWritesAsync(CancellationToken timeout)
    {
        while (Volatile.Read(ref _writing) > 0 && !timeout.IsCancellationRequested)
            await Task.Delay(Pause, RealTime.Clock, CancellationToken.None);
        _wasCutShort = timeout.IsCancellationRequested;
    }

    private Task ReportAsync()
    {
        var (open, failed) = (Volatile.Read(ref _writing), _failed.Keys);
        if (open + failed.Count > 0)
            logger.StatesNotWritten(
                open + failed.Count, failed.Count == 0 ? "" : $" ({string.Join(", ", failed.Take(Named))}"
                    + (open + failed.Count > Math.Min(failed.Count, Named) ? ", ...)" : ")"),
                _reason ?? "The store has not answered in time.");
        if (_wasCutShort) logger.StopCutShort();
        return Task.CompletedTask;
    }
}
