using System.Runtime.CompilerServices;
using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.TestingHost;
using OrleansKv.Client;
using OrleansKv.Hosting.Network;
using OrleansKv.TestingHost.Nodes;

namespace OrleansKv.TestingHost;

/// <summary>
/// Three real nodes in the process of a test, on free ports and in a temporary folder. Each has a replica, the HTTP API
/// and a silo with the key grains, in a <see cref="TestCluster"/>.
/// </summary>
/// <remarks>
/// Every call returns only once it has taken effect, so tests need no sleeps. After a minute it throws a
/// <see cref="TimeoutException"/> that says what it was waiting for.
/// </remarks>
public sealed class OrleansKvTestCluster : IAsyncDisposable
{
    private readonly NodeGroup _group;
    private readonly IHost _clients;
    private int _isDisposed;

    private OrleansKvTestCluster(NodeGroup group, JsonSerializerOptions? json)
    {
        _group = group;
        Nodes = [.. group.Nodes.Select(node => new OrleansKvTestNode(group, node))];
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddSingleton(group.Logs).AddSingleton<IHostLifetime, NullLifetime>();
        builder.Services.AddOrleansKvGrainClient(
            client => client.UseGateways([.. Gateways]), o => o.Json = json ?? o.Json);
        builder.Services.AddKeyedOrleansKvHttp(nameof(ClientOverHttp), ConnectionString, o => o.Json = json ?? o.Json);
        _clients = builder.Build();
    }

    /// <summary>The nodes A, B and C, whether they are running or not.</summary>
    public IReadOnlyList<OrleansKvTestNode> Nodes { get; }

    /// <summary>The first node.</summary>
    public OrleansKvTestNode A => Nodes[0];

    /// <summary>The second node.</summary>
    public OrleansKvTestNode B => Nodes[1];

    /// <summary>The third node.</summary>
    public OrleansKvTestNode C => Nodes[2];

    /// <summary>The addresses for UseGateways in the application, in the order of the nodes.</summary>
    public IReadOnlyList<string> Gateways => [.. _group.Nodes.Select(node => node.Address.Gateway!)];

    /// <summary>
    /// The connection string for the application. It has the HTTP addresses and the gateways, so it works for both
    /// clients and for the Orleans providers.
    /// </summary>
    public string ConnectionString =>
        $"{string.Join(',', Nodes.Select(node => node.Url.Authority))};Gateways={string.Join(',', Gateways)}";

    /// <summary>A client over Orleans, with the default options.</summary>
    public IKeyValueClient Client => _clients.Services.GetRequiredService<IKeyValueClient>();

    /// <summary>A client over HTTP, with the default options.</summary>
    public IKeyValueClient ClientOverHttp =>
        _clients.Services.GetRequiredKeyedService<IKeyValueClient>(nameof(ClientOverHttp));

    /// <summary>The grains of the store, such as <see cref="OrleansKv.Grains.IKeyGrain"/>.</summary>
    public IGrainFactory Grains => _clients.Services.GetRequiredService<IGrainFactory>();

    /// <summary>How many answers <see cref="LoseAnswers"/> has dropped since the start.</summary>
    public int LostAnswers => _group.Faults.LostAnswers;

    /// <summary>Starts an empty cluster, and connects its clients.</summary>
    /// <param name="logs">Receives the logs of the nodes and the clients; null turns logging off.</param>
    public static Task<OrleansKvTestCluster> StartAsync(ILoggerFactory? logs = null) => StartAsync(new NodeGroup(logs));

    /// <inheritdoc cref="StartAsync(ILoggerFactory?)"/>
    /// <param name="json">The application's options, for the typed calls of the cluster's two clients.</param>
    [OverloadResolutionPriority(-1)] // null means no logs
    public static Task<OrleansKvTestCluster> StartAsync(JsonSerializerOptions json, ILoggerFactory? logs = null)
    {
        ArgumentNullException.ThrowIfNull(json);
        return StartAsync(new NodeGroup(logs), json);
    }

    /// <summary>The node that has the key's grain, as the running nodes that are not cut off see it.</summary>
    /// <exception cref="InvalidOperationException">There is no such node.</exception>
    public OrleansKvTestNode OwnerOf(string key) => Nodes[_group.OwnerOf(Key.Existing(key)).Number - 1];

