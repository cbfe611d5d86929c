using OrleansKv.Client;

namespace OrleansKv.Providers.Membership;

/// <summary>
/// A lock on the membership table, so that silos that start or stop together update it in turn. Orleans backs off for
/// two to four seconds after a failed compare-and-set of the table, and longer after each further one.
/// </summary>
/// <remarks>
/// The lock is a key that expires. It is only an optimization: a silo that cannot get it proceeds anyway.
/// </remarks>
internal sealed class TableLock(ProviderStore store) : ILifecycleParticipant<ISiloLifecycle>
{
    // The lifecycle stages in which Orleans writes each membership status. ShuttingDown is written when the Active
    // stage stops.
    private const int Joining = ServiceLifecycleStage.AfterRuntimeGrainServices;
    private const int Active = ServiceLifecycleStage.BecomeActive;
    private const int Dead = ServiceLifecycleStage.RuntimeInitialize + 1;

    /// <summary>Write options with a short deadline, so that a store that is down does not hold up shutdown.</summary>
    private static readonly WriteOptions ShortDeadline = new() { Deadline = TimeSpan.FromMilliseconds(500) };

    private static readonly WriteOptions Acquire =
        ShortDeadline with { Condition = Condition.Absent, TimeToLive = TimeSpan.FromSeconds(1) };

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);

    /// <summary>The longest wait for the lock: about as long as Orleans would back off after a conflict.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(3);

    private readonly string _key = $"{ProviderKeys.Cluster(store.ClusterId)}turn";

    /// <summary>
    /// The revision of the lock key while this silo holds it. Not synchronized, because stages run one at a time.
    /// </summary>
    private long? _held;

    /// <summary>
    /// Takes and releases the lock around each stage that writes the table. Stages start in ascending order, and stop
    /// in descending order.
    /// </summary>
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
