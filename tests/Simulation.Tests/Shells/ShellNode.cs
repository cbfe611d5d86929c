using OrleansKv.Consensus;
using OrleansKv.Replication;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Operations;
using OrleansKv.Storage;

namespace OrleansKv.Simulation.Shells;

/// <summary>A machine with a disk; on it a whole replica host lives, or none.</summary>
internal sealed class ShellNode
{
    private readonly ShellWorld _world;
    private readonly Dictionary<(Key, int), ShellGrain> _grains = [];

    public ShellNode(ShellWorld world, NodeId id)
    {
        (_world, Id) = (world, id);
        Disk = new(world, id);
    }

    public NodeId Id { get; }
    public SimulatedDisk Disk { get; }

    /// <summary>Null while it is down.</summary>
    public Process? Process { get; private set; }
    public ReplicaHost? Host { get; private set; }

    /// <summary>Null until it listens.</summary>
    public SimulatedServer? Server { get; set; }

    /// <summary>How far its wall clock is ahead.</summary>
    public long ClockError { get; private set; }

    /// <summary>Its disk is the one the cluster knows, as far as there is a cluster.</summary>
    public bool IsVoter =>
        !Disk.WentBackward && (_world.Witness.Cluster is not { } cluster || cluster.Find(Id)?.DiskId == Disk.Id);

    /// <summary>Its disk has stored the newest configuration, which is stable and gives it a vote.</summary>
    public bool HasStoredItsVote =>
        Disk.Content.Configuration is { IsJoint: false } stored && stored.HasMember(Id, Disk.Id)
        && stored.Equals(_world.Witness.Cluster);

    public void Start()
    {
        var process = new Process(_world.Loop);
        var machine = new SimulatedMachine(_world, this, process);
        var store = Disk.Open(() => machine.Writer!.Fiber, () => Process == process ? Host?.Seen : null);
        Process = process;
        _world.Note(null, $"{Id} starts, boot {store.Identity.Boot}");
        process.Run(() =>
        {
            // The simulation itself asks for comparisons: see ShellVerifier.
            var options = new ReplicaOptions(Id, _world.Addresses, _world.Plan.Timing) { VerifyBytes = 0 };
            var time = new SimulatedTime(_world.Loop, process, () => ClockError);
            Host = new(
                options, store, new NotedLogs(_world), time, e => Died(process, e), null,
                _world.Dice.Random.Next(), machine);
            if (_world.Plan.HasGrains) Host.Store.Grains = new ShellGrains(_world, this);
            Host.Driver.PageRows = Host.CatchUp.PageRows = 1 + (_world.Plan.Seed % 4);
            if (_world.Plan.HasRanges) Host.Replica.Runs.ShortestRun = 1;
            var starting = Host.StartAsync();
            if (!starting.IsCompletedSuccessfully)
                _world.Fail(new Violation(null, $"{Id} does not start: {starting.Exception}"));
        });
    }

    public void Crash()
    {
        _world.Note(null, $"{Id} crashes");
        Disk.Crash();
        Stop();
    }

    public void LoseDisk()
    {
        _world.Note(null, $"{Id} loses its disk");
        Stop();
        Disk.Lose();
    }

    /// <summary>Its disk loses its newest changes, or its folder is replaced by an older copy.</summary>
    public void GoBackward(MemoryStore version)
    {
        _world.Note(null, $"{Id} goes back to boot {version.Identity.Boot}, change {version.LastChange}");
        if (Process is not null) Crash();
        Disk.Restore(version);
    }

    public void SetClock(long error)
    {
        _world.Note(null, $"{Id}'s clock jumps to {error}");
        ClockError = error;
    }

