using OrleansKv.Client;

namespace OrleansKv.Providers.Membership;

/// <summary>
/// Silos that start or stop together take turns at changing their rows. Orleans pauses for two to four seconds after a
/// lost compare-and-set of the table, and longer after each further one.
/// </summary>
/// <remarks>The turn is a key that expires. It only saves time: a silo that does not get it proceeds without.</remarks>
internal sealed class TableLock(ProviderStore store) : ILifecycleParticipant<ISiloLifecycle>
{
    // The stages in which Orleans writes these statuses. When it stops, it writes ShuttingDown in that of Active.
    private const int Joining = ServiceLifecycleStage.AfterRuntimeGrainServices;
    private const int Active = ServiceLifecycleStage.BecomeActive;
    private const int Dead = ServiceLifecycleStage.RuntimeInitialize + 1;

    /// <summary>A store that is down must not delay the stop of a silo.</summary>
    private static readonly WriteOptions ShortDeadline = new() { Deadline = TimeSpan.FromMilliseconds(500) };

    private static readonly WriteOptions Acquire =
        ShortDeadline with { Condition = Condition.Absent, TimeToLive = TimeSpan.FromSeconds(1) };

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);

    /// <summary>About as long as Orleans would pause.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(3);

    private readonly string _key = $"{ProviderKeys.Cluster(store.ClusterId)}turn";

    /// <summary>The revision of the key while this silo has the turn. Stages run one after the other.</summary>
    private long? _held;

    /// <summary>Stages start in ascending order, and stop in descending order.</summary>
    public void Participate(ISiloLifecycle lifecycle)
    {
        Subscribe(Joining - 1, AcquireAsync, null);
        Subscribe(Joining + 1, ReleaseAsync, null);
        Subscribe(Active - 1, AcquireAsync, ReleaseAsync);
        Subscribe(Active + 1, ReleaseAsync, AcquireAsync);
        Subscribe(Dead + 1, null, AcquireAsync);
        Subscribe(Dead - 1, null, ReleaseAsync);

        void Subscribe(int stage, Func<CancellationToken, Task>? start, Func<CancellationToken, Task>? stop) =>
            lifecycle.Subscribe(
                nameof(TableLock), stage, start ?? (_ => Task.CompletedTask), stop ?? (_ => Task.CompletedTask));
    }

    private async Task AcquireAsync(CancellationToken cancellation)
    {
        var start = RealTime.Clock.GetTimestamp();
        var result = await TryChangeAsync(Value.FromText(""), Acquire, cancellation);
        while (result is WriteResult.ConditionFailed && RealTime.Clock.GetElapsedTime(start) < MaxWait)
        {
            await Task.Delay(Pause, RealTime.Clock, CancellationToken.None);
            result = await TryChangeAsync(Value.FromText(""), Acquire, cancellation);
        }
        _held = (result as WriteResult.Committed)?.Revision;
    }

    private async Task ReleaseAsync(CancellationToken cancellation)
    {
        if (_held is not { } revision) return;
        _held = null;
        await TryChangeAsync(null, ShortDeadline with { Condition = Condition.At(revision) }, cancellation);
    }

    /// <returns>Null if it failed or was canceled.</returns>
    private async Task<WriteResult?> TryChangeAsync(Value? value, WriteOptions options, CancellationToken cancellation)
    {
        try
        {
            cancellation.ThrowIfCancellationRequested();
            return await store.TryChangeAsync(_key, value, options, cancellation);
        }
        catch (Exception e) when (e is OrleansException or OperationCanceledException)
        {
            return null;
        }
    }
}
