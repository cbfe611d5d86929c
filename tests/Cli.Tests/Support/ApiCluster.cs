using System.Text.Json;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using OrleansKv.Api;
using OrleansKv.Cli.Bulk;
using OrleansKv.Cli.Clusters;
using OrleansKv.TestKit.Memory;

namespace OrleansKv.Cli.Tests.Support;

/// <summary>Servers A, B, ... with the real API over one store in memory, and a home that names them.</summary>
internal sealed class ApiCluster : IAsyncDisposable, IClusterControl
{
    private readonly TempFolder _folder = new();
    private readonly List<ScriptedServer> _servers = [];
    private int _changes;
    private ulong _lastId;

    public string Folder => _folder.Path;

    /// <summary>The clock of the store and of all servers.</summary>
    public SetClock Clock { get; } = new();

    public MemoryStore Store => field ??= new(Clock);

    /// <summary>A copy of what the store holds now.</summary>
    public Dictionary<string, (byte[] Bytes, string Type, DateTimeOffset? ExpiresAt)> Entries =>
        ListAsync().Result.ToDictionary(
            each => each.Key.Text,
            each => (each.Entry.Value.Bytes.ToArray(), each.Entry.Value.ContentType, each.Entry.ExpiresAt));

    public string ClusterId => $"{Store.Restores.ClusterId:N}";

    /// <summary>The time in microseconds, to the millisecond: a later restore continues above it.</summary>
    public long Microseconds => Clock.GetUtcNow().ToUnixTimeMilliseconds() * 1000;

    public IReadOnlyList<ScriptedServer> Servers => _servers;

    public ScriptedServer A => Servers[0];

    public ScriptedServer B => Servers[1];

    /// <summary>The number of requests other than reads, at all servers.</summary>
    public int Changes => Volatile.Read(ref _changes);

    /// <summary>Sees every request at any server. Returns true if it has answered in place of the API.</summary>
    public Func<HttpContext, Task<bool>> Fault { get; set; } = _ => Task.FromResult(false);

    /// <summary>The nodes in the status of every server; null: each lists itself, without an address.</summary>
    public IReadOnlyList<NodeStatus>? Listed { get; set; }

    /// <summary>What a comparison of the replicas finds, given its rate.</summary>
    public Func<long, VerificationStatus> Verify { get; set; } = _ => throw new InvalidOperationException();

    public VerificationStatus? Verification { get; private set; }

    public static async Task<ApiCluster> StartAsync(int count = 1, Engine.LimitOptions? limits = null)
    {
        var cluster = new ApiCluster();
        var watches = new MemoryWatches(cluster.Store);
        var nodes = new SortedDictionary<string, NodeAddress>(StringComparer.Ordinal);
        for (var i = 0; i < count; i++)
        {
            var engine = TestEngine.Over(cluster.Store, cluster.Clock, limits, watches);
            var server = new ScriptedServer($"{(char)('A' + i)}", cluster, engine);
            await server.StartAsync();
            cluster._servers.Add(server);
            nodes.Add(server.Name, new(new Uri(server.Address).Authority, "", "", ""));
        }
        new ClusterFile(nodes, null).Write(cluster.PathOf("cluster.json"));
        return cluster;
    }

    public FakeTerminal Terminal(string input = "") =>
        new() { Input = input, Environment = { ["KV_HOME"] = Folder } };

    public string PathOf(string file) => _folder[file];

    /// <summary>Runs a command that is expected to end with 0.</summary>
    public async Task<FakeTerminal> RunAsync(params string[] arguments)
    {
        var terminal = Terminal();
        var code = await terminal.RunAsync(arguments);
        Assert.True(code == 0, $"exit {code}: {terminal.Error}{terminal.Out}");
        return terminal;
    }

    /// <summary>Runs 'kv push', and returns the new position.</summary>
    public async Task<long> PushAsync(string prefix, params string[] options) =>
        SequenceKeys.PositionOf(prefix, $"{(await RunAsync(["push", prefix, "new", .. options])).Out}".Trim())!.Value;

    /// <summary>Stores a value without a request.</summary>
    public Task SetAsync(string key, Value value, long expiresAt = 0) =>
        CommitAsync(key, Change.Set(NextId(), value, Condition.Always, expiresAt));

    /// <inheritdoc cref="SetAsync"/>
    public void Put(string key, byte[] bytes, string type, DateTimeOffset? expiresAt = null) =>
        SetAsync(key, new(bytes, type), expiresAt?.ToUnixTimeMilliseconds() ?? 0).Wait(); // the store never waits

    public Task DeleteAsync(string key) => CommitAsync(key, Change.Delete(NextId()));

    public async Task<IReadOnlyList<ListedKey>> ListAsync() =>
        (await Store.ListAsync(new("", null, int.MaxValue - 1), default)).Keys;

    /// <summary>Sets a fault that lowers the limit of each listing, so that a few keys take several pages.</summary>
    public void ShortenPages(int keys) => Fault = context =>
    {
        var request = context.Features.GetRequiredFeature<IHttpRequestFeature>();
        request.RawTarget = Regex.Replace(
            request.RawTarget, @"(?<=[?&]limit=)\d+", limit => $"{Math.Min(int.Parse(limit.Value), keys)}");
        return Task.FromResult(false);
    };

    /// <summary>
    /// Interrupts an import into A that has saved some progress, and cannot end. What the store holds says nothing
    /// about that progress: the request with the first line may be the slowest.
    /// </summary>
    /// <param name="lastKey">The last of some thousand: no request has both it and one of the first.</param>
    public async Task InterruptImportAsync(string file, string lastKey)
    {
        A.Fault = async context =>
        {
            context.Request.EnableBuffering();
            using var body = new StreamReader(context.Request.Body, leaveOpen: true);
            var isLast = (context.Request.Path + " " + await body.ReadToEndAsync())
                .Contains(lastKey, StringComparison.Ordinal);
            context.Request.Body.Position = 0;
            if (isLast) await Replies.Busy(context);
            return isLast;
        };
        var terminal = Terminal();
        var import = terminal.RunAsync("import", file, "--timeout", "60");
        await Poll.UntilAsync(
            "the first ten lines are saved as done",
            () => import.IsCompleted || (File.Exists(Checkpoint.PathFor(file)) && SavedLines(file) >= 10));
        terminal.Interrupts.Raise();
        Assert.True(await import == 130, $"{terminal.Error}");
        A.Fault = _ => Task.FromResult(false);
    }

    public static long SavedLines(string file) => JsonElement.Parse(File.ReadAllText(Checkpoint.PathFor(file)))
        .GetProperty("done").GetProperty("lines").GetInt64();

    public async ValueTask DisposeAsync()
    {
        foreach (var server in Servers) await server.DisposeAsync();
        _folder.Dispose();
    }

    /// <summary>Counts a request of any server, and applies <see cref="Fault"/> to it.</summary>
    public async Task InterceptAsync(HttpContext context, Func<Task> next)
    {
        if (context.Request.Method is not ("GET" or "HEAD")) Interlocked.Increment(ref _changes);
        if (!await Fault(context)) await next();
    }

    Task<ControlFailure?> IClusterControl.ReplaceDiskAsync(NodeId node) =>
        throw new InvalidOperationException("No test asks for it.");

    string? IClusterControl.Verify(long bytesPerSecond)
    {
        Verification = Verify(bytesPerSecond);
        return null;
    }

    private OperationId NextId() => new(1UL << 63, Interlocked.Increment(ref _lastId));

    private async Task CommitAsync(string key, Change change) =>
        Assert.IsType<Outcome.Committed>(await Store.ChangeAsync(Key.From(key), change, default));
}
