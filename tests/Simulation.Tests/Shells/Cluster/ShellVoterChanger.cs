using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Reconfiguring;

namespace OrleansKv.Simulation.Shells;

/// <summary>
/// A careless operator: asks any node for any set of voters, again and again, asks for another set meanwhile, cancels
/// changes, and does not always empty the folder of a removed node before adding it again.
/// </summary>
internal sealed class ShellVoterChanger(ShellWorld world)
{
    private const int MaxAttempts = 12;

    /// <summary>By then no node works on a request any more.</summary>
    private const long Quiet = 3000;

    private int _left = world.Plan.Changes;
    private int _attempts;
    private NodeSet _target;
    private long _askedAt;

    /// <summary>How often the voters became those that it asked for.</summary>
    public int Reached { get; private set; }

    /// <summary>All voters know that they are, and no other configuration may still be chosen.</summary>
    public bool IsIdle => world.Plan.Changes == 0
        || (world.Now > _askedAt + Quiet && world.Voters.ToArray().Select(world.Node).All(HasFinished));

    public void Start()
    {
        if (world.Plan.Changes == 0 || world.Plan.Shrinks || world.IsCalm) return;
        // Until the cluster is formed, a node with another list of nodes is an error of the operator.
        if (world.Nodes.Any(node => node.Disk.Content.Configuration is null))
        {
            world.Loop.After(150, Start);
            return;
        }
        world.AddNodes(world.Plan.Spares);
        world.Repeat(150, Act);
    }

    private bool HasFinished(ShellNode node) => node.HasStoredItsVote
        && node.Disk.Content.Read(Succession.KeyOf(world.Witness.Cluster!))?.Entry?.Value is null;

    private void Act()
    {
        var cluster = world.Witness.Cluster!;
        if (cluster.IsJoint)
        {
            if (world.Dice.Chance(0.04)) Ask(null);
            else if (world.Dice.Chance(0.1)) Ask(VoterChange.To(world.Dice.Chance(0.5) ? _target : AnySet()));
            return;
        }
        if (cluster.Current == _target) (Reached, _attempts, _target) = (Reached + 1, 0, default);
        if (_attempts == 0 && _left > 0) (_target, _attempts, _left) = (AnySet(), MaxAttempts, _left - 1);
        if (_attempts == 0) return;
        _attempts--;
        if (world.Dice.Chance(0.8)) EmptyRemoved(cluster);
        Ask(VoterChange.To(_target));
        if (world.Dice.Chance(0.2)) Ask(VoterChange.To(AnySet()));
    }

    /// <summary>
    /// A removed node may be stopped once a majority of the new voters knows that the change has ended.
    /// </summary>
    private void EmptyRemoved(ClusterConfiguration cluster)
    {
        if (!cluster.ToQuorum().IsMet(cluster.Current.Where(id => world.Node(id).HasStoredItsVote))) return;
        foreach (var node in (_target - cluster.Current).ToArray().Select(world.Node))
        {
            var disk = node.Disk.Content;
            if (disk.Loss is null && disk.Configuration?.HasMember(node.Id, node.Disk.Id) != true) continue;
            node.LoseDisk();
            node.Start();
        }
    }

    private NodeSet AnySet() => NodeSet.Of(world.Nodes.Select(node => node.Id)
        .OrderBy(_ => world.Dice.Random.Next()).Take(world.Dice.Pick(1, 2, 3, 3, 3, 4, 5)));

    /// <param name="change">Null: cancels.</param>
    private void Ask(VoterChange? change)
    {
        var asked = world.Node(world.Dice.Pick(world.Voters.ToArray()));
        if (asked is not { Process: { IsPaused: false } process, Host: { } host }) return;
        world.Note(null, $"{asked.Id} is asked for {change?.Add.ToString() ?? "a cancel"}");
        _askedAt = world.Now;
        process.Run(() => _ = change is null ? host.CancelChangeAsync() : host.ChangeVotersAsync(change));
    }
}