    /// <summary>The activation of a key on this node; number 1 is a second one of the same grain.</summary>
    public ShellGrain Grain(Key key, int number)
    {
        if (!_grains.TryGetValue((key, number), out var grain))
            grain = _grains[(key, number)] = new(key, Host!, isDuplicate: number > 0);
        var giveUp = _world.Plan.GiveUp;
        if (giveUp > 0 && _world.Dice.Chance(giveUp))
            _world.Loop.After(_world.Dice.Around(_world.Plan.ThinkTime), () => GiveUp(key, number, grain));
        return grain;
    }

    /// <summary>Whatever it does; the next call makes another.</summary>
    private void GiveUp(Key key, int number, ShellGrain grain)
    {
        if (_grains.GetValueOrDefault((key, number)) != grain) return; // gone already, or of a life before
        _grains.Remove((key, number));
        Process!.Run(grain.GiveUp);
    }

    /// <summary>The effect of a failed disk: the node ends immediately.</summary>
    private void Died(Process process, Exception why)
    {
        if (process.IsOver) return;
        _world.Note(null, $"{Id} ends itself: {why.Message}");
        if (why is not IOException { Message: "The simulated sync failed." })
            _world.Fail(new Violation(null, $"{Id} ended itself: {why}"));
        _world.Loop.After(0, () =>
        {
            if (!process.IsOver) Crash();
        });
    }

    private void Stop()
    {
        _grains.Clear();
        Disk.Remembered.Note(_world, Host?.Seen);
        var process = Process;
        (Process, Host, Server) = (null, null, null);
        process?.Kill();
        if (process is not null) _world.Network.Ended(process);
    }
}

/// <summary>
/// A node's grains, as its silo has them: each key's activation is asked, and now and then a second one.
/// </summary>
internal sealed class ShellGrains(ShellWorld world, ShellNode node) : IKeyGrains
{
    public int Active => 0;

    public NodeId? OwnerOf(Key key) => world.OwnerOf(key).Id;

    public Task<WriteResult> ChangeAsync(Key key, Change change, Deadline deadline) =>
        !world.IsCalm && world.Dice.Chance(world.Plan.GrainFails)
            ? FailAsync(key, change, deadline)
            : Activation(key).ChangeAsync(change, deadline);

    public Task<ReadResult> ReadAsync(Key key, Deadline deadline) => Activation(key).ReadAsync(deadline);

    private Task<WriteResult> FailAsync(Key key, Change change, Deadline deadline)
    {
        var call = new TaskCompletionSource<WriteResult>(TaskCreationOptions.RunContinuationsAsynchronously);
        var (process, dice, most) = (node.Process!, world.Dice, world.Plan.Timing.Operation / 3);
        process.Schedule(dice.Pick(0, dice.Around(most)), () => _ = Activation(key).ChangeAsync(change, deadline));
        process.Schedule(dice.Pick(0, dice.Around(most)), () => call.SetException(new TimeoutException()));
        return call.Task;
    }

    private ShellGrain Activation(Key key) =>
        node.Grain(key, world.Dice.Chance(world.Plan.Duplicate) ? 1 : 0);
}

/// <summary>A key's activation as the Orleans nodes have it: one proposer, until it is given up.</summary>
internal sealed class ShellGrain
{
    private readonly HeldProposer _held;
    private readonly KeyOperations _operations;
    private readonly Key _key;

    /// <param name="isDuplicate">It has a proposer of its own, which competes with that of its node.</param>
    public ShellGrain(Key key, ReplicaHost host, bool isDuplicate)
    {
        _key = key;
        _held = (isDuplicate ? new(host.Cluster, host.Replica) : host.Store.Proposers).Hold(key, _ => { });
        _operations = new(host.Cluster, _held.Proposer);
    }

    /// <summary>What it has begun it ends; nothing more is asked of it.</summary>
    public void GiveUp() => _held.Dispose();

    public Task<WriteResult> ChangeAsync(Change change, Deadline deadline) =>
        _operations.ChangeAsync(_key, change, deadline);

    public Task<ReadResult> ReadAsync(Deadline deadline) => _operations.ReadAsync(_key, deadline);
}
