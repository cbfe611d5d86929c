using OrleansKv.Simulation.Shells;

namespace OrleansKv.Simulation.Slowness;

/// <summary>A lasting fault that leaves every node answering at least one other.</summary>
/// <param name="Begin">Afflicts one victim. A fault that repeats itself ends with the token.</param>
internal sealed record SlowFault(Action<ShellWorld, ShellNode, CancellationToken> Begin)
{
    /// <summary>By the name of its theme.</summary>
    public static readonly Dictionary<string, SlowFault> All = new()
    {
        ["throttled"] = new((world, node, end) => Throttle(world, node, pause: 600, end)),
        ["starved"] = new((world, node, end) => Throttle(world, node, pause: 1400, end)),
        ["far"] = OnLinks(inbound: new(Delay: 150), outbound: new(Delay: 150)),
        ["congested"] = OnLinks(inbound: new(BytesPerSecond: 1500), outbound: default),
        ["slow-to-send"] = OnLinks(inbound: default, outbound: new(Delay: 400)),
        ["lossy"] = OnLinks(inbound: new(Loss: 0.2), outbound: new(Loss: 0.2)),
        ["hung-reads"] = new((_, node, _) => HangReads(node)),
        ["two-throttled"] = new((world, node, end) => Throttle(world, node, pause: 600, end))
        {
            Voters = 5,
            Victims = 2,
        },
        ["cut-off"] = new((world, node, _) => CutAllButOneLink(world, node)) { Voters = 5, IsNamed = false },
    };

    /// <summary>The size of the cluster; null: the seed draws it.</summary>
    public int? Voters { get; init; }

    public int Victims { get; init; } = 1;

    /// <summary>Whether the status names the victims as slow.</summary>
    public bool IsNamed { get; init; } = true;

    /// <summary>Lets the node run for 50 ms after each pause, as a processor quota does.</summary>
    public static void Throttle(ShellWorld world, ShellNode node, long pause, CancellationToken end)
    {
        if (end.IsCancellationRequested) return;
        node.Process!.Pause(pause);
        world.Loop.After(pause + 50, () => Throttle(world, node, pause, end));
    }

    /// <summary>Ends the faults of links and disks.</summary>
    public static void End(ShellWorld world)
    {
        world.Heal();
        world.Network.SlowLinks.Clear();
        foreach (var node in world.Nodes)
        {
            node.Disk.HasNoCache = false;
            node.Disk.ReadTime = 0;
        }
    }

    private static SlowFault OnLinks(SlowLink inbound, SlowLink outbound) => new((world, node, _) =>
    {
        foreach (var other in world.Nodes)
        {
            world.Network.SlowLinks[(other.Id, node.Id)] = inbound;
            world.Network.SlowLinks[(node.Id, other.Id)] = outbound;
        }
    });

    private static void HangReads(ShellNode node)
    {
        node.Disk.HasNoCache = true;
        node.Disk.ReadTime = 15_000;
    }

    private static void CutAllButOneLink(ShellWorld world, ShellNode node)
    {
        foreach (var other in world.Nodes.Where(other => other != node).Skip(1)) world.Cut(node.Id, other.Id);
    }
}
