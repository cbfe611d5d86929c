using Microsoft.Extensions.Logging;
using OrleansKv.Replication.CatchUp;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Deletion;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Replication.Expiry;
using OrleansKv.Replication.Integrity;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Reconfiguring;
using OrleansKv.Replication.Replicas;
using OrleansKv.Replication.Retries;
using OrleansKv.Replication.ShareTerms;
using OrleansKv.Replication.SlowNodes;
using OrleansKv.Replication.Stranded;
using OrleansKv.Replication.Transactions;
using OrleansKv.Replication.Watching;
using OrleansKv.Storage;

namespace OrleansKv.Replication;

/// <summary>Runs a replica's background jobs, each in its own loop, until the node stops.</summary>
internal sealed class BackgroundWork
{
    /// <summary>Milliseconds between two ticks.</summary>
    private const int TickInterval = 1000;

    /// <summary>
    /// Milliseconds before the reason for a delayed vote is logged. Nodes that start together have met by then.
    /// </summary>
    private const int QuietTime = 3000;

    private readonly ILogger _log;
    private readonly Replica _replica;
    private readonly Voters _voters;
    private readonly BaseServices _services;
    private readonly WatchHub _watches;
    private readonly CommitMonitor _commits;
    private readonly SharePreparer _sharePreparer;
    private readonly Reconciler _reconciler;
    private readonly Expirer _expirer;
    private readonly ControlKeySettler _settler;
    private readonly FileWatch? _files;
    private readonly Eraser _eraser;
    private readonly RowUpkeep _rows;
    private readonly SlotCleaner _slotCleaner;
    private readonly RunFinder _runFinder;
    private readonly RetryLogUpkeep _retries;
    private readonly CancellationToken _stop;
    private long _diskBytes;

    public BackgroundWork(
        ReplicaOptions options, Replica replica, Voters voters, PeerLinks links, BaseServices services,
        NodeOperations operations, CatchUpService catchUp, WatchHub watches, CommitMonitor commits, LoopRunner loops,
        ILogger log, Func<bool> sampleSaturation, CancellationToken stop)
    {
        _log = log;
        _replica = replica;
        _voters = voters;
        _services = services;
        _watches = watches;
        _commits = commits;
        _stop = stop;
        Loops = loops;
        Clocks = new(services.Self, services.StoreTime, log);
        services.Steps.Stepped += Clocks.ReportStep;
        CatchUp = catchUp;
        SlowNodes = new(
            services.Replicas, services.Clock, links, replica, commits, () => catchUp.IsFilling, sampleSaturation, log);
        _sharePreparer = new(
            services.Role, services.Replicas, services.Terms, services.Clock, services.OwnShare, replica.Store, links,
            CatchUp);
        Absent = new(services.Replicas, services.Clock);
        var stranded = new StrandedRows(services.Replicas, operations.Maintenance);
        _reconciler = new(
            services.Role, services.Replicas, services.Terms, services.Clock, replica, CatchUp, Absent, stranded, log);
        var succession = new Succession(
            services.Replicas, services.Clock, services.Ids, services.ProposerFactory, voters, links, replica);
        Driver = new(
            services.Replicas, services.Terms, services.Clock, voters, links, replica, operations.Maintenance,
            operations.Gate, succession, CatchUp, log);
        Levels = new(links, services.Self, services.Clock, voters, log);
        _retries = new(
            services.Self, services.Role, services.Clock, services.Agreement, services.RetryLog,
            services.RetryLogRounds, replica, log);
        _settler = new(
            services.Replicas, services.Terms, services.Clock, services.ProposerFactory, voters, replica,
            operations.Gate);
        _settler.CheckForInterruptedClear();
        _expirer = new(
            replica, operations.Maintenance, services.Role, services.Replicas, services.Clock, services.StoreTime,
            services.Steps, services.QuorumReader, services.PolicyCopy, services.RetryLog, services.Report)
        {
            IsBehind = () => !CatchUp.IsCurrent,
            Yielding = () => operations.Owners.Yielding | services.Replicas.Unfit,
        };
        operations.Lister.FindOverdue = _expirer.FindOverdue;
        if (replica.Store is RocksStore rocks && options.ScrubBytes is > 0 and var rate)
            Scrubber = new(rocks, services.Self, services.Clock, rate, log, replica.Fail);
        if (replica.Store is RocksStore onDisk) _files = new(onDisk, services.Self, services.Clock, log);
        Verifier = new(
            services.Role, services.Replicas, services.Clock, services.Report, replica, operations.Maintenance,
            options.VerifyBytes, () => Scrubber?.Status.Progress is not null, log, stop);
        var tombstones = new TombstoneEraser(services.Replicas, services.Terms, operations.Maintenance);
        _eraser = new(replica.Store, tombstones, services.Self, services.Terms, services.Clock)
        {
            // A full replica never catches up, and erasing may be what makes room.
            IsCatchingUp = () => CatchUp.IsFilling || (replica.Store.Room == DiskRoom.Ample && !CatchUp.IsCaughtUp),
        };
        _rows = new(replica, _eraser, services.Role, services.Replicas, services.Terms, services.Clock, log);
        _slotCleaner = new(replica, operations.Transactions.Slots, services.Self, services.Role, services.Clock);
        _runFinder = new(
            replica, services.Role, services.Replicas, services.Terms, services.Clock, services.QuorumPages);
    }

