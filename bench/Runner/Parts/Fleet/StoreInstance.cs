using System.Net;
using OrleansKv.Client;

namespace OrleansKv.Runner.Parts;

/// <summary>An instance with the .NET client over HTTP.</summary>
internal sealed class StoreInstance : IInstance
{
    private readonly HttpKeyValueClient _client;

    /// <param name="nodes">With only one, the client stays there, and does not poll the status.</param>
    public StoreInstance(IReadOnlyList<IPEndPoint> nodes)
    {
        var options = new OrleansKvHttpOptions { LearnNodes = nodes.Count > 1 };
        foreach (var node in nodes) options.Nodes.Add($"{node}");
        _client = new(options);
    }

    public Task PutAsync(string key, string value) => _client.SetStringAsync(key, value);

    public async Task<int?> TryListAsync(string prefix)
    {
        try
        {
            return await _client.ListAsync(prefix, values: true).CountAsync();
        }
        catch (StoreUnavailableException)
        {
            return null;
        }
    }

    public IAsyncEnumerable<Seen> WatchAsync(string prefix, string? after, CancellationToken stop) =>
        EventsAsync(prefix, new() { ResumeAfter = after }, stop);

    public IAsyncEnumerable<Seen> DiscoverAsync(string prefix, CancellationToken stop) =>
        EventsAsync(prefix, new() { Snapshot = true, SkipRenewals = true }, stop);

    public Task RegisterAsync(string key, TimeSpan life) =>
        _client.SetStringAsync(key, key, new() { TimeToLive = life });

    public async Task RenewAsync(string key, TimeSpan life) => (await _client.TryTouchAsync(key, life)).OrThrow(key);

    public async Task WithLockAsync(string name, Func<Task> work)
    {
        await using var lease = await _client.AcquireLockAsync(name);
        await work();
    }

    public void Dispose() => _client.Dispose();

    private IAsyncEnumerable<Seen> EventsAsync(string prefix, WatchOptions options, CancellationToken stop) =>
        _client.WatchAsync(prefix, options, stop)
            .Where(e => e is StoreEvent.Put or StoreEvent.Ready or StoreEvent.Synced)
            .Select(e => new Seen((e as StoreEvent.Put)?.Key, e.Token));
}
