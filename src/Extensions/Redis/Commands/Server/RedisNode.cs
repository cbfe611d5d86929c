using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;
using OrleansKv.Redis.Scripting;

namespace OrleansKv.Redis.Commands;

/// <summary>The settings and callbacks that the hosting node gives its Redis port.</summary>
/// <param name="Now">
/// Unix milliseconds from which the store would count a time to live that began now (rule R47). By any earlier clock,
/// PTTL could show more than was set.
/// </param>
/// <param name="Activity">
/// Returns a connection's callback, which gets true when the connection becomes busy and false when it is idle.
/// </param>
internal sealed record RedisHosting(Func<long> Now, Func<ConnectionContext, Action<bool>> Activity)
{
    /// <summary>Where clients reach this port; null: a Sentinel cannot name this node.</summary>
    public DnsEndPoint? Address { get; init; }

    /// <summary>Whether a new connection keeps the order only of commands on the same key.</summary>
    public bool OrdersByKey { get; init; }
}

/// <summary>What all connections of a node share.</summary>
internal sealed class RedisNode(
    StoreEngine engine, IClusterView view, RedisHosting hosting, ChannelHub channels, Sentinel sentinel,
    RedisClients clients, RefusedCommands refused, ILoggerFactory logs)
{
    /// <summary>
    /// How the engine treats Redis clients: the node's size limits apply, a burst waits briefly for room before it is
    /// refused, expired keys are hidden, and media types are ignored.
    /// </summary>
    public static readonly FrontEndRules Rules =
        new() { HasNodeLimits = true, WaitsForRoom = true, IgnoresMediaTypes = true };

    public StoreEngine Engine => engine;

    public KeyEditor Editor { get; } = new(engine);

    public ScanCursors Cursors { get; } = new(engine.Ids);

    /// <summary>
    /// The run_id of INFO. It changes at each start, which tells clients that their scripts are no longer cached.
    /// </summary>
    public string RunId { get; } = new Random(engine.Ids.Next().GetHashCode()).GetHexString(40, lowercase: true);

    public ScriptCache Scripts { get; } = new();

    public LongScripts LongScripts { get; } = new(engine.Time);

    public RedisClock Clock { get; } = new(hosting, view, engine.Time);

    public KeyCensus Census { get; } = new(engine, view, hosting);

    public RedisClients Clients => clients;

    public ChannelHub Channels => channels;

    public Sentinel Sentinel => sentinel;

    public RefusedCommands Refused => refused;

    public IClusterView View => view;

    public Admission Admission => engine.Admission;

    public LimitOptions Limits => engine.Options;

    public RedisHosting Hosting => hosting;

    public TimeProvider Time => engine.Time;

    public ILogger Log { get; } = logs.CreateLogger("OrleansKv.Redis");

    public Random NewRandom() => new(engine.Ids.Next().GetHashCode());
}
