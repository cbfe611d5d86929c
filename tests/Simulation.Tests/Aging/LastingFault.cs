using OrleansKv.Replication.Peers;
using OrleansKv.Simulation.Shells;
using OrleansKv.Storage;

namespace OrleansKv.Simulation.Aging;

/// <summary>A condition of one node that does not pass by itself.</summary>
/// <param name="Begin">Puts the node into that condition.</param>
internal sealed record LastingFault(Action<ShellWorld, ShellNode> Begin)
{
    /// <summary>By the name of its theme.</summary>
    public static readonly Dictionary<string, LastingFault> All = new()
    {
        ["stays-healthy"] = new((_, _) => { }) { AllowsErasing = true, KeepsShareTerms = true },
        ["stays-dead"] = new((_, node) => node.Crash()),
        ["stays-full"] = new((_, node) => node.Disk.Content.Room = DiskRoom.Full) { AllowsErasing = true },
        ["stays-slow"] = new((_, node) => node.Disk.HangsFor = 300) { AllowsErasing = true },
        ["stays-hung"] = new((_, node) => node.Disk.HangsFor = LastingFaultRun.FaultDuration),
        ["stays-behind"] = new(FallBehind),
        ["stays-busy"] = new(SlowDownAll) { AllowsErasing = true },
    };

    /// <summary>Whether every voter still stores the tombstones, so that erasing must keep up.</summary>
    public bool AllowsErasing { get; init; }

    /// <summary>Whether nearly all keys must be written without a prepare.</summary>
    public bool KeepsShareTerms { get; init; }

    /// <summary>Ends any of the faults.</summary>
    public static void End(ShellWorld world)
    {
        world.Loses = null;
        foreach (var node in world.Nodes)
        {
            node.Disk.HangsFor = 0;
            node.Disk.Content.Room = DiskRoom.Ample;
            if (node.Process is null) node.Start();
        }
    }

    /// <summary>The node misses some seconds. It then votes and owns keys again, but fetches nothing.</summary>
    private static void FallBehind(ShellWorld world, ShellNode node)
    {
        node.Crash();
        world.Loop.After(5000, () =>
        {
            world.Loses = request => request is PeerRequest.Entries;
            node.Start();
        });
    }

    /// <summary>An expiry takes so long that the next one is due before it ends, as under a heavy load.</summary>
    private static void SlowDownAll(ShellWorld world, ShellNode _)
    {
        foreach (var node in world.Nodes) node.Disk.HangsFor = 100;
    }
}
