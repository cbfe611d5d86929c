using System.Runtime.CompilerServices;
using System.Text;
using OrleansKv.Client;

namespace OrleansKv.TestingHost.Faults;

/// <summary>
/// Advances the time of day of all nodes, together with the clocks of the leases on their locks. The nodes serve no
/// write meanwhile: its time to live could count from before the jump, or its deadline pass in it.
/// </summary>
internal sealed class ClusterClock
{
    /// <summary>The clocks of this process whose claims have reached no cluster yet, with the claims' ids.</summary>
    private static readonly ConditionalWeakTable<LeaseClock, byte[]> Unassigned = [];

    /// <summary>The clocks of the claims that have written to this cluster. An entry ends with its lease.</summary>
    private readonly ConditionalWeakTable<LeaseClock, byte[]> _leases = [];

    private readonly Lock _gate = new();

    /// <summary>Completes when writes may continue; null while they are not paused.</summary>
    private TaskCompletionSource? _resumed;
    private int _waitingWrites;
    private int _activeWrites;
    private long _leadTicks;

    public ClusterClock() => LockClaim.WrapClock = (id, time) =>
    {
        var clock = new LeaseClock(time);
        Unassigned.Add(clock, Encoding.UTF8.GetBytes(id));
        return clock;
    };

    /// <summary>How far the nodes are ahead of the machine's clock.</summary>
    public TimeSpan Lead => TimeSpan.FromTicks(Volatile.Read(ref _leadTicks));

    public bool HasActiveWrites => Volatile.Read(ref _activeWrites) > 0;

    public static bool IsLock(string key) => key.Contains(LockKeys.Prefix, StringComparison.Ordinal);

    /// <summary>Serves a write entirely before a jump, or entirely after it.</summary>
    public async Task<ServedWrite> ServeAsync(IncomingWrite write, Func<Task<ServedWrite>> serve)
    {
        await EnterAsync();
        try
        {
            if (write.Keys is [var key] && IsLock(key)) AdoptLease(write.Body.Span);
            return await serve();
        }
        finally
        {
            lock (_gate) _activeWrites--;
        }
    }

    public void PauseWrites()
    {
        lock (_gate) _resumed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }

    /// <summary>Called while writes are paused, and none is active.</summary>
    public void Advance(TimeSpan time)
    {
        // A holder must have given up before the store can pass its lock on.
        foreach (var (lease, _) in _leases) lease.Advance(time);
        Interlocked.Add(ref _leadTicks, time.Ticks);
    }

    public void ResumeWrites()
    {
        lock (_gate)
        {
            // The waiting writes count as active from now on, so that the next jump cannot overtake them.
            _activeWrites += _waitingWrites;
            _waitingWrites = 0;
            _resumed?.SetResult();
            _resumed = null;
        }
    }

    private Task EnterAsync()
    {
        lock (_gate)
        {
            if (_resumed is null) _activeWrites++;
            else _waitingWrites++;
            return _resumed?.Task ?? Task.CompletedTask;
        }
    }

    /// <summary>
    /// Finds a lease by the id that it writes into its lock. That works behind any wrapper of a client, and leaves the
    /// leases of other test clusters alone.
    /// </summary>
    private void AdoptLease(ReadOnlySpan<byte> value)
    {
        foreach (var (clock, id) in Unassigned)
            if (value.IndexOf(id) >= 0 && Unassigned.Remove(clock))
                _leases.Add(clock, id);
    }
}