    public LoopRunner Loops { get; }

    public CatchUpService CatchUp { get; }

    public AbsentVoters Absent { get; }

    public SlowNodeDetector SlowNodes { get; }

    public VoterChangeDriver Driver { get; }

    /// <summary>The job that reads the whole disk to find damage; null if the disk is not scrubbed.</summary>
    public Scrubber? Scrubber { get; }

    public LevelRaiser Levels { get; }

    public Verifier Verifier { get; }

    /// <inheritdoc cref="Expirer.StuckLock"/>
    public string? StuckLock => _expirer.StuckLock;

    /// <inheritdoc cref="Eraser.Backlog"/>
    public long ErasingBacklog => _eraser.Backlog;

    public ClockCheck Clocks { get; }

    /// <summary>The size of the store, cached for up to a second because it is summed over the files.</summary>
    public long DiskBytes => Volatile.Read(ref _diskBytes);

    public PeerReply.CopyPoint CopyPoint
    {
        get
        {
            // The order of these reads matters. Erasing the last cleared row raises the floor, so the floor is read
            // after the flag. A clear in between makes the flag outdated, so the epoch is read twice.
            var epoch = _replica.Store.State.Epoch;
            var hasErasedCleared = _rows.HasErasedCleared;
            var state = _replica.Store.State;
            return new(state.Epoch, state.Floor.Revision, hasErasedCleared && state.Epoch == epoch)
            {
                Reconciled = state.Reconciled,
            };
        }
    }

    /// <param name="hasMajority">Whether this node and enough reachable peers have a vote.</param>
    public Task RunAsync(Func<bool> hasMajority, Func<Func<Task>, Task> runInBackground) => Task.WhenAll(
        runInBackground(RunDiskLoopsAsync),
        LoopAsync("preparing its share of the keys", _sharePreparer.RunAsync),
        LoopAsync("deciding the unfinished writes of absent nodes", _reconciler.RunAsync),
        LoopAsync("following changes of the voters", Driver.RunAsync),
        _watches.RunAsync(Loops, _stop),
        LoopAsync("raising the feature level", Levels.RunAsync),
        LoopAsync("waiting for a majority", _ => AwaitMajorityAsync(hasMajority)),
        LoopAsync("doing periodic maintenance", _ => TickAsync()),
        LoopAsync("checking its watches", _ => CheckWatchesAsync()),
        LoopAsync("checking for pauses and timeouts", _ => CheckTimesAsync()),
        LoopAsync("looking for slow nodes", SlowNodes.RunAsync),
        LoopAsync("comparing the replicas", _ => Verifier.RunAsync()));

