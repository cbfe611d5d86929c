using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;
using OrleansKv.Storage;

namespace OrleansKv.Simulation.Shells;

/// <summary>One simulated cluster of real hosts.</summary>
internal sealed class ShellWorld : SimulatedWorld
{
    private readonly List<ShellNode> _copies = [];
    private readonly List<ShellNode> _nodes = [];
    private int _starts;
    private readonly HashSet<OperationId> _shared = [];

    public ShellWorld(ShellPlan plan, Trace? trace)
        : base(plan.Seed, plan.Voters, plan.Keys, plan.HasSystemKey, trace)
    {
        Plan = plan;
        Aging.KnobRun.DrawFor(plan);
        Loop = new(Dice);
        Witness = new(this);
        Network = new(this);
        Operator = new(this);
        Verifier = new(this);
        Watchers = new(this);
        Transactions = new(this);
        Backups = new(this);
        Snapshots = new(this);
        Changer = new(this);
        Shrinker = new(this);
        Copier = new(this);
        Mistaken = new(this);
        Stranding = new(this);
        _nodes.AddRange(NodeSet.First(plan.Voters).ToArray().Select(id => new ShellNode(this, id)));
    }

    public ShellPlan Plan { get; }

    public Loop Loop { get; }
    public Witness Witness { get; }
    public ShellNetwork Network { get; }
    public ShellOperator Operator { get; }
    public ShellVerifier Verifier { get; }
    public ShellWatchers Watchers { get; }

    public TransactionHistory Transactions { get; }
    public ShellBackups Backups { get; }
    public ShellSnapshots Snapshots { get; }
    public ShellVoterChanger Changer { get; }
    public ShrinkingOperator Shrinker { get; }
    public DivergedCopies Copier { get; }
    public MistakenOperator Mistaken { get; }
    public Stranded.StrandingLoad Stranding { get; }
    public IReadOnlyList<ShellNode> Nodes => _nodes;
    public override int NodeCount => _nodes.Count;

    /// <summary>The cluster file.</summary>
    public IReadOnlyDictionary<NodeId, (string Http, string Peer)> Addresses =>
        Nodes.ToDictionary(n => n.Id, n => ("http", $"{n.Id}"));

    /// <summary>The voters by the newest configuration; during a change, the old ones.</summary>
    public NodeSet Voters => Witness.Cluster?.Current ?? NodeSet.First(Plan.Voters);

    /// <summary>How many gets were passed to a grain.</summary>
    public int GrainReads { get; set; }

    /// <summary>For scenarios: no disk has counted its rows, so no handover begins.</summary>
    public bool HoldsHandovers { get; set; }

    /// <summary>For scenarios: catch-up finds nothing. Safety must not depend on it.</summary>
    public bool HidesChanges { get; set; }

    /// <summary>
    /// For scenarios: no replica can reconcile (rule R190), as while a peer is behind. Other rules must hold alone.
    /// </summary>
    public bool PreventsReconciling { get; set; }

    /// <summary>For scenarios: every disk knows the digest of all its rows, whatever the seed.</summary>
    public bool KnowsCensuses { get; set; }

    /// <summary>The requests between nodes that fail.</summary>
    public Func<PeerRequest, bool>? Loses { get; set; }

    /// <summary>For scenarios: the milliseconds for which the reply to a request between nodes is held back.</summary>
    public Func<PeerRequest, long>? DelaysReply { get; set; }

    /// <summary>A node that is reachable, but whose status its peers do not get.</summary>
    public ShellNode? WithoutPongs { get; set; }

    /// <summary>
    /// Nodes on copies of another's folder, under its name: they reach the others and are not reached.
    /// </summary>
    public IReadOnlyList<ShellNode> Copies => _copies;

    public override long Now => Loop.Now;

    protected override long Era => Plan.Era;

    /// <summary>No clock that is right shows more, in Unix milliseconds.</summary>
    public long LatestClock => Start + Plan.Era + Loop.Now + ShellPlan.ClockSkew;

    /// <summary>No clock that is right shows less.</summary>
    public long EarliestClock => Start + Plan.Era + Loop.Now - ShellPlan.ClockSkew;

    /// <summary>The keys that clients see.</summary>
    public IEnumerable<Key> ClientKeys => Keys.Where(key => !key.IsSystem);

    /// <summary>
    /// Whether a request between nodes fails. While changes are hidden, so does a request to reconcile: the empty copy
    /// would pass for proof that nothing is missing (rule R190).
    /// </summary>
    public bool IsLost(PeerRequest request) =>
        Loses?.Invoke(request) == true
        || ((HidesChanges || PreventsReconciling) && request is PeerRequest.Protocol(Request.Seal));

    /// <summary>The value in place once all voters agree; null: there is none.</summary>
    public Entry? Chosen(Key key) => Nodes.First(node => node.IsVoter).Disk.Shows(key).Item2;

    /// <summary>The number of changes that clients saw committed by a bulk call.</summary>
    public int BulkCommits { get; set; }

    /// <summary>Where the key's grain is.</summary>
    public ShellNode OwnerOf(Key key) => Node(Rendezvous.Owner(key.Text, Voters.ToArray())!.Value);

    public ShellNode Node(NodeId id) => Nodes[id.Number - 1];

    /// <summary>Starts empty nodes. The running ones read the longer cluster file, each at its own time.</summary>
    public void AddNodes(int count)
    {
        var running = Nodes.Select(node => (node.Process, node.Host)).ToList();
        for (var i = 0; i < count; i++) _nodes.Add(new(this, new((byte)(_nodes.Count + 1))));
        foreach (var node in _nodes.Skip(running.Count)) node.Start();
        foreach (var (process, host) in running) process?.Schedule(Dice.Around(50), () => host!.SetNodes(Addresses));
    }

    /// <summary>From now on two requests go under this id.</summary>
    public void Share(OperationId id) => _shared.Add(id);

    public bool IsShared(OperationId id) => _shared.Contains(id);

    public Guid NewGuid()
    {
        Span<byte> bytes = stackalloc byte[16];
        Dice.Random.NextBytes(bytes);
        return new(bytes);
    }

    /// <summary>The random id of a start, without randomness.</summary>
    public Guid NewStart() => new(++_starts, 1, 0, new byte[8]);

    /// <summary>Starts a second node on a copy of a folder, or on a disk that was replaced.</summary>
    public void StartCopy(ShellNode of, MemoryStore version)
    {
        var copy = new ShellNode(this, of.Id);
        copy.GoBackward(version);
        _copies.Add(copy);
        copy.Start();
    }

    /// <summary>All other voters would have to know, even after a crash, that this version of a disk is old.</summary>
    public bool IsKnownToBeOld(ShellNode node, MemoryStore version) => Nodes.All(other =>
    {
        if (other == node) return true;
        other.Disk.Remembered.Note(this, other.Host?.Seen);
        return other.Disk.Remembered.Contradicts(node.Id, version);
    });

    public void Fail(Violation violation) => Loop.Fail(violation);

    public override void After(long delay, Action action) => Loop.After(delay, action);

    public override void Acknowledged(Key key, Change change, long revision) =>
        Witness.Acknowledged(key, change, revision);

    public override TimeToLive? TimeToLiveOf(Change change) => change.Expiry.IsNone
        ? Plan.TimeToLiveOf(change.TimeToLive.WholeMilliseconds())
        : new(0, Plan.Precision) { Until = TimeOf(change.Expiry.Milliseconds) };

    public override void Shown(Key key, long revision, Value value) => Witness.Shown(key, revision, value);

    public override IReadOnlyList<long> Revisions(Key key, Change change) => Witness.Revisions(key, change);
}
