namespace OrleansKv.Simulation.Shells;

/// <summary>How long a message takes, and who calls whom.</summary>
internal sealed class ShellNetwork(ShellWorld world)
{
    private const long ConnectTimeout = 1000;

    private readonly List<Connection> _open = [];

    /// <summary>The directions that stay slow, even when the world is calm.</summary>
    public Dictionary<(NodeId From, NodeId To), SlowLink> SlowLinks { get; } = [];

    public long Delay()
    {
        if (world.IsCalm) return world.Dice.Between(0, 2);
        var late = world.Dice.Chance(world.Plan.Late) ? world.Plan.LateBy : 0;
        return world.Dice.Between(0, world.Plan.Delay + late);
    }

    /// <summary>A request on a connection of its own, once there at most, and its answer.</summary>
    public Task<T> CallAsync<T>(End from, ShellNode to, Func<SimulatedServer, Task<T>> there)
    {
        var done = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        from.Process.Schedule(ConnectTimeout, () => done.TrySetException(new IOException("timed out")));
        world.Loop.After(Delay(), () =>
        {
            if (world.IsCut(from.Node.Id, to.Id)) return;
            if (to.Process is { } process) process.Schedule(0, () => _ = AnswerAsync(there));
            else Back(() => done.TrySetException(new HttpRequestException("refused")));
        });
        return done.Task;

        async Task AnswerAsync(Func<SimulatedServer, Task<T>> answer)
        {
            try
            {
                var result = await answer(to.Server ?? throw new HttpRequestException("refused"));
                Back(() => done.TrySetResult(result));
            }
            catch (Exception e) when (e is HttpRequestException or IOException)
            {
                Back(() => done.TrySetException(e));
            }
        }

        void Back(Action action) => world.Loop.After(Delay(), () =>
        {
            if (!world.IsCut(to.Id, from.Node.Id)) from.Process.Schedule(0, action);
        });
    }

    public Connection Connect(End client, End server)
    {
        var connection = new Connection(world, client, server);
        _open.RemoveAll(c => c.IsBroken);
        _open.Add(connection);
        return connection;
    }

    /// <summary>Breaks all streams of a process, so that nothing arrives that is still on its way.</summary>
    public void BreakAll(Process process) => _open.FindAll(c => c.Has(process)).ForEach(c => c.Break());

    /// <summary>Its machine says so to the others, or went down with it.</summary>
    public void Ended(Process process)
    {
        foreach (var connection in _open.Where(c => c.Has(process) && world.Dice.Chance(0.7)).ToList())
            connection.Break();
    }
}

/// <summary>What slows down the streams from one node to another.</summary>
/// <param name="Delay">In milliseconds.</param>
/// <param name="Loss">The share of writes that have to be retransmitted.</param>
/// <param name="BytesPerSecond">The bandwidth of each stream; 0: unlimited.</param>
internal readonly record struct SlowLink(long Delay = 0, double Loss = 0, int BytesPerSecond = 0);

/// <summary>One side of a connection.</summary>
internal sealed record End(ShellNode Node, Process Process);
