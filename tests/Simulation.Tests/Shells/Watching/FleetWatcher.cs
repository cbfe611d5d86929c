using OrleansKv.Replication;

namespace OrleansKv.Simulation.Shells;

/// <summary>A client inside a node's process that keeps the events of its watch, and the values they show.</summary>
internal sealed class FleetWatcher(TransactionScript script, WatchQuery query)
{
    private Action? _leave;

    public string Prefix => query.Prefix;

    public string? Token { get; private set; } = query.Token;

    /// <summary>The value of each put, and the kind of any other event, without heartbeats.</summary>
    public List<string> Events { get; } = [];

    public Dictionary<Key, string> Values { get; } = [];

    /// <summary>Milliseconds that the client takes for each event.</summary>
    public int Slowness { get; set; }

    /// <summary>Leaves its node, and continues at this one after its last event.</summary>
    public FleetWatcher At(ShellNode node)
    {
        Leave();
        var left = new CancellationTokenSource();
        _leave = () => node.Process!.Run(left.Cancel);
        script.Begin(node, host => FollowAsync(host, left.Token));
        return this;
    }

    public void Leave() => _leave?.Invoke();

    public void Sees(string events)
    {
        script.World.Loop.Run(5000, () => string.Join(' ', Events) == events);
        TransactionScript.Expect(events, string.Join(' ', Events), "the events");
    }

    private async Task<bool> FollowAsync(ReplicaHost host, CancellationToken left)
    {
        var opened = (WatchOpening.Opened)await host.Watches.WatchAsync(query with { Token = Token }, left);
        await foreach (var received in opened.Events.WithCancellation(left))
        {
            left.ThrowIfCancellationRequested();
            Receive(received);
            if (Slowness > 0) await host.Clock.PauseAsync(Slowness, CancellationToken.None);
        }
        return true;
    }

    private void Receive(WatchEvent received)
    {
        Token = received.Token;
        var value = TransactionHistory.TextOf(received.Value);
        if (received.Kind != WatchKind.Idle) Events.Add(value ?? $"{received.Kind}");
        if (received.Kind is WatchKind.Clear or WatchKind.Resync) Values.Clear();
        if (received.Key is not { } key) return;
        if (value is null) Values.Remove(key);
        else Values[key] = value;
    }
}
