namespace OrleansKv.Client.Tests.Locks;

/// <summary>
/// A store and its clients in virtual time, on one thread: every timer and message is a step in one queue, so a seed
/// repeats exactly. The entries change by the store's own rules.
/// </summary>
internal sealed class LockWorld
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(30);

    private readonly PriorityQueue<Action, (TimeSpan At, long Order)> _steps = new();
    private long _order;

    private LockWorld(int seed) => (Random, Store) = (new(seed), new(new StoreClock(this)));

    /// <summary>A change was committed: its key, its result, and the process that sent it.</summary>
    public event Action<string, WriteResult.Committed, Participant>? Committed;

    public TimeSpan Now { get; private set; }

    /// <summary>How far the time of the store is ahead.</summary>
    public TimeSpan Skew { get; set; }

    public Random Random { get; }

    public MemoryStore Store { get; }

    public int Requests { get; set; }

    /// <summary>On a thread without a synchronization context, where every continuation runs inline.</summary>
    public static Task RunAsync(Func<LockWorld, Task> scenario, int seed = 0) => Task.Run(() =>
    {
        var world = new LockWorld(seed);
        var run = scenario(world);
        while (!run.IsCompleted)
        {
            Assert.True(world._steps.TryDequeue(out var step, out var due) && due.At < Limit, "The scenario is stuck.");
            world.Now = due.At;
            step();
        }
        return run;
    });

    public static TimeSpan Seconds(double seconds) => TimeSpan.FromSeconds(seconds);

    public void After(TimeSpan delay, Action step) => _steps.Enqueue(step, (Now + delay, _order++));

    public Task PassAsync(double seconds)
    {
        var passed = new TaskCompletionSource();
        After(Seconds(seconds), passed.SetResult);
        return passed.Task;
    }

    public Participant Join(string name, double timeToLive = 15) => new(this, name, Seconds(timeToLive));

    public ReadResult Read(string key) => Done(Store.GetAsync(Key.From(key), Consistency.Linearizable, default));

    public IReadOnlyList<ListedKey> List(string prefix) => Done(Store.ListAsync(new(prefix, null, 1000), default)).Keys;

    public WriteResult Clear() => Done(Store.ClearAsync(0, default)).ToResult();

    public WriteResult Apply(string key, Value? value, WriteOptions? options, Participant sender)
    {
        var condition = options?.Condition ?? Condition.Always;
        var expires = options?.TimeToLive is { } life ? (StoreTime + life).ToUnixTimeMilliseconds() : 0;
        var id = new OperationId(1UL << 63, (ulong)++_order);
        var change = value is null
            ? Change.Delete(id, condition.Kind == ConditionKind.Revision ? condition.Revision : null)
            : Change.Set(id, value, condition, expires);
        var result = Done(Store.ChangeAsync(Key.From(key), change, default)).ToResult();
        if (result is WriteResult.Committed committed) Committed?.Invoke(key, committed, sender);
        return result;
    }

    private DateTimeOffset StoreTime => DateTimeOffset.UnixEpoch.AddYears(50) + Now + Skew;

    private static T Done<T>(ValueTask<T> task) => task.IsCompleted ? task.Result : throw new NotSupportedException();

    private sealed class StoreClock(LockWorld world) : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => world.StoreTime;
    }
}

/// <summary>
/// The clock of a process that can be stopped. Its steady clock drifts by up to 1%, and its time of day jumps by days.
/// </summary>
internal sealed class ProcessClock(LockWorld world) : TimeProvider
{
    private readonly double _rate = 0.99 + (world.Random.NextDouble() / 50);
    private readonly long _origin = world.Random.Next();
    private TimeSpan _stoppedUntil;

    public bool IsStopped => world.Now <= _stoppedUntil + LockWorld.Seconds(0.001);

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp() => _origin + (long)(world.Now.Ticks * _rate);

    public override DateTimeOffset GetUtcNow() => DateTimeOffset.UnixEpoch.AddDays(world.Random.Next(30_000));

    public void Stop(double seconds) => _stoppedUntil = world.Now + LockWorld.Seconds(seconds);

    /// <summary>What falls due while the process is stopped runs afterwards, in any order.</summary>
    public void After(TimeSpan delay, Action step) => world.After(delay, () =>
    {
        if (world.Now >= _stoppedUntil) step();
        else After(_stoppedUntil - world.Now + TimeSpan.FromTicks(world.Random.Next(100)), step);
    });

    public Task PassAsync(double seconds)
    {
        var passed = new TaskCompletionSource();
        After(LockWorld.Seconds(seconds), passed.SetResult);
        return passed.Task;
    }

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new OneShot(this, () => callback(state));
        timer.Change(dueTime, period);
        return timer;
    }

    private sealed class OneShot(ProcessClock clock, Action fire) : ITimer
    {
        private int _version;

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            var version = ++_version;
            if (dueTime >= TimeSpan.Zero)
                clock.After(dueTime / clock._rate, () =>
                {
                    if (version == _version) fire();
                });
            return true;
        }

        public void Dispose() => _version++;

        public ValueTask DisposeAsync()
        {
            Dispose();
            return default;
        }
    }
}
