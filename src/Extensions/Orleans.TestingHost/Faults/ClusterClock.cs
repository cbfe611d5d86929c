using System.Runtime.CompilerServices;
using System.Text;
using OrleansKv.Client;

namespace OrleansKv.TestingHost.Faults;

/// <summary>
/// Advances the wall clock of all test nodes, and the clocks of their clients' lock leases. Writes are paused
/// meanwhile: otherwise a time to live could count from before the jump, or a deadline could pass during it.
/// </summary>
internal sealed class ClusterClock
{
    /// <summary>
    /// The clocks of lock attempts in this process that have not written to any test cluster yet, with their ids.
    /// </summary>
    private static readonly ConditionalWeakTable<LeaseClock, byte[]> Unassigned = [];

    /// <summary>
    /// The clocks of lock attempts that have written to this cluster. An entry is collected with its lease.
    /// </summary>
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

    /// <summary>Serves a write so that it never overlaps a jump of the clock.</summary>
    public async Task<ServedWrite> ServeAsync(IncomingWrite write, Func<Task<ServedWrite>> serve)
    {
        // A claim may be waiting for the very jump, which therefore cannot wait for it.
        if (write.IsClaim) return await serve();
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

    /// <summary>Moves the clocks ahead. Writes must be paused, with none in flight.</summary>
    public void Advance(TimeSpan time)
    {
        // Advance the leases first: a holder must know that it lost its lock before the store gives it to another.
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
    /// Ties a lease's clock to this cluster if the written value contains the lease's id. This works behind any client
    /// wrapper, and leaves the leases of other test clusters alone.
    /// </summary>
    private void AdoptLease(ReadOnlySpan<byte> value)
    {
        foreach (var (clock, id) in Unassigned)
            if (value.IndexOf(id) >= 0 && Unassigned.Remove(clock))
                _leases.Add(clock, id);
    }
}
