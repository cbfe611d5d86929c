using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using OrleansKv.Api;
using OrleansKv.Cli.Clusters;
using OrleansKv.TestKit.Memory;

namespace OrleansKv.Cli.Tests.Support;

/// <summary>
/// Servers A, B, ... with the real HTTP interface over one store in memory, and faults that the test chooses.
/// </summary>
internal sealed class StoreCluster : IAsyncDisposable, IClusterView
{
    private readonly TempFolder _folder = new();
    private readonly List<WebApplication> _servers = [];
    private int _changes;

    /// <summary>The store of all servers.</summary>
    public SetClock Clock { get; } = new();

    public MemoryStore Store => field ??= new(Clock);

    public string ClusterId { get; } = Guid.NewGuid().ToString("N");

    public string Url => _servers[0].Urls.Single();

    /// <summary>Requests other than reads.</summary>
    public int Changes => Volatile.Read(ref _changes);

    /// <summary>Answers instead of the store when it returns true.</summary>
    public Func<HttpContext, Task<bool>> Fault { get; set; } = _ => Task.FromResult(false);

    public ClusterStatus Status => new(
        "A", "up", true, null, ClusterId, 1, Store.Epoch, [new("A", "self", true, null, null, true, 5, 4096, 0)],
        Verification: Verification);

    /// <summary>What a comparison of the replicas finds, given its rate.</summary>
    public Func<long, VerificationStatus> Verify { get; set; } = _ => throw new InvalidOperationException();

    private VerificationStatus? Verification { get; set; }

    public static async Task<StoreCluster> StartAsync(int count = 1, Engine.LimitOptions? limits = null)
    {
        var cluster = new StoreCluster();
        var nodes = new SortedDictionary<string, NodeAddress>(StringComparer.Ordinal);
        for (var i = 0; i < count; i++)
        {
            var server = await cluster.StartServerAsync(limits);
            nodes.Add($"{(char)('A' + i)}", new(new Uri(server.Urls.Single()).Authority, "", "", ""));
        }
        new ClusterFile(nodes, null).Write(cluster._folder["cluster.json"]);
        return cluster;
    }

    public FakeTerminal Terminal(string input = "") =>
        new() { Input = input, Environment = { ["KV_HOME"] = _folder.Path } };

    public string PathOf(string file) => _folder[file];

    /// <summary>Runs a command that is expected to end with 0.</summary>
    public async Task<FakeTerminal> RunAsync(params string[] arguments)
    {
        var terminal = Terminal();
        var code = await terminal.RunAsync(arguments);
        Assert.True(code == 0, $"exit {code}: {terminal.Error}{terminal.Out}");
        return terminal;
    }

    public async Task SetAsync(string key, Value value, long expiresAt = 0)
    {
        var id = new OperationId(1UL << 63, (ulong)Interlocked.Increment(ref _changes));
        var set = Change.Set(id, value, Condition.Always, expiresAt);
        Assert.IsType<WriteResult.Committed>(await Store.ChangeAsync(Key.From(key), set, default));
    }

    public async Task<IReadOnlyList<ListedKey>> ListAsync() =>
        (await Store.ListAsync(new("", null, int.MaxValue - 1), default)).Keys;

    public async ValueTask DisposeAsync()
    {
        foreach (var server in _servers) await server.DisposeAsync();
        _folder.Dispose();
    }

    private async Task<WebApplication> StartServerAsync(Engine.LimitOptions? limits)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Services.AddEngine(TestEngine.Over(Store, Clock, limits)).AddKeyValueApi();
        builder.Services.AddSingleton<IClusterView>(this).AddSingleton<IClusterControl>(new Control(this));
        var server = builder.Build();
        server.Use(AnswerAsync);
        server.MapKeyValueApi();
        await server.StartAsync();
        _servers.Add(server);
        return server;
    }

    private async Task AnswerAsync(HttpContext context, RequestDelegate next)
    {
        if (context.Request.Method is not ("GET" or "HEAD")) Interlocked.Increment(ref _changes);
        if (!await Fault(context)) await next(context);
    }

    private sealed class Control(StoreCluster cluster) : IClusterControl
    {
        public Task<string?> ReplaceDiskAsync(NodeId node) =>
            throw new InvalidOperationException("No test asks for it.");

        public string? Verify(long bytesPerSecond)
        {
            cluster.Verification = cluster.Verify(bytesPerSecond);
            return null;
        }
    }
}
