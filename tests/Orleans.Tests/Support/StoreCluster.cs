using System.Collections.Concurrent;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;
using OrleansKv.Api;
using OrleansKv.Hosting;
using OrleansKv.Replication;
using OrleansKv.Storage;
// Silos and replicas share one machine, and tests put faults into the one store: one test at a time.
[assembly: CollectionBehavior(DisableTestParallelization = true)]

namespace OrleansKv.Providers.Tests.Support;

/// <summary>A store that runs elsewhere: three replicas on disks, each behind the HTTP API.</summary>
public sealed class StoreCluster : IAsyncLifetime
{
    public const string Name = "store";

    private readonly TempFolder _folder = new();
    private readonly List<(ReplicaHost Host, ApiServer Api)> _nodes = [];
    private readonly ConcurrentDictionary<string, bool> _endedApplications = [];

    public IEnumerable<string> Addresses => _nodes.Select(node => node.Api.Address);

    /// <summary>What has arrived at any node, oldest first, except for <see cref="IsBackground"/>.</summary>
    public ConcurrentQueue<Request> Requests { get; } = new();

    /// <summary>Answers those requests in place of the API, and may call it. Null: no fault.</summary>
    public Func<HttpContext, Func<Task>, Task>? Fault { get; set; }

    public static bool IsListing(HttpContext context) =>
        context.Request.Path.Value!.EndsWith("/_/keys", StringComparison.Ordinal);

    /// <summary>The change takes effect, but no answer is sent.</summary>
    public static async Task LoseAnswerAsync(HttpContext context, Func<Task> next)
    {
        context.Response.Body = new MemoryStream();
        await next();
        context.Abort();
    }

    /// <summary>As a node without a majority: nothing was applied.</summary>
    public static Task RefuseAsync(HttpContext context, Func<Task> next)
    {
        (context.Response.StatusCode, context.Response.ContentType) = (503, "application/problem+json");
        return context.Response.WriteAsync("""{"type":"urn:orleanskv:not-applied","detail":"no majority"}""");
    }

    public async Task InitializeAsync()
    {
        var addresses = Enumerable.Range(1, 3).ToDictionary(number => new NodeId((byte)number), _ => new NodeAddress(
            FreePorts.NextAddress(), FreePorts.NextAddress(), FreePorts.NextAddress(), FreePorts.NextAddress()));
        foreach (var id in addresses.Keys)
        {
            var folder = _folder[id.ToString()];
            var host = NodeEnvironment.NewReplica(
                new(id, folder, addresses, Patient.Timing), RocksStore.Open(folder, id), NullLoggerFactory.Instance,
                TimeProvider.System, e => Environment.FailFast("A replica failed.", e));
            await host.StartAsync();
            _nodes.Add((host, await ServeAsync(host)));
        }
        await Poll.UntilAsync(
            "the replicas form a cluster at the latest level",
            () => _nodes.All(node => node.Host.IsReady));
    }

    public async Task ClearAsync() => (await _nodes[0].Host.Store.ClearAsync(0, CancellationToken.None)).OrThrow("*");

    public async Task DisposeAsync()
    {
        foreach (var node in _nodes) await node.Api.DisposeAsync();
        await Task.WhenAll(_nodes.Select(node => node.Host.DisposeAsync().AsTask()));
        _folder.Dispose();
    }

    /// <summary>Marks the end of the test that has used this application.</summary>
    public void End(string application) => _endedApplications[application] = true;

    /// <summary>
    /// Whether a request can arrive at any moment: a client's periodic request for the status, or a late one of an
    /// earlier test. It must neither be counted, nor use up a fault that is meant for a call of the test.
    /// </summary>
    private bool IsBackground(HttpRequest request) => request.Path.Value!.Split('/') switch
    {
        ["", "_", "cluster"] => request.Method == "GET",
        ["", "_", "apps", var application, ..] => _endedApplications.ContainsKey(application),
        _ => false,
    };

    private async Task<ApiServer> ServeAsync(ReplicaHost host)
    {
        var view = new View(host);
        var engine = NodeEnvironment.NewEngine(host, new());
        var server = new ApiServer(engine) { View = view, Control = view, Intercept = AnswerAsync };
        await server.StartAsync();
        return server;
    }

    private Task AnswerAsync(HttpContext context, Func<Task> next)
    {
        if (IsBackground(context.Request)) return next();
        var (request, headers) = (context.Request, context.Request.Headers);
        Requests.Enqueue(new(
            request.Method, Uri.UnescapeDataString(request.Path + request.QueryString),
            $"{headers["Idempotency-Key"]}", headers.IfMatch.Count + headers.IfNoneMatch.Count > 0));
        return Fault is { } fault ? fault(context, next) : next();
    }

    public sealed record Request(string Method, string Target, string Id, bool IsConditional);

    private sealed class View(ReplicaHost host) : IClusterView, IClusterControl
    {
        public ClusterStatus Status => host.Status;

        public async Task<ControlFailure?> ReplaceDiskAsync(NodeId node) =>
            await host.ReplaceAsync(node) is { } refusal ? new(refusal) : null;

        public string? Verify(long bytesPerSecond) => host.Verify(bytesPerSecond);
    }
}

[CollectionDefinition(StoreCluster.Name)]
public sealed class StoreCollection : ICollectionFixture<StoreCluster>;
