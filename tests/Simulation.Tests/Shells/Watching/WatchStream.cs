using OrleansKv.Replication;

namespace OrleansKv.Simulation.Shells;

/// <summary>
/// One answer to a client that watches. Events arrive late and in order; those on their way are lost when the client
/// leaves.
/// </summary>
internal sealed class WatchStream(ShellWorld world, Action<WatchEvent> receive)
{
    private readonly Queue<WatchEvent> _sent = new();
    private readonly CancellationTokenSource _left = new();
    private Process? _process;

    /// <summary>The node has ended it, or has itself ended.</summary>
    public bool IsOver { get; private set; }

    public void Open(ShellNode node, WatchQuery query)
    {
        _process = node.Process;
        if (_process is null) IsOver = true;
        else _process.Schedule(world.Network.Delay(), () => _ = ServeAsync(node.Host!, query));
    }

    public void Leave()
    {
        IsOver = true;
        _process?.Schedule(world.Network.Delay(), _left.Cancel);
    }

    private async Task ServeAsync(ReplicaHost host, WatchQuery query)
    {
        try
        {
            var opening = await host.Watches.WatchAsync(query, _left.Token);
            if (opening is WatchOpening.Gone gone) world.Fail(new(null, $"a token does not count: {gone.Reason}"));
            if (opening is WatchOpening.Opened opened) await SendAsync(host, opened.Events);
        }
        catch (OperationCanceledException)
        {
            // The client has left.
        }
        catch (Exception e)
        {
            world.Fail(new(null, $"a watch threw {e}"));
        }
        world.Loop.After(world.Network.Delay(), () => IsOver = true);
    }

    private async Task SendAsync(ReplicaHost host, IAsyncEnumerable<WatchEvent> events)
    {
        // The node has judged the token by now, and the client is slow to ask for the first event.
        if (world.Dice.Chance(0.5)) await PauseAsync(host, world.Dice.Between(1, 1000));
        await foreach (var sent in events.WithCancellation(_left.Token))
        {
            _sent.Enqueue(sent);
            world.Loop.After(world.Network.Delay(), Arrive);
            if (!world.IsCalm && world.Dice.Chance(0.1)) await PauseAsync(host, world.Dice.Around(200));
        }
    }

    private async Task PauseAsync(ReplicaHost host, long time)
    {
        await host.Clock.PauseAsync((int)time, _left.Token);
        _left.Token.ThrowIfCancellationRequested();
    }

    private void Arrive()
    {
        var next = _sent.Dequeue();
        if (!IsOver) receive(next);
    }
}
