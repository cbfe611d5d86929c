using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using OrleansKv.Api;
using OrleansKv.Api.Security;
using OrleansKv.Redis.Keys;

namespace OrleansKv.Redis.Commands;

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
