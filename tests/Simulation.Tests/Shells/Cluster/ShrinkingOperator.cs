using System.Text.RegularExpressions;
using OrleansKv.Consensus;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Reconfiguring;

namespace OrleansKv.Simulation.Shells;

/// <summary>
/// An operator who knows only what the nodes report, and does what their messages say. It shrinks the cluster, stops
/// the removed nodes for good as soon as that is allowed, and leaves them in the cluster file. If two voters remain,
/// one then loses its disk, perhaps while a node that is being added dies. The cluster must serve again.
/// </summary>
internal sealed partial class ShrinkingOperator(ShellWorld world)
{
    private const int PollEvery = 20;
    private const int AskEvery = 150;

    private Phase _phase;
    private NodeSet _remaining;
    private ShellNode? _lost;
    private bool _crashesAtTheEnd;

    private enum Phase
    {
        Forming,
        Removing,
        Shrunk,
        Adding,
        Replacing,
        Done,
    }

    public bool IsDone => _phase == Phase.Done;

    /// <summary>How often a message told the operator to edit the cluster file.</summary>
    public int FileEdits { get; private set; }

    private ShellNode Spare => world.Nodes[^1];

    /// <summary>Whether the statuses allow stopping the removed nodes, by the rule that <c>kv</c> follows.</summary>
    public static bool MayDismiss(ShellWorld world, NodeSet remaining) => world.Nodes.Any(node =>
        node is { Process.IsPaused: false, Host.Status: { Change: null, VotersConfirmed: true, Voters: { } voters } }
        && NodeSet.Of(voters.Select(NodeId.Parse)) == remaining);

    /// <summary>The nodes that a message says to remove from the cluster file.</summary>
    public static NodeSet ToUnlist(string? message) => Unlisting().Match(message ?? "") is { Success: true } found
        ? NodeSet.Of(found.Groups[1].Value.Split(',').Select(NodeId.Parse))
        : default;

    /// <summary>Takes nodes out of the cluster file, and restarts the others with it.</summary>
    public static void Unlist(ShellWorld world, NodeSet gone)
    {
        foreach (var node in world.Nodes.Where(node => !(gone - node.Unlisted).IsEmpty))
        {
            node.Unlisted |= gone;
            if (node.Process is null) continue;
            node.Crash();
            node.Start();
        }
    }

    /// <summary>Whether the first voter has had the end of the change accepted by a peer, and not stored it.</summary>
    public static bool IsEnding(ShellWorld world) => world.Witness.Cluster is { IsJoint: true } change
        && world.Nodes.Skip(1).Any(node => node.Disk.Content.Read(Succession.KeyOf(change))?.Entry?.Value is not null);

    public void Start()
    {
        if (!world.Plan.Shrinks) return;
        _crashesAtTheEnd = world.Dice.Chance(0.5);
        world.Loop.After(AskEvery, Act);
    }

    private void Act()
    {
        _phase = _phase switch
        {
            Phase.Forming => Plan(),
            Phase.Removing => Remove(),
            Phase.Shrunk => LoseDiskOrAdd(),
            Phase.Adding => Add(),
            _ => Replace(),
        };
        if (!IsDone) world.Loop.After(_phase == Phase.Removing ? PollEvery : AskEvery, Act);
    }

    private Phase Plan()
    {
        if (!world.Nodes.All(node => node.HasStoredItsVote)) return Phase.Forming;
        world.AddNodes(world.Plan.Spares);
        _remaining = NodeSet.First(world.Plan.MixesUpFolders ? 2 : world.Dice.Pick(1, 2, 2, 2));
        if (_crashesAtTheEnd) CrashAtTheEnd();
        return Phase.Removing;
    }

    /// <summary>Crashes the node that ends the change, when the removed nodes may know more than it.</summary>
    private void CrashAtTheEnd() => world.Loop.After(1, () =>
    {
        var first = world.Nodes[0];
        if (_phase != Phase.Removing) return;
        if (!IsEnding(world) || first.Process is null)
        {
            CrashAtTheEnd();
            return;
        }
        first.Crash();
        StartLater(first, world.Dice.Between(0, 2000));
    });

    private Phase Remove()
    {
        if (!MayDismiss(world, _remaining))
        {
            if (world.Dice.Chance(0.2)) Ask(VoterChange.To(_remaining));
            return Phase.Removing;
        }
        foreach (var node in world.Nodes.SkipLast(1).Where(node => !_remaining.Contains(node.Id))) node.StopForGood();
        return Phase.Shrunk;
    }

    private Phase LoseDiskOrAdd()
    {
        if (!_remaining.ToArray().All(id => world.Node(id).HasStoredItsVote)) return Phase.Shrunk;
        if (_remaining.Count == 1) return Phase.Done;
        if (world.Dice.Chance(0.5)) return LoseDisk();

        // If this change ended, the two faults that follow would destroy a majority of the disks.
        world.HoldsHandovers = true;
        return Phase.Adding;
    }

    private Phase Add()
    {
        if (world.Witness.Cluster!.IsJoint)
        {
            Spare.StopForGood();
            return LoseDisk();
        }
        Ask(new(Add: NodeSet.Of(Spare.Id)));
        return Phase.Adding;
    }

    private Phase LoseDisk()
    {
        _lost = world.Node(world.Dice.Pick(_remaining.ToArray()));
        _lost.LoseDisk();
        StartLater(_lost, world.Dice.Around(world.Plan.RestartAfter));
        return Phase.Replacing;
    }

    private Phase Replace()
    {
        if (world.Witness.Cluster is { } cluster && cluster.Find(Spare.Id) is null) world.HoldsHandovers = false;
        if (_remaining.ToArray().All(id => world.Node(id).HasStoredItsVote)) return Phase.Done;
        var lost = _lost!;

        // A replacement that the cluster has canceled leaves one voter, and the other node must be added again.
        if (lost.Host is { IsRemoved: true })
        {
            lost.LoseDisk();
            lost.Start();
        }
        var name = NodeSet.Of(lost.Id);
        Ask(lost.Host?.Voters.Standing == Standing.NotAdded ? new(Add: name) : new(Replace: name));
        return Phase.Replacing;
    }

    private void Ask(VoterChange change)
    {
        var asked = world.Node(world.Dice.Pick(_remaining.ToArray()));
        if (asked is { Process: { IsPaused: false } process, Host: { } host }) process.Run(() => _ = FollowAsync());

        async Task FollowAsync()
        {
            // A running node that is only cut off is not removed from the file.
            var gone = ToUnlist((await host.ChangeVotersAsync(change)).Refusal).Where(id => world.Node(id).IsGone);
            if (gone.IsEmpty) return;
            world.Note(null, $"{gone} is removed from the cluster file");
            FileEdits++;
            world.Loop.After(1, () => Unlist(world, gone));
        }
    }

    private void StartLater(ShellNode node, long delay) => world.Loop.After(delay, () =>
    {
        if (node.Process is null) node.Start();
    });

    [GeneratedRegex("remove ([A-Z,]+) from the cluster file")]
    private static partial Regex Unlisting();
}
