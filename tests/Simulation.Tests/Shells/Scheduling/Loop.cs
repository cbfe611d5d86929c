namespace OrleansKv.Simulation.Shells;

/// <summary>
/// Everything that happens in one simulated cluster, one thing at a time: in the order of its time, and where
/// that is the same, as the dice will have it.
/// </summary>
internal sealed class Loop(Dice dice)
{
    /// <summary>More than this at one millisecond is something that never lets time pass.</summary>
    private const int MostAtOnce = 200_000;

    private readonly PriorityQueue<Action, (long At, int Chance, long Order)> _events = new();
    private readonly int _home = Environment.CurrentManagedThreadId;
    private bool _isHeldUp;
    private long _order;
    private long _steps;
    private int _atOnce;
    private volatile string? _escape;
    private Violation? _broken;

    /// <summary>The one on which the run takes place; null for any.</summary>
    public Processor? Processor { get; set; }

    /// <summary>Milliseconds since the start.</summary>
    public long Now { get; private set; }

    /// <summary>The thread that is allowed to act: the loop's own, or the fiber's it has resumed.</summary>
    public int Thread { get; set; } = Environment.CurrentManagedThreadId;

    public void After(long delay, Action action) =>
        _events.Enqueue(action, (Now + delay, dice.Random.Next(), ++_order));

    /// <summary>Runs until the condition holds, or the time is over.</summary>
    /// <returns>Whether it held.</returns>
    public bool Run(long atMost, Func<bool> until)
    {
        var end = Now + atMost;
        using var watchdog = new Watchdog(dice.Seed, () => Volatile.Read(ref _steps));
        while (!until())
        {
            if (!_events.TryPeek(out _, out var next) || next.At > end)
            {
                Now = Math.Max(Now, end);
                return until();
            }
            _atOnce = next.At == Now ? _atOnce + 1 : 0;
            if (_atOnce > MostAtOnce) throw new Violation(null, "something runs without end and takes no time");
            (Now, _steps) = (next.At, _steps + 1);
            _events.Dequeue()();
            if (_escape is { } stack) throw new InvalidOperationException($"The pool was used:\n{stack}");
            if (_broken is { } violation) throw violation;
        }
        return true;
    }

    /// <summary>
    /// Holds up the code that calls it, in the middle of a step, while everything else continues. The caller must not
    /// hold a lock. Does nothing while other code is held up: that could continue only after this.
    /// </summary>
    public void HoldUp(long time)
    {
        if (_isHeldUp || Environment.CurrentManagedThreadId != _home) return;
        _isHeldUp = true;
        Run(time, () => false);
        _isHeldUp = false;
    }

    /// <summary>Ends the run, also from inside of code that would swallow an exception.</summary>
    public void Fail(Violation violation) => _broken ??= violation;

    /// <summary>
    /// Nothing may come from another thread: its order would not be the seed's. The run fails with the place.
    /// </summary>
    public bool IsMine()
    {
        if (Environment.CurrentManagedThreadId == Thread) return true;
        _escape ??= Environment.StackTrace;
        return false;
    }
}
