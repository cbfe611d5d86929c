namespace OrleansKv.Simulation;

/// <summary>
/// Notices a step of a simulation that never returns, such as a loop that waits for simulated time without yielding.
/// A thread cannot be stopped, so the process ends, with the seed.
/// </summary>
internal sealed class Watchdog : IDisposable
{
    /// <summary>In real time. A step takes microseconds, and seconds at worst on an overloaded machine.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    private readonly Timer _timer;

    /// <param name="steps">The number of steps that the run has begun.</param>
    public Watchdog(int seed, Func<long> steps)
        : this(seed, steps, Patience, Environment.FailFast)
    {
    }

    /// <param name="end">Gets the message once no step has begun for the time of the patience.</param>
    public Watchdog(int seed, Func<long> steps, TimeSpan patience, Action<string> end)
    {
        var (seen, lookedAt) = (-1L, 0L);
        _timer = new(
            _ =>
            {
                // After the process was suspended, the timer fires twice in a row.
                var time = Environment.TickCount64;
                if (time - Interlocked.Exchange(ref lookedAt, time) < patience.TotalMilliseconds / 2) return;
                if (steps() is var now && Interlocked.Exchange(ref seen, now) == now)
                    end($"A step of the simulation never returns.\nrepeat: ./test.sh --seed {seed}");
            },
            null, patience, patience);
    }

    public void Dispose() => _timer.Dispose();
}
