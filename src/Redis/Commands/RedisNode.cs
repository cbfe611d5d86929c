using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using OrleansKv.Api;
using OrleansKv.Api.Budgets;
using OrleansKv.Api.Security;
using OrleansKv.Redis.Keys;

namespace OrleansKv.Redis.Commands;

/// <summary>What the Redis port needs to know of its node, and tells it.</summary>
/// <param name="Now">
/// Unix milliseconds from which the store would count a time to live that began now (rule R47). By any earlier clock,
/// PTTL could show more than was set.
/// </param>
/// <param name="Activity">
/// For a connection, what to call with true when it becomes busy and with false when it is idle again.
/// </param>
/// <param name="Requested">Is called for each command on keys.</param>
public sealed record RedisHosting(Func<long> Now, Func<ConnectionContext, Action<bool>> Activity, Action Requested);

/// <summary>What all connections of a node share.</summary>
internal sealed class RedisNode(
    Keyspace keys, KeyEditor editor, ScanCursors cursors, LockScripts scripts, IWatchable watches, IClusterView view,
    Admission admission, Gate gate, IOptions<ApiOptions> options, RedisHosting hosting, TimeProvider time,
    ILoggerFactory logs)
{
    /// <summary>Clients choose commands by the version. This is the first with IFEQ and DELEX.</summary>
    public const string RedisVersion = "8.4.0";

    private long _lastClient;

    public Keyspace Keys => keys;

    public KeyEditor Editor => editor;

    public ScanCursors Cursors => cursors;

    public LockScripts Scripts => scripts;

    public IWatchable Watches => watches;

    public IClusterView View => view;

    public Admission Admission => admission;

    /// <summary>Null: everything is allowed.</summary>
    public TokenCache? Tokens => gate.Tokens;

    public ApiOptions Limits { get; } = options.Value;

    public RedisHosting Hosting => hosting;

    public TimeProvider Time => time;

    public ILogger Log { get; } = logs.CreateLogger("OrleansKv.Redis");

    public ILogger Audit { get; } = logs.CreateLogger("OrleansKv.Audit");

    public long NextClient() => Interlocked.Increment(ref _lastClient);
}

/// <summary>All log messages of this project, with event ids from 280 to 289.</summary>
internal static partial class Log
{
    [LoggerMessage(280, LogLevel.Information, "Requested by {Caller} at {Address}: {Command} on the Redis port")]
    public static partial void Requested(ILogger log, string caller, IPAddress? address, string command);

    [LoggerMessage(281, LogLevel.Error, "Redis command {Command} failed because of an unexpected error")]
    public static partial void CommandFailed(ILogger log, Exception error, string command);
}
