using OrleansKv.Storage;

namespace OrleansKv.Simulation.Shells;

/// <summary>
/// Replaces disks that were lost: asks any node, again and again, until the new disk has its vote. Sometimes the old
/// disk comes back then.
/// </summary>
internal sealed class ShellOperator(ShellWorld world)
{
    private ShellNode? _node;

    /// <summary>Disks that were replaced.</summary>
    public int Replaced { get; private set; }

    /// <summary>All disks have a vote, and know it: another one may be lost.</summary>
    public bool IsIdle => _node is null && world.Nodes.All(node => node.HasStoredItsVote);

    /// <summary>The disk of this node may be lost: all have a vote, or it is the one that is being replaced.</summary>
    public bool Expects(ShellNode node) => IsIdle || _node == node;

    public void Replace(ShellNode node)
    {
        if (_node is null) Repeat();
        _node = node;
    }

    private void Repeat() => world.Loop.After(world.Dice.Around(150), () =>
    {
        if (_node is not { } node) return;
        if (node.HasStoredItsVote) End(node);
        else Ask(node);
    });

    private void Ask(ShellNode node)
    {
        var asked = world.Dice.Pick([.. world.Nodes]);
        if (asked is { Process: { IsPaused: false } process, Host: { } host })
            process.Run(() => _ = host.ReplaceAsync(node.Id));
        Repeat();
    }

    private void End(ShellNode node)
    {
        world.Note(null, $"the disk of {node.Id} is replaced");
        _node = null;
        Replaced++;
        // A disk that was lost before it got its vote may still be added, so it is not an old disk.
        var old = node.Disk.Former!;
        if (!HadVote(node.Id, old) || !(world.Plan.UsesOldDisks || world.Dice.Chance(0.5))) return;
        if (world.Plan.UsesOldDisks) DivergedCopies.ClearAlone(old);
        world.StartCopy(node, old);
    }

    private static bool HadVote(NodeId node, MemoryStore disk) =>
        disk.Configuration?.Find(node)?.DiskId == disk.Identity.DiskId;
}
