using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;

namespace OrleansKv.Redis.Commands;

/// <summary>What the Redis port needs to know of its node, and tells it.</summary>
/// <param name="Now">
/// Unix milliseconds from which the store would count a time to live that began now (rule R47). By any earlier clock,
/// PTTL could show more than was set.
/// </param>
/// <param name="Activity">
/// For a connection, what to call with true when it becomes busy and with false when it is idle again.
/// </param>
public sealed record RedisHosting(Func<long> Now, Func<ConnectionContext, Action<bool>> Activity);

/// <summary>What all connections of a node share.</summary>
internal sealed class RedisNode(StoreEngine engine, IClusterView view, RedisHosting hosting, ILoggerFactory logs)
{
    /// <summary>Clients choose commands by the version. This is the first with IFEQ and DELEX.</summary>
    public const string RedisVersion = "8.4.0";

    /// <summary>Its clients expect no refusal in a burst, no expired key, and no type of a string.</summary>
    public static readonly DoorRules Rules =
        new() { HasNodeLimits = true, WaitsForRoom = true, HidesOverdue = true, IgnoresMediaTypes = true };

    private long _lastClient;

    public StoreEngine Engine => engine;

    public KeyEditor Editor { get; } = new(engine);

    public ScanCursors Cursors { get; } = new(engine.Ids);

    public LockScripts Scripts { get; } = new();

    public IClusterView View => view;

    public Admission Admission => engine.Admission;

    public LimitOptions Limits => engine.Options;

    public RedisHosting Hosting => hosting;

    public TimeProvider Time => engine.Time;

    public ILogger Log { get; } = logs.CreateLogger("OrleansKv.Redis");

    public ILogger Audit { get; } = logs.CreateLogger("OrleansKv.Audit");

    public long NextClient() => Interlocked.Increment(ref _lastClient);
}