    public async Task StoreSeenAsync()
    {
        if (_voters.NoVoteReason is not null || !_voters.Seen.IsDirty) return;
        try
        {
            await _replica.AmendAsync(_voters.Seen.AddTo);
        }
        catch (IOException)
        {
            // The queue is full, and the next commit stores it; or the store has failed, and the node ends.
        }
    }

    /// <summary>Runs the loops that block on disk reads, which must stay off the request threads.</summary>
    private Task RunDiskLoopsAsync() => Task.WhenAll(
        _rows.RunAsync(Loops, _stop),
        LoopAsync("expiring keys", _expirer.RunAsync),
        Scrubber is null ? Task.CompletedTask : LoopAsync("scrubbing its disk", Scrubber.RunAsync),
        LoopAsync("cleaning up after transactions", _slotCleaner.RunAsync),
        LoopAsync("settling interrupted changes of the cluster's settings", _settler.RunAsync),
        _files is null ? Task.CompletedTask : LoopAsync("checking its files", _files.RunAsync),
        LoopAsync(
            "finding runs of deleted keys",
            stop => _runFinder.RunAsync(() => _expirer.HasBacklog, stop)));

    private Task LoopAsync(string activity, Func<CancellationToken, Task> loop) =>
        Loops.RunAsync(activity, loop, _stop);

    /// <summary>
    /// Waits until this node first reaches a majority. From then on it does not stop when it meets a node of another
    /// cluster. Meanwhile, logs a wait that only the operator can end.
    /// </summary>
    private async Task AwaitMajorityAsync(Func<bool> hasMajority)
    {
        var quietUntil = _services.Clock.Now + QuietTime;
        string? reported = null;
        while (!_stop.IsCancellationRequested && !_voters.IsServing)
        {
            if (hasMajority()) _voters.MarkServing();
            if (_services.Clock.Now >= quietUntil && _voters.CheckObstacle is { } obstacle && obstacle != reported)
            {
                Log.VoteDelayed(_log, obstacle);
                reported = obstacle;
            }
            await _services.Clock.PauseAsync(_services.Clock.Timing.Ping, _stop);
        }
    }

    /// <summary>
    /// Runs the once-per-second chores, such as measuring the store and logging slow commits and wrong clocks. Also
    /// stores the peers' change numbers if no other commit has done so (rule R39).
    /// </summary>
    private async Task TickAsync()
    {
        for (var storing = Task.CompletedTask; !_stop.IsCancellationRequested;)
        {
            _services.Agreement.Observe(); // a single node gets no pongs
            MeasureStore();
            await _services.Clock.PauseAsync(TickInterval, _stop);
            _commits.Report();
            _voters.Tick();
            CatchUp.Tick();
            _retries.Tick();
            _services.PolicyReader.Refresh();
            _replica.Snapshots.Tick();
            Clocks.Report();
            if (storing.IsCompleted) storing = StoreSeenAsync(); // on a disk that hangs it does not complete
        }
    }

    /// <summary>
    /// Detects pauses of the process, and times out disk reads. It must never wait for the disk itself, which would
    /// look like a pause.
    /// </summary>
    private async Task CheckTimesAsync()
    {
        while (!_stop.IsCancellationRequested)
        {
            await _services.Clock.PauseAsync(TickInterval, _stop);
            _services.Pauses.Tick();
            _replica.Rows.Reads.Tick();
            _replica.Scans.Tick();
        }
    }

    /// <summary>Ends the watches of a stalled node. A separate loop, since a hung disk may block the others.</summary>
    private async Task CheckWatchesAsync()
    {
        while (!_stop.IsCancellationRequested)
        {
            await _services.Clock.PauseAsync(TickInterval, _stop);
            _watches.Tick();
        }
    }

    private void MeasureStore()
    {
        try
        {
            Volatile.Write(ref _diskBytes, _replica.Store.DiskBytes);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The folder cannot be listed right now; keep the last size.
        }
    }
}
