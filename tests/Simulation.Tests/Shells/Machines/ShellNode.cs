using OrleansKv.Consensus;
using OrleansKv.Replication;
using OrleansKv.Replication.Cluster;
using OrleansKv.Storage;

namespace OrleansKv.Simulation.Shells;

/// <summary>A machine with a disk; on it a whole replica host lives, or none.</summary>
internal sealed class ShellNode
{
    private readonly ShellWorld _world;
    private long _gain;

    public ShellNode(ShellWorld world, NodeId id)
    {
        (_world, Id) = (world, id);
        Disk = new(world, id);
    }

    public NodeId Id { get; }
    public SimulatedDisk Disk { get; }

    /// <summary>
    /// Whether the node stands for a release before 2.0. It runs today's code, but exchanges hellos only with other
    /// such nodes. <c>UpgradeTests</c> has the real releases. Changed only while the node is down.
    /// </summary>
    public bool IsOlder { get; set; }

    /// <summary>Null while it is down.</summary>
    public Process? Process { get; private set; }
    public ReplicaHost? Host { get; private set; }

    /// <summary>The nodes that its cluster file leaves out at the next start.</summary>
    public NodeSet Unlisted { get; set; }

    /// <summary>Null if the node is an embedded one.</summary>
    public ShellSilo? Silo { get; private set; }

    /// <summary>Null until it listens.</summary>
    public SimulatedServer? Server { get; set; }

    /// <summary>How far its wall clock is ahead.</summary>
    public long ClockError { get; private set; }

    /// <inheritdoc cref="SimulatedTime.BootedAt"/>
    public long BootedAt { get; set; }

    /// <summary>Whether the machine reports that it has no processor time to spare.</summary>
    public bool IsSaturated { get; set; }

    public SimulatedClockMemory ClockMemory { get; } = new();

    /// <summary>Its disk is the one the cluster knows, as far as there is a cluster.</summary>
    public bool IsVoter =>
        !Disk.WentBackward && (_world.Witness.Cluster is not { } cluster || cluster.Find(Id)?.DiskId == Disk.Id);

    /// <summary>Its disk has stored the newest configuration, which is stable and gives it a vote.</summary>
    public bool HasStoredItsVote =>
        Disk.Content.Configuration is { IsJoint: false } stored && stored.HasMember(Id, Disk.Id)
        && stored.Equals(_world.Witness.Cluster);

    /// <summary>Whether the machine is switched off for good, so that nothing starts it again.</summary>
    public bool IsGone { get; private set; }

    public void Start()
    {
        if (IsGone) return;
        var process = new Process(_world.Loop);
        var machine = new SimulatedMachine(_world, this, process);
        var store = Disk.Open(() => machine.Writer!.Fiber, () => Process == process ? Host?.Seen : null);
        Process = process;
        _world.Note(null, $"{Id} starts, boot {store.Identity.Boot}");
        process.Run(() =>
        {
            var listed = _world.Addresses.Where(node => !Unlisted.Contains(node.Key)).ToDictionary();
            // The simulation itself asks for comparisons: see ShellVerifier.
            var options = new ReplicaOptions(Id, listed, _world.Plan.Timing) { VerifyBytes = 0 };
            var time = new SimulatedTime(_world.Loop, process, () => _world.Plan.Era + ClockError)
            {
                BootedAt = BootedAt,
                Gain = () => _gain,
            };
            Host = new(
                options, store, new NotedLogs(_world), time, e => Died(process, e), null,
                _world.Dice.Random.Next(), machine);
            Silo = _world.Plan.HasGrains ? new(_world, process, Host) : null;
            Host.Driver.PageRows = Host.CatchUp.PageRows = 1 + (_world.Plan.Seed % 4);
            if (_world.Plan.ActsLarge) Host.Replica.Runs.ShortestRun = 1;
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

    public void StopForGood()
    {
        IsGone = true;
        if (Process is not null) Crash();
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

    /// <summary>Moves the wall clock and the monotonic clock together, as a time daemon does that slews them.</summary>
    public void Slew(long milliseconds)
    {
        _gain += milliseconds;
        SetClock(ClockError + milliseconds);
    }

    /// <summary>Suspends the machine together with both its clocks.</summary>
    public void Freeze(long milliseconds)
    {
        Process!.Pause(milliseconds);
        Slew(-milliseconds);
    }

    /// <summary>
    /// The node ends immediately, as after a failed sync. So does an empty node if another empty one greets it with the
    /// cluster file from before an edit (docs/internals/formation.md).
    /// </summary>
    private void Died(Process process, Exception why)
    {
        if (process.IsOver) return;
        _world.Note(null, $"{Id} ends itself: {why.Message}");
        var hasMetOldFile = !Unlisted.IsEmpty && Disk.Content.Configuration is null
            && why.Message.EndsWith("give all of them the same list of nodes", StringComparison.Ordinal);
        if (!hasMetOldFile && why is not IOException { Message: "The simulated sync failed." })
            _world.Fail(new Violation(null, $"{Id} ended itself: {why}"));
        _world.Loop.After(0, () =>
        {
            if (!process.IsOver) Crash();
        });
    }

    private void Stop()
    {
        Disk.Remembered.Note(_world, Host?.Seen);
        var process = Process;
        (Process, Host, Server) = (null, null, null);
        process?.Kill();
        if (process is not null) _world.Network.Ended(process);
    }
}
