using OrleansKv.Consensus;
using OrleansKv.Replication;
using OrleansKv.Replication.Peers;
using OrleansKv.Storage;

namespace OrleansKv.Simulation.Shells;

/// <summary>
/// An operator who copies data folders for a test cluster, and later starts them with the production peers: beside the
/// real node, or in its place. Clients use the copies too. None of that may change a voter (rules R172 and R173).
/// </summary>
internal sealed class DivergedCopies(ShellWorld world)
{
    /// <summary>More clears than the clients of a run can send.</summary>
    private const int TestClears = 1000;

    private readonly List<(ShellNode Node, MemoryStore Original, MemoryStore Diverged)> _copies = [];
    private bool _haveRejoined;
    private ShellNode? _displaced;

    /// <summary>How many copies were started with the production peers.</summary>
    public int Started { get; private set; }

    /// <summary>Returns copies of the disks as they would be after running together in a test cluster.</summary>
    /// <param name="shrinks">Whether the test cluster removes the voters that were not copied.</param>
    public static MemoryStore[] Diverge(ShellWorld world, IReadOnlyList<ShellNode> nodes, bool shrinks)
    {
        MemoryStore[] disks = [.. nodes.Select(node => node.Disk.Content.Copy().Restart(world.NewStart()))];
        var names = NodeSet.Of(nodes.Select(node => node.Id));
        foreach (var disk in disks)
        {
            var batch = new StoreBatch();
            foreach (var (id, last) in disks.Where(other => other != disk).Select(o => (o.Identity, o.LastChange)))
                batch.Peers.Add(new(id.Node, id.DiskId, id.Boot, id.Starts.Current.Id, last));
            if (shrinks)
                batch.Configuration = disk.Configuration!.Begin(names, new Dictionary<NodeId, Guid>()).Finish();
            disk.Commit(batch);
            ClearAlone(disk);
        }
        return disks;
    }

    /// <summary>Returns the disk that a node has after a copy of the whole cluster has replaced its old one.</summary>
    /// <param name="replacesAll">Whether the test cluster has replaced the other disks before.</param>
    public static MemoryStore ReplacedInTestCluster(ShellWorld world, ShellNode node, bool replacesAll)
    {
        var disk = new MemoryStore(node.Id, world.NewGuid(), world.NewStart());
        var batch = new StoreBatch { Configuration = world.Witness.Cluster };
        foreach (var other in world.Voters.ToArray().Where(id => id != node.Id).Select(world.Node))
        {
            var copy = other.Disk.Content.Copy().Restart(world.NewStart()).Identity;
            if (replacesAll) Replace(other.Id, world.NewGuid());
            else batch.Peers.Add(new(other.Id, copy.DiskId, copy.Boot, copy.Starts.Current.Id, 0));
        }
        Replace(node.Id, disk.Identity.DiskId);
        disk.Commit(batch);
        return disk;

        void Replace(NodeId id, Guid with) => batch.Configuration =
            batch.Configuration!.Begin(world.Voters, new Dictionary<NodeId, Guid> { [id] = with }).Finish();
    }

    /// <summary>Sends the hello of a real node whose store is not open yet. It omits what the disk has seen.</summary>
    public static void GreetBeforeOpening(ShellWorld world, MemoryStore disk)
    {
        var (id, listed) = (disk.Identity, NodeSet.Of(world.Addresses.Keys));
        var hello = new Hello(id.Node, id.DiskId, $"{listed}", false, disk.Configuration) { Starts = id.Starts };
        foreach (var node in world.Nodes.Where(node => node.Id != id.Node))
            if (node is { Process: { IsPaused: false } process, Host: { } host })
                process.Run(() => _ = host.Local.MeetAsync(hello, isAnswer: false));
    }

    /// <summary>Gives a disk a clear epoch that the cluster never reaches, as a stranded clear of 0.8 does.</summary>
    public static void ClearAlone(MemoryStore disk) =>
        disk.Commit(new() { State = disk.State with { Epoch = disk.State.Epoch + TestClears } });

