using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using OrleansKv.Redis;

namespace OrleansKv.Redis.Tests;

/// <summary>Both doors of a node in a real server, on free ports of the loopback.</summary>
public sealed record RespNode(WebApplication App, string Address, Uri Http, NodeLog Log)
{
    internal Admission Admission => App.Services.GetRequiredService<StoreEngine>().Admission;
}

/// <summary>Tests of the Redis port. At the end of each, every node must have all of its memory back.</summary>
public abstract class RespTest : IAsyncLifetime
{
    private readonly List<RespNode> _nodes = [];
    private readonly List<RespClient> _clients = [];

    protected ScriptedWatch Watch { get; } = new();

    protected LimitOptions Limits { get; } = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        foreach (var client in _clients) client.Dispose();
        foreach (var node in _nodes)
        {
            await node.App.StopAsync().Soon();
            Assert.Equal(0, node.Admission.Bytes);
            var free = Enumerable.Range(0, Limits.MaxRequests + 1).Count(_ => node.Admission.TryRequest());
            Assert.Equal(Limits.MaxRequests, free);
            Assert.Empty(node.Log.Errors);
            await node.App.DisposeAsync();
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

    protected async Task<RespNode> StartAsync(
        IKeyValueStore? store = null, TimeProvider? time = null, ISystemStore? system = null, IWatchable? watch = null)
    {
        time ??= TimeProvider.System;
        var builder = WebApplication.CreateEmptyBuilder(new());
        var (log, listeners) = (new NodeLog(), new List<ListenOptions>());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            kestrel.ConfigureEndpointDefaults(listeners.Add);
            kestrel.Listen(IPAddress.Loopback, 0, RespServer.UseRedis);
            kestrel.Listen(IPAddress.Loopback, 0);
        });
        builder.Logging.AddProvider(log);
        var engine = TestEngine.Over(store ?? new MemoryStore(time), time, Limits, watch ?? Watch, system);
        builder.Services.AddEngine(engine)
            .AddSingleton<IClusterView>(new FixedView()).AddSingleton<IClusterControl>(new ScriptedControl())
            .AddKeyValueApi()
            .AddRedis(new(() => time.GetUtcNow().ToUnixTimeMilliseconds(), _ => _ => { }));
        var app = builder.Build();
        app.MapKeyValueApi();
        await app.StartAsync();
        _nodes.Add(new(app, $"{listeners[0].IPEndPoint}", new($"http://{listeners[1].IPEndPoint}"), log));
        return _nodes[^1];
    }

    /// <param name="node">Null: a new one.</param>
    protected async Task<RespClient> ConnectAsync(RespNode? node = null)
    {
        var client = await RespClient.ConnectAsync((node ?? await StartAsync()).Address);
        lock (_clients) _clients.Add(client);
        return client;
    }
}

/// <summary>A store in memory whose calls a test can hold back, or end otherwise.</summary>
public sealed class HookedStore(IKeyValueStore inner) : IKeyValueStore
{
    public HookedStore() : this(new MemoryStore(TimeProvider.System))
    {
    }

    public IKeyValueStore Inner => inner;

    /// <summary>Stands around each change: it gets the key, the change and what applies it.</summary>
    public Func<string, Change, Func<Task<WriteResult>>, Task<WriteResult>> Change { get; set; } =
        (_, _, apply) => apply();

    /// <summary>Reads wait for it.</summary>
    public Task Readable { get; set; } = Task.CompletedTask;

    public async ValueTask<ReadResult> GetAsync(Key key, Consistency consistency, CancellationToken cancellationToken)
    {
        await Readable;
        return await inner.GetAsync(key, consistency, cancellationToken);
    }

    public ValueTask<WriteResult> ChangeAsync(Key key, Change change, CancellationToken cancellationToken) =>
        new(Change(key.Text, change, () => inner.ChangeAsync(key, change, cancellationToken).AsTask()));

    public ValueTask<WriteResult> ClearAsync(long revisionFloor, CancellationToken cancellationToken) =>
        inner.ClearAsync(revisionFloor, cancellationToken);

    public ValueTask<ListResult> ListAsync(ListQuery query, CancellationToken cancellationToken) =>
        inner.ListAsync(query, cancellationToken);
}
