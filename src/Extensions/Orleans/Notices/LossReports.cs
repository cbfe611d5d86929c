using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace OrleansKv.Providers.Notices;

/// <summary>
/// Reports grain states that this silo failed to save at deactivation: in the log, the exit code and the store.
/// </summary>
/// <remarks>
/// A stop is recorded as unfinished when it begins, because the process may be killed before it can count. Its end
/// replaces that notice, or deletes it.
/// </remarks>
internal sealed class LossReports(
    NoticeBoard board, Deactivations deactivations, StopDeadline deadline, IHostApplicationLifetime life,
    ILogger<LossReports> logger, StopFile? file = null) : ILifecycleParticipant<ISiloLifecycle>, IHostedLifecycleService
{
    private const int ExitCode = 1;

    private const string RaiseTimeouts =
        "If the store was available, raise HostOptions.ShutdownTimeout, GrainCollectionOptions.DeactivationTimeout and "
        + "the grace period of the orchestrator: docs/grain-state.md, Last states.";

    private const string CheckLog = "The log of the silo has the failures: docs/grain-state.md, Last states.";

    /// <summary>The pause between two reports of a silo that keeps running.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(10);

    /// <summary>The write that tells the store that shutdown has begun; null if none was sent.</summary>
    private Task<bool>? _announcing;

    private SiloNotice? _report;
    private bool _endsProcess;
    private bool _hasCounted;
    private int _lostWhileRunning;

    private static string Now => $"{RealTime.Clock.GetUtcNow():u}";

    private string Key => SiloNotice.Losses + board.Address;

    /// <summary>
    /// Subscribes the reporting steps. Stages stop in descending order, so losses are counted after grains are
    /// deactivated, and logged at the very end.
    /// </summary>
    public void Participate(ISiloLifecycle lifecycle)
    {
        // Upload the previous stop's report early, before silos that start with this one read the reports.
        lifecycle.Subscribe(
            nameof(LossReports), ServiceLifecycleStage.RuntimeStorageServices,
            _ => file?.PostAsync(board) ?? Task.CompletedTask);
        lifecycle.Subscribe(nameof(LossReports), ServiceLifecycleStage.GrainDeactivation - 1, _ =>
        {
            board.Store.Stop.RepeatUntilStop(Pause, _ => ReportWhileRunningAsync());
            return Task.CompletedTask;
        }, CountAsync);
        lifecycle.Subscribe(nameof(LossReports), ServiceLifecycleStage.First, _ => Task.CompletedTask, _ =>
        {
            if (_report is { } report) logger.StatesLost(report.Problem, report.Advice);
            return Task.CompletedTask;
        });
    }

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>
    /// Stores a provisional report before any service stops, in case the process is killed. Also notes whether the
    /// process is exiting: a direct call of the host's StopAsync has not signaled ApplicationStopping yet.
    /// </summary>
    public Task StoppingAsync(CancellationToken cancellationToken)
    {
        if (_hasCounted) return Task.CompletedTask;
        deadline.Follow(cancellationToken);
        _endsProcess = life.ApplicationStopping.IsCancellationRequested;
        var grains = deactivations.Active.Count();
        var unfinished = board.NoticeOf(
            $"The stop that began at {Now} did not finish, so up to {grains} grains may have lost their last states. "
            + "The process was killed, or could no longer reach the store.",
            RaiseTimeouts);
        if (grains > 0) _announcing ??= board.TryPostAsync(Key, unfinished with { Lease = board.Lease });
        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>
    /// Stores and logs the losses of a running silo. If the store fails, they are kept for the next attempt or for
    /// shutdown. Always returns true, to be called again.
    /// </summary>
    public async Task<bool> ReportWhileRunningAsync()
    {
        if (deactivations.Lost.IsEmpty || deactivations.Lost.Count([], 0) is not { } loss) return true;
        var total = _lostWhileRunning + loss.Grains;
        var notice = board.NoticeOf(
            $"Until {Now}, {total} grains that were deactivated in the running silo may have lost their last states. "
            + $"Of the latest, {loss.Details}", CheckLog);
        if (!await board.TryPostAsync($"{Key}/running", notice, EarlierLosses.Kept)) return true;
        logger.StatesLost(notice.Problem, notice.Advice);
        deactivations.Lost.Forget(loss);
        _lostWhileRunning = total;
        return true;
    }

    private static void SetExitCode(object? sender, EventArgs e)
    {
        if (Environment.ExitCode == 0) Environment.ExitCode = ExitCode;
    }

    /// <summary>
    /// Counts the states lost during shutdown, and stores the result. Embedded replicas are still running, since this
    /// silo has not yet recorded that it is dead.
    /// </summary>
    private async Task CountAsync(CancellationToken timeout)
    {
        var openWrites = await board.Store.Stop.AwaitWritesAsync(timeout);
        _hasCounted = true;
        if (deactivations.Lost.Count(deactivations.Active, openWrites) is { } loss)
        {
            _report = board.NoticeOf(
                $"{loss.Grains} grains may have lost their last states when the silo stopped at {Now}: {loss.Details}",
                loss.Late.Count > 0 ? RaiseTimeouts : CheckLog);
            SetExitCode(null, EventArgs.Empty);
            // Main's return value overwrites the exit code, so set it again at exit. Skip that if the program called
            // StopAsync itself: it may be a test that keeps running.
            if (_endsProcess) AppDomain.CurrentDomain.ProcessExit += SetExitCode;
        }
        if (_announcing is not null) await _announcing;
        else if (_report is null) return;
        if (!await board.TryPostAsync(Key, _report) && file is not null) await file.KeepAsync(Key, _report);
    }
}