    /// <summary>Sends reads with the disk's own clear epoch, as non-voters of releases up to 0.9 do.</summary>
    public static void ReadAsOlderRelease(ReplicaHost host, Key key)
    {
        var read = new Request.Read(key, host.Replica.Store.State.Epoch, Ballot.None);
        var epoch = host.Services.Terms.ConfigurationEpoch;
        foreach (var peer in host.Replicas.Links.Skip(1))
        {
            peer.Send(new PeerRequest.Protocol(read) { ConfigurationEpoch = epoch }, _ => { });
            peer.Send(new PeerRequest.GrainRead(read) { ConfigurationEpoch = epoch }, _ => { });
        }
    }

    public void Start()
    {
        if (world.Plan.CopiesFolders) world.Repeat(100, Act);
        if (world.Plan.UsesOldDisks) world.Repeat(200, UseNonVoter);
    }

    /// <summary>Puts the real folder back, and checks that the voters are still the same.</summary>
    public void End()
    {
        if (!world.Plan.CopiesFolders) return;
        PutBack();
        if (world.Witness.Cluster is { ConfigurationEpoch: > 1 })
            throw new Violation(null, "the cluster has taken its voters from a copy");
    }

    private void Act()
    {
        if (_copies.Count == 0) CopyFolders();
        else if (!_haveRejoined) Rejoin();
        else if (world.Dice.Chance(0.1)) PutBack();
    }

    private void CopyFolders()
    {
        if (!world.Nodes.All(node => node.HasStoredItsVote)) return;
        var count = (int)world.Dice.Between(world.Quorum, world.Plan.Voters);
        ShellNode[] nodes = [.. world.Nodes.OrderBy(_ => world.Dice.Random.Next()).Take(count)];
        var diverged = Diverge(world, nodes, shrinks: world.Dice.Chance(0.3));
        _copies.AddRange(nodes.Zip(diverged, (node, disk) => (node, node.Disk.Content.Copy(), disk)));
    }

    /// <summary>Starts copies once the cluster has moved on. Before that, they look like the originals.</summary>
    private void Rejoin()
    {
        if (!_copies.TrueForAll(copy => world.IsKnownToBeOld(copy.Node, copy.Original))) return;
        _haveRejoined = true;

        // Copies beside the real nodes reach only those. If they reached each other, they would be the test cluster.
        if (world.Dice.Chance(0.5))
        {
            Started = (int)world.Dice.Between(1, _copies.Count);
            foreach (var copy in _copies.Take(Started)) world.StartCopy(copy.Node, copy.Diverged);
            return;
        }
        var (node, _, disk) = _copies[0];
        Started = 1;
        _displaced = node;
        world.Note(null, $"{node.Id} is started on its copy");
        if (node.Process is not null) node.Crash();
        node.Disk.SetAsideFor(disk);
        node.Start();
    }

    private void PutBack()
    {
        if (_displaced is not { } node) return;
        _displaced = null;
        world.Note(null, $"{node.Id} gets its own folder back");
        if (node.Process is not null) node.Crash();
        node.Disk.PutBack();
        node.Start();
    }

    /// <summary>Makes a non-voter read as an older release does, or announce a stop with its epoch.</summary>
    private void UseNonVoter()
    {
        var node = world.Dice.Pick([.. world.Copies, .. world.Copies, .. world.Nodes]);
        if (node is not { Process: { IsPaused: false } process, Host: { NoVoteReason: not null } host }) return;
        if (!node.Disk.WentBackward) return;
        var key = world.Dice.Pick([.. world.ClientKeys]);
        if (world.Dice.Chance(0.5)) process.Run(() => ReadAsOlderRelease(host, key));
        else process.Run(() => _ = host.PrepareToStopAsync());
    }
}
