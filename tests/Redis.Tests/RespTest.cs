using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using OrleansKv.Redis.Commands;

namespace OrleansKv.Redis.Tests;

/// <summary>Both front ends of a node in a real server, on free ports of the loopback.</summary>
internal sealed record RespNode(ApiServer Server, string Address, NodeLog Log, MemoryPeer Peer)
{
    public WebApplication App => Server.App;

    public Uri Http => new($"http://{Server.Address}");

    public FixedView View => (FixedView)Server.View;

    public RefusedCommands Refused => App.Services.GetRequiredService<RefusedCommands>();

    internal Admission Admission => App.Services.GetRequiredService<StoreEngine>().Admission;
}

/// <summary>Tests of the Redis port. At the end of each, every node must have all of its memory back.</summary>
public abstract class RespTest : IAsyncLifetime
{
    private readonly List<RespNode> _nodes = [];
    private readonly List<RespClient> _clients = [];

    private protected ScriptedWatch Watch { get; } = new();

    protected NodeLog Refusals { get; } = new(LogLevel.Warning);

    protected NodeLog Warnings { get; } = new(LogLevel.Warning);

    private protected LimitOptions Limits { get; } = new();

    /// <summary>Whether the nodes that start from now on keep the order only of commands on the same key.</summary>
    protected bool OrdersByKey { get; set; }

    /// <summary>Milliseconds between the earliest and the latest time of the store.</summary>
    protected long ClockSpread { get; set; }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        foreach (var client in _clients) client.Dispose();
        foreach (var node in _nodes)
        {
            await node.App.StopAsync().Soon();
            Assert.Equal((0, 0), (node.Admission.Bytes, node.Admission.Drafts.Used));
            var free = Enumerable.Range(0, Limits.MaxRequests + 1)
                .Count(_ => node.Admission.TryEnter(Demand.Pipeline) is not null);
            Assert.Equal(Limits.MaxRequests, free);
            Assert.Empty(node.Log.Errors);
            await node.Server.DisposeAsync();
        }
    }

    protected static async Task<T> WhileTimePassesAsync<T>(FakeTimeProvider time, Task<T> task)
    {
        await Poll.UntilAsync("it ends", () =>
        {
            time.Advance(TimeSpan.FromSeconds(2));
            return task.IsCompleted;
        });
        return await task;
    }

    private protected async Task<RespNode> StartAsync(
        IKeyValueStore? store = null, TimeProvider? time = null, ISystemStore? system = null, IWatchable? watch = null)
    {
        time ??= TimeProvider.System;
        var log = new NodeLog();
        var engine = TestEngine.Over(store ?? new MemoryStore(time), time, Limits, watch ?? Watch, system, log);
        var peer = new MemoryPeer($"{(char)('A' + _nodes.Count)}", _nodes);
        var view = new FixedView();
        view.Status = view.Status with { Node = peer.Name };
        var refused = new RefusedCommands(new LoggerFactory([Refusals]));
        var hosting = new RedisHosting(() => time.GetUtcNow().ToUnixTimeMilliseconds() + ClockSpread, _ => _ => { })
        {
            Address = new($"kv-{peer.Name}", 6379),
            OrdersByKey = OrdersByKey,
        };
        ListenOptions redis = null!;
        var server = new ApiServer(engine)
        {
            View = view,
            Configure = builder =>
            {
                builder.Logging.AddProvider(log).AddProvider(Warnings);
                builder.Services.AddRedis(hosting, peer, refused);
                builder.WebHost.ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0, port =>
                {
                    redis = port;
                    port.UseRedis();
                }));
            },
        };
        await server.StartAsync();
        _nodes.Add(new(server, $"{redis.IPEndPoint}", log, peer));
        return _nodes[^1];
    }

    /// <summary>Two nodes of one store. Their time stands still, so that no limit applies on a busy machine.</summary>
    private protected async Task<RespNode[]> StartTwoAsync()
    {
        var time = new FakeTimeProvider(DateTimeOffset.UtcNow);
        var store = new MemoryStore(time);
        return [await StartAsync(store, time), await StartAsync(store, time)];
    }

    /// <param name="node">Null: a new one.</param>
    private protected async Task<RespClient> ConnectAsync(RespNode? node = null)
    {
        var client = await RespClient.ConnectAsync((node ?? await StartAsync()).Address);
        lock (_clients) _clients.Add(client);
        return client;
    }
}

/// <summary>Messages between the nodes of a test.</summary>
internal sealed class MemoryPeer(string name, List<RespNode> nodes) : IPeerMessages
{
    private Func<byte[], Task<byte[]>>? _answer;

    public string Name => name;

    /// <summary>It answers no other node.</summary>
    public bool IsSilent { get; set; }

    /// <summary>How often it has asked the others.</summary>
    public int Rounds { get; private set; }

    public async Task<IReadOnlyDictionary<string, byte[]>> AskAllAsync(byte[] message)
    {
        Rounds++;
        MemoryPeer[] others = [.. nodes.Select(node => node.Peer).Where(peer => peer != this && !peer.IsSilent)];
        var answers = await Task.WhenAll([.. others.Select(peer => peer._answer!(message))]);
        return others.Select(peer => peer.Name).Zip(answers).ToDictionary();
    }

    public void Listen(Func<byte[], Task<byte[]>> answer) => _answer = answer;
}