    /// <inheritdoc cref="OwnerOf(string)"/>
    /// <param name="application">The Application option of the client that uses the key.</param>
    public OrleansKvTestNode OwnerOf(string key, string application) =>
        Nodes[_group.OwnerOf(OrleansKvTestNode.KeyOf(key, application)).Number - 1];

    /// <summary>
    /// Ends the next call that writes a key with an unknown outcome, whatever the client's retry policy. Later calls
    /// work, also with the same idempotency key. It affects every client, and also batches and transactions.
    /// </summary>
    /// <param name="key">The key as the client names it, in any application; for a push, its prefix.</param>
    /// <param name="applied">
    /// Whether the write takes effect. If true, the fault hits the next write that commits. If false, the next write
    /// never reaches the store.
    /// </param>
    public void MakeNextWriteUnknown(string key, bool applied)
    {
        ArgumentNullException.ThrowIfNull(key);
        _group.Faults.MakeUnknown(key, applied);
    }

    /// <summary>
    /// Delays the next write of a key until the test releases it, as a slow network would. Reads and other writes of
    /// the key proceed. The writer's timeouts keep running, so release the write within five seconds.
    /// </summary>
    /// <param name="key">The key as the client names it, in any application; for a push, its prefix.</param>
    public HeldWrite HoldNextWrite(string key)
    {
        ArgumentNullException.ThrowIfNull(key);
        return new(_group.Faults.Hold(key));
    }

    /// <summary>
    /// Drops the answers to the next successful writes of a key, after they were committed. It affects every client,
    /// over Orleans and HTTP, and also batches and transactions. Over HTTP, a batch or transaction counts if it asks to
    /// change the key, even if a condition fails.
    /// </summary>
    /// <param name="key">The key as the client names it; for a push, its prefix.</param>
    /// <param name="count">
    /// How many answers to drop; 0 ends the fault. A client retries by itself, so its caller does not notice one lost
    /// answer. With <see cref="int.MaxValue"/>, the outcome is unknown.
    /// </param>
    public void LoseAnswers(string key, int count = 1)
    {
        ArgumentNullException.ThrowIfNull(key);
        ArgumentOutOfRangeException.ThrowIfNegative(count);
        _group.Faults.LoseAnswers(key, count);
    }

    /// <summary>
    /// Moves the store's time ahead, and returns when the keys that are due have expired. It first waits for the writes
    /// in flight, except for held ones. The leases that this process holds on the cluster's locks age as well, as if
    /// their holders had been paused.
    /// </summary>
    /// <param name="time">How far to advance: zero or more, and at most 100 years over all calls.</param>
    public Task AdvanceTimeAsync(TimeSpan time)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(time, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(time, Limits.TimeToLive - _group.Faults.Clock.Lead);
        return _group.AdvanceTimeAsync(time);
    }

    /// <summary>
    /// Prepares a shared cluster for the next test: restarts and heals all nodes that need it, releases held writes,
    /// and cancels lost answers and unknown outcomes. The keys and the store's time stay as they are.
    /// </summary>
    public Task EndFaultsAsync() => _group.EndFaultsAsync();

    /// <summary>Waits until the disks of all running nodes hold the same keys, values and revisions.</summary>
    /// <exception cref="TimeoutException">They do not; the message names a key that differs.</exception>
    public Task WaitUntilReplicasAgreeAsync() => _group.AgreeAsync();

    /// <summary>Stops the clients and the nodes, and deletes their folder.</summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isDisposed, 1) != 0) return;
        await Task.Run(async () =>
        {
            await using var group = _group;
            await _clients.StopAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await ((IAsyncDisposable)_clients).DisposeAsync();
        }).ConfigureAwait(false);
    }

    /// <summary>Starts the nodes and connects the clients, on the thread pool.</summary>
    /// <remarks>The nodes must not run in the synchronization context of a test framework.</remarks>
    internal static Task<OrleansKvTestCluster> StartAsync(
        NodeGroup group, JsonSerializerOptions? json = null) => Task.Run(async () =>
    {
        var cluster = new OrleansKvTestCluster(group, json);
        try
        {
            await group.StartAsync();
            await Waits.ForAsync("the client to connect", cluster._clients.StartAsync());
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    });
}
