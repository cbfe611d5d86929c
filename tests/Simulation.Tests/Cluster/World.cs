using System.Numerics;
using OrleansKv.Consensus;

namespace OrleansKv.Simulation;

/// <summary>
/// One simulated cluster: its clock, its events in the order of their time, its nodes and their network.
/// </summary>
internal sealed class World : SimulatedWorld
{
    private readonly PriorityQueue<Action, (long At, long Order)> _events = new();
    private long _now;
    private long _order;
    private long _steps;
    private readonly Dictionary<Guid, uint> _joined = [];
    private int _disks;
    private int _lostDisks;

    public World(Plan plan, Trace? trace)
        : base(plan.Seed, plan.Voters, plan.Keys, plan.HasSystemKey, trace)
    {
        Plan = plan;
        Chosen = new(plan.Voters);
        Network = new(this);
        Nodes = [.. Enumerable.Range(1, plan.Voters).Select(i => new SimulatedNode(this, new((byte)i)))];
        Names = string.Join(',', Nodes);
        if (!plan.IsFounding) Found();
    }

    public Plan Plan { get; }

    public ChosenLog Chosen { get; }
    public Network Network { get; }
    public IReadOnlyList<SimulatedNode> Nodes { get; }

    /// <summary>The nodes of the cluster file.</summary>
    public string Names { get; }

    /// <summary>The cluster there is; null before it is formed.</summary>
    public ClusterConfiguration? Configuration { get; private set; }

    /// <summary>A majority must keep its disks: what all others lost is lost.</summary>
    public bool MayLoseDisk => Configuration is null
        ? Living.Count() - _lostDisks > Quorum
        : Voters.Count() > Quorum;

    public override long Now => _now;

    /// <summary>All nodes but one that never starts.</summary>
    public IEnumerable<SimulatedNode> Living => Plan.OneIsDead ? Nodes.Take(Nodes.Count - 1) : Nodes;

    /// <summary>The living nodes whose disks count.</summary>
    public IEnumerable<SimulatedNode> Voters => Living.Where(n => n.MayVote);

    /// <summary>Where the key's grain is.</summary>
    public SimulatedNode OwnerOf(Key key) => Nodes[key.Text[^1] % Nodes.Count];

    public SimulatedNode Node(NodeId id) => Nodes[id.Number - 1];

    public Guid NewDiskId() => new(++_disks, 0, 0, new byte[8]);

    /// <summary>
    /// A disk has stored that it belongs to this cluster. Once a majority has, the cluster may serve, and no
    /// majority may ever say another.
    /// </summary>
    public void Joined(NodeId node, ClusterConfiguration configuration)
    {
        var joined = _joined.GetValueOrDefault(configuration.ClusterId) | 1u << node.Number;
        _joined[configuration.ClusterId] = joined;
        if (BitOperations.PopCount(joined) < Quorum) return;
        Configuration ??= configuration;
        if (Configuration.ClusterId != configuration.ClusterId)
            throw new Violation(null, "a second cluster was formed");
    }

    public void LoseDisk(SimulatedNode node)
    {
        _lostDisks++;
        node.Disk.Lose();
    }

    private void Found()
    {
        Configuration = new(Guid.Empty, 1, [.. Nodes.Select(n => new Voter(n.Id, n.Disk.Id))]);
        foreach (var node in Nodes) node.Disk.Found(Configuration);
    }

    public override void After(long delay, Action action) => _events.Enqueue(action, (Now + delay, ++_order));

    /// <summary>Runs until the condition holds, or the time is over.</summary>
    /// <returns>Whether it held.</returns>
    public bool Run(long atMost, Func<bool> until)
    {
        var end = Now + atMost;
        using var watchdog = new Watchdog(Dice.Seed, () => Volatile.Read(ref _steps));
        while (!until())
        {
            if (!_events.TryPeek(out _, out var next) || next.At > end)
            {
                _now = end;
                return until();
            }
            (_now, _steps) = (next.At, _steps + 1);
            _events.Dequeue()();
        }
        return true;
    }

    public override void Acknowledged(Key key, OrleansKv.Change change, long revision) =>
        Chosen.Acknowledged(key, change.Id, revision);

    /// <summary>Here a single clock decides about expiry, so it only matters whether a value has one.</summary>
    public override TimeToLive? TimeToLiveOf(OrleansKv.Change change) =>
        change.Expiry.IsNone ? null : new(0, ClockBounds.None);

    public override void Shown(Key key, long revision, Value value) => Chosen.Shown(key, revision, value);

    public override IReadOnlyList<long> Revisions(Key key, OrleansKv.Change change) =>
        Chosen.Revisions(key, change.Id);
}

/// <summary>Loses, delays, reorders and duplicates what nodes send each other; cuts are one-way.</summary>
internal sealed class Network(World world)
{
    /// <summary>
    /// Hands a message to whichever process lives there when it arrives, perhaps twice, perhaps never.
    /// </summary>
    /// <returns>False if it was lost immediately.</returns>
    public bool Send(NodeId from, NodeId to, Action<Life> arrive)
    {
        if (from == to)
        {
            world.After(0, () => world.Node(to).Arrive(arrive));
            return true;
        }
        if (world.IsCut(from, to)) return false;
        if (!world.IsCalm && world.Dice.Chance(world.Plan.Loss)) return false;
        world.After(Delay(), () => world.Node(to).Arrive(arrive));
        if (!world.IsCalm && world.Dice.Chance(world.Plan.Duplication))
            world.After(Delay(), () => world.Node(to).Arrive(arrive));
        return true;
    }

    private long Delay()
    {
        if (world.IsCalm) return world.Dice.Between(1, 3);
        var late = world.Dice.Chance(world.Plan.Late) ? world.Plan.LateBy : 0;
        return world.Dice.Between(1, world.Plan.Delay + late);
    }
}
