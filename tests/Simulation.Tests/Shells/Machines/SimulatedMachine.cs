using Microsoft.Extensions.Logging;
using OrleansKv.Consensus;
using OrleansKv.Replication;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Simulation.Shells;

/// <summary>What a real host finds under it in one simulated life.</summary>
internal sealed class SimulatedMachine(ShellWorld world, ShellNode node, Process process) : INodeEnvironment
{
    /// <summary>The replica's writer; made when the host is.</summary>
    public SimulatedThread? Writer { get; private set; }

    public IClockMemory ClockMemory => node.ClockMemory;

    public bool SampleSaturation() => node.IsSaturated;

    public IWriterThread Thread(string name) => Writer = new(process);

    /// <summary>The time of a read passes before the work runs, because no simulated thread can wait in it.</summary>
    public void Offload(Action work)
    {
        var varies = world.Plan.ColdRows > 0 && !world.IsCalm;
        process.Schedule(varies ? world.Dice.Between(0, 2 * world.Plan.SyncTime) : node.Disk.ReadTime, work);
    }

    public async Task RunInBackground(Func<Task> loop)
    {
        while (world.Plan.StallsBackground && !world.IsCalm)
        {
            var pause = new TaskCompletionSource();
            process.Schedule(100, pause.SetResult);
            await pause.Task;
        }
        await loop();
    }

    public IReplicaLink Local(IReplicaLink link) => new WatchedLink(link, (request, reply) =>
    {
        if (!process.IsOver) world.Witness.Answered(node, request, reply);
    });

    public IPeerTransport Transport(NodeId peer, string address) =>
        new SimulatedWire(world, node, process, world.Node(peer));

    public IPeerServer Server(ILocalNode self, ILoggerFactory logs) =>
        new SimulatedServer(world, node, process, self, logs);

    /// <summary>
    /// A link that reports its answers. They show both of two accepts of a key in one commit, of which the disk shows
    /// only the later.
    /// </summary>
    private sealed class WatchedLink(IReplicaLink link, Action<PeerRequest.Protocol, Reply> answered)
        : IReplicaLink
    {
        public NodeId Node => link.Node;

        public bool IsReachable => link.IsReachable;

        public bool HasRoom => link.HasRoom;

        public PolicyReport? Policies => link.Policies;

        public void Send(PeerRequest request, Action<PeerReply> reply) => link.Send(request, answer =>
        {
            if ((request, answer) is (PeerRequest.Protocol { Request: Request.Accept } asked, PeerReply.Protocol told))
                answered(asked, told.Reply);
            foreach (var (accept, vote) in WatchedAccepts.Of(request, answer)) answered(accept, vote);
            reply(answer);
        });
    }
}

internal sealed class SimulatedClockMemory : IClockMemory
{
    private SavedReading? _saved;

    public SavedReading? Load() => _saved;

    public Task SaveAsync(SavedReading reading)
    {
        _saved = reading;
        return Task.CompletedTask;
    }
}

internal sealed class SimulatedThread(Process process) : IWriterThread
{
    private bool _isAsleep;
    private bool _isWoken;
    private long _sleeps;

    public Fiber Fiber { get; } = process.NewFiber();

    public void Start(Action run) => Fiber.Start(run);

    public void Sleep(int milliseconds)
    {
        var sleep = ++_sleeps;
        if (milliseconds != Timeout.Infinite)
            process.Schedule(milliseconds, () =>
            {
                if (sleep == _sleeps && _isAsleep) Wake();
            });
        _isAsleep = true;
        if (!_isWoken) Fiber.Yield();
        (_isAsleep, _isWoken) = (false, false);
    }

    public void Wake()
    {
        if (_isWoken) return;
        _isWoken = true;
        if (_isAsleep) process.Schedule(0, Fiber.Resume);
    }

    /// <summary>A process ends by being killed.</summary>
    public void Join() => throw new NotSupportedException();

    public void Dispose()
    {
    }
}

/// <summary>One life's clocks: a monotonic one, and one that tells the hour more or less.</summary>
internal sealed class SimulatedTime(Loop loop, Process process, Func<long> clockError) : TimeProvider
{
    private const long Started = 1_000_000;

    /// <summary>When the machine last booted, which resets its monotonic clock.</summary>
    public long BootedAt { get; init; }

    /// <summary>Milliseconds that the monotonic clock has gained; negative if it has stood still.</summary>
    public Func<long> Gain { get; init; } = () => 0;

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp() => (Started + loop.Now - BootedAt + Gain()) * TimeSpan.TicksPerMillisecond;

    public override DateTimeOffset GetUtcNow() =>
        DateTimeOffset.FromUnixTimeMilliseconds(World.Start + loop.Now + clockError());

    public override ITimer CreateTimer(
        TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new SimulatedTimer(process, () => callback(state));
        timer.Change(dueTime, period);
        return timer;
    }

    private sealed class SimulatedTimer(Process process, Action callback) : ITimer
    {
        private long _version;

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            var version = ++_version;
            if (dueTime != Timeout.InfiniteTimeSpan) Arm(dueTime, period, version);
            return true;
        }

        public void Dispose() => _version++;

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }

        private void Arm(TimeSpan due, TimeSpan period, long version) =>
            process.Schedule((long)Math.Ceiling(due.TotalMilliseconds), () =>
            {
                if (version != _version) return;
                if (period != Timeout.InfiniteTimeSpan) Arm(period, period, version);
                callback();
            });
    }
}

/// <summary>What hosts log, in the trace.</summary>
internal sealed class NotedLogs(ShellWorld world) : ILoggerFactory, ILogger
{
    public ILogger CreateLogger(string categoryName) => this;

    public void AddProvider(ILoggerProvider provider)
    {
    }

    public void Dispose()
    {
    }

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => true;

    /// <summary>An error is a bug that the host survived: it must not be there at all.</summary>
    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception,
        Func<TState, Exception?, string> formatter)
    {
        // A real process would be gone: this one is only unwinding the read during which it was killed.
        if (SynchronizationContext.Current is Process { IsOver: true }) return;
        world.Note(null, $"{formatter(state, exception)}");
        if (logLevel >= LogLevel.Error)
            world.Fail(new Violation(null, $"a host logged {formatter(state, exception)} {exception}"));
    }
}
