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
/// Every call returns when its effect holds, so a test needs no pauses. After a minute it throws a
/// <see cref="TimeoutException"/> that says what it has waited for.
/// </remarks>
public sealed class OrleansKvTestCluster : IAsyncDisposable
{
    private readonly NodeGroup _group;
    private readonly IHost _clients;
    private int _isDisposed;

    private OrleansKvTestCluster(NodeGroup group)
    {
        _group = group;
        Nodes = [.. group.Nodes.Select(node => new OrleansKvTestNode(group, node))];
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddSingleton(group.Logs).AddSingleton<IHostLifetime, NullLifetime>();
        builder.Services.AddOrleansKv(client => client.UseGateways([.. Gateways]));
        builder.Services.AddKeyedOrleansKvHttp(nameof(ClientOverHttp), o =>
        {
            foreach (var node in Nodes) o.Nodes.Add(node.Url.Authority);
        });
        _clients = builder.Build();
    }

    /// <summary>A, B and C, whether they are running or not.</summary>
    public IReadOnlyList<OrleansKvTestNode> Nodes { get; }

    /// <summary>The first node.</summary>
    public OrleansKvTestNode A => Nodes[0];

    /// <summary>The second node.</summary>
    public OrleansKvTestNode B => Nodes[1];

    /// <summary>The third node.</summary>
    public OrleansKvTestNode C => Nodes[2];

    /// <summary>The addresses for UseGateways in the application, in the order of the nodes.</summary>
    public IReadOnlyList<string> Gateways => [.. _group.Nodes.Select(node => node.Address.Gateway!)];

    /// <summary>A client over Orleans, with the default options.</summary>
    public IKeyValueClient Client => _clients.Services.GetRequiredService<IKeyValueClient>();

    /// <summary>A client over HTTP, with the default options.</summary>
    public IKeyValueClient ClientOverHttp =>
        _clients.Services.GetRequiredKeyedService<IKeyValueClient>(nameof(ClientOverHttp));

    /// <summary>The grains of the store, such as <see cref="OrleansKv.Grains.IKeyGrain"/>.</summary>
    public IGrainFactory Grains => _clients.Services.GetRequiredService<IGrainFactory>();

    /// <summary>How many answers <see cref="LoseAnswers"/> has dropped since the start.</summary>
    public int LostAnswers => _group.Answers.Lost;

    /// <summary>Starts an empty cluster, and connects its clients.</summary>
    /// <param name="logs">Gets the lines of the nodes and the clients; null: nothing is logged.</param>
    public static Task<OrleansKvTestCluster> StartAsync(ILoggerFactory? logs = null) => StartAsync(new NodeGroup(logs));

    /// <summary>The node that has the key's grain, as the running nodes that are not cut off see it.</summary>
    /// <exception cref="InvalidOperationException">There is no such node.</exception>
    public OrleansKvTestNode OwnerOf(string key) => Nodes[_group.OwnerOf(Key.Existing(key)).Number - 1];

    /// <summary>
    /// Drops the answers to the next successful writes of a key, after they were committed. It affects every client,
    /// over Orleans and HTTP, and also batches and transactions. Over HTTP, those count if they ask to change the key,
    /// even if a condition fails.
    /// </summary>
    /// <param name="key">For a push, its prefix.</param>
    /// <param name="count">
    /// A client retries by itself, so one lost answer is invisible to its caller. With <see cref="int.MaxValue"/>, the
    /// outcome is unknown. 0 ends the fault.
    /// </param>
    public void LoseAnswers(string key, int count = 1)
    {
        ArgumentNullException.ThrowIfNull(key);
        ArgumentOutOfRangeException.ThrowIfNegative(count);
        _group.Answers.Lose(key, count);
    }

    /// <summary>Waits until the disks of all running nodes hold the same keys, values and revisions.</summary>
    /// <exception cref="TimeoutException">They do not; the message names a key that differs.</exception>
    public Task WaitUntilReplicasAgreeAsync() => _group.AgreeAsync();

    /// <summary>Ends the clients and the nodes, and deletes their folder.</summary>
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

    /// <remarks>The nodes must not run in the synchronization context of a test framework.</remarks>
    internal static Task<OrleansKvTestCluster> StartAsync(NodeGroup group) => Task.Run(async () =>
    {
        var cluster = new OrleansKvTestCluster(group);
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
