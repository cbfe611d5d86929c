using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Hosting;
using OrleansKv.Client;
using Xunit.Abstractions;

namespace OrleansKv.Processes;

/// <summary>Clients that were given one address, while every node of a cluster with TLS is exchanged.</summary>
/// <remarks>docs/client.md, Following the cluster.</remarks>
[Collection(WholeMachineCollection.Name)]
public sealed class ExchangeTests(ITestOutputHelper output) : IAsyncLifetime
{
    private const string Name = "test";

    private readonly OwnCluster _cluster = new();
    private readonly List<IHost> _hosts = [];

    private string Certificates => Path.Combine(_cluster.Home, "certs");

    public async Task InitializeAsync()
    {
        var nodes = _cluster.Nodes("ABC").ToDictionary(node => node.Name, node => new
        {
            http = node.Http,
            peer = node.Peer,
            silo = node.Silo,
            gateway = node.Gateway,
        });
        await File.WriteAllTextAsync(_cluster.File, JsonSerializer.Serialize(
            new { nodes, membership = "quorum", tls = new { cluster = Name }, disk = new { reserveMiB = 64 } }));
        foreach (var words in new[] { "certs create", "certs create --client web", "up --detach", "status --wait" })
            await _cluster.OkAsync(words);
    }

    public async Task DisposeAsync()
    {
        foreach (var host in _hosts)
        {
            await host.StopAsync();
            host.Dispose();
        }
        output.WriteLine(_cluster.Log);
        await _cluster.DisposeAsync();
    }

    [LongFact]
    public async Task Writes_watches_and_locks_survive_over_HTTP_and_over_Orleans()
    {
        var token = Path.Combine(_cluster.Home, "web.token");
        await _cluster.OkAsync($"token create web --role write --out {token}");
        using var http = new HttpKeyValueClient(new OrleansKvHttpOptions
        {
            Nodes = { $"https://{_cluster['A'].Http}" },
            CaFile = Path.Combine(Certificates, "ca.crt"),
            Token = (await File.ReadAllTextAsync(token)).Trim(),
        });
        var orleans = await ConnectAsync(
            client => client.UseGateways(_cluster['A'].Gateway),
            ClusterCertificates.OfClient(Certificates, Name, "web"));
        await using FollowingClient first = await FollowingClient.StartAsync(http, "http"),
            second = await FollowingClient.StartAsync(orleans, "orleans");

        // The removed nodes keep running, as they do on other machines.
        await _cluster.OkAsync("node add D E F --instead-of A B C --detach");
        await Poll.UntilAsync("A was removed", () => File.ReadAllText(Path.Combine(_cluster.Home, "A.log"))
            .Contains("it was removed", StringComparison.Ordinal), TimeSpan.FromMinutes(2));
        foreach (var follower in new[] { first, second }) output.WriteLine(await follower.CheckAsync());
    }

    [LongFact]
    public async Task An_open_connection_to_a_gateway_ends_when_the_node_of_its_certificate_is_removed()
    {
        var client = await ConnectAsync(
            orleans => orleans.UseFixedGateways(_cluster['A'].Gateway),
            ClusterCertificates.OfNode(Certificates, Name, NodeId.Parse("C")));
        await client.SetAsync("k", 1);
        await _cluster.OkAsync("node remove C");
        await Assert.ThrowsAnyAsync<KeyValueException>(() => client.SetAsync("k", 2));
        Assert.Equal("1", await _cluster.OkAsync("get k"));
    }

    private async Task<IKeyValueClient> ConnectAsync(Action<IClientBuilder> gateways, ClusterCertificates certificates)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddOrleansKvGrainClient(client => gateways(client.UseOrleansKvTls(certificates)));
        _hosts.Add(builder.Build());
        await _hosts[^1].StartAsync().Soon();
        return _hosts[^1].Services.GetRequiredService<IKeyValueClient>();
    }

    /// <summary>Holds a lock and waits for it a second time, increments a key, and watches that key.</summary>
    private sealed class FollowingClient : IAsyncDisposable
    {
        private readonly CancellationTokenSource _stop = new();
        private readonly ConcurrentQueue<long> _seen = new();
        private readonly IKeyValueClient _client;
        private readonly string _name;
        private readonly LockLease _lease;
        private readonly Task<LockLease> _next;
        private readonly Task _writing;
        private readonly Task _watching;
        private volatile bool _isDone;
        private long _written;
        private TimeSpan _longest;

        private FollowingClient(IKeyValueClient client, string name, LockLease lease)
        {
            (_client, _name, _lease) = (client, name, lease);
            _next = client.AcquireLockAsync(name, cancellationToken: _stop.Token);
            (_writing, _watching) = (Task.Run(WriteAsync), Task.Run(WatchAsync));
        }

        public static async Task<FollowingClient> StartAsync(IKeyValueClient client, string name)
        {
            var follower = new FollowingClient(client, name, await client.AcquireLockAsync(name));
            await follower.ContinueAsync();
            follower._longest = TimeSpan.Zero;
            return follower;
        }

        /// <returns>A line for the report.</returns>
        public async Task<string> CheckAsync()
        {
            await ContinueAsync();
            _isDone = true;
            await _writing;
            await Poll.UntilAsync($"{_name} sees its last write", () => _seen.LastOrDefault() == _written);
            Assert.Equal(_seen.Order(), _seen);

            await _lease.SetAsync($"guarded/{_name}", 1);
            Assert.False(_next.IsCompleted);
            await _lease.DisposeAsync();
            await using var next = await _next.Soon();
            Assert.True(next.Token > _lease.Token);
            return $"{_name}: {_written} increments, the slowest in {_longest.TotalMilliseconds:0} ms";
        }

        public async ValueTask DisposeAsync()
        {
            _isDone = true;
            await _stop.CancelAsync();
            await Task.WhenAll(_writing, _watching, _next).ConfigureAwait(
                ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            await _lease.DisposeAsync();
            _stop.Dispose();
        }

        private async Task ContinueAsync()
        {
            var until = Volatile.Read(ref _written) + 100;
            await Poll.UntilAsync(
                $"{_name} sees 100 more writes",
                () => _seen.LastOrDefault() >= until || _writing.IsCompleted || _watching.IsCompleted);
            foreach (var failed in new[] { _writing, _watching }.Where(task => task.IsCompleted)) await failed;
        }

        private async Task WriteAsync()
        {
            using var breath = new PeriodicTimer(Load.Pause);
            while (!_isDone && await breath.WaitForNextTickAsync())
            {
                var since = Stopwatch.GetTimestamp();
                Assert.Equal(_written + 1, await _client.IncrementAsync($"counter/{_name}"));
                Interlocked.Increment(ref _written);
                if (Stopwatch.GetElapsedTime(since) is var took && took > _longest) _longest = took;
            }
        }

        private async Task WatchAsync()
        {
            await foreach (var e in _client.WatchAsync<long>($"counter/{_name}", cancellationToken: _stop.Token))
                if (e is StoreEvent.Put<long> put)
                    _seen.Enqueue(put.Value);
        }
    }
}
