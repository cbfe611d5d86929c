using Microsoft.Extensions.Logging;
using OrleansKv.Consensus;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Replicas;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Cluster;

/// <summary>
/// Tracks the cluster's voter configuration, and whether this node's disk has a vote. <see cref="MetPeers"/> judges the
/// disks of its peers, and <see cref="HelloJudge"/> what they report.
/// </summary>
internal sealed class Voters : ILocalIdentity, INodeState
{
    private readonly ReplicaOptions _options;
    private readonly Replica _replica;
    private readonly ILogger _log;
    private readonly Action<Exception> _fatal;
    private readonly Formation _formation;
    private readonly Lock _gate = new();
    private readonly MetPeers _met;
    private readonly HelloJudge _judge;
    private readonly TimeProvider _time;
    private readonly LogThrottle _refused;
    private readonly VoteCheck _check;
    private readonly StandingObjection _objection;
    private volatile IReadOnlyDictionary<NodeId, (string Http, string Peer)> _nodes;
    private volatile ClusterConfiguration? _configuration;

    /// <summary>Why this disk has permanently lost its vote; null if it has not.</summary>
    private volatile string? _loss;

    /// <summary>
    /// Why the cluster's configuration gives this disk no vote, or null. A later configuration may give it one.
    /// </summary>
    private volatile string? _notNamed;
    private ClusterConfiguration? _notNamedIn;
    private volatile ClusterConfiguration? _known;
    private volatile Counting? _counting;
    private volatile bool _isServing;
    private volatile int _level;
    private long _switchedAt;
    private Task _adopting = Task.CompletedTask;

    /// <param name="noVote">A reason to deny this store its vote unconditionally; null for none.</param>
    public Voters(
        ReplicaOptions options, Replica replica, ILogger log, Action<Exception> fatal, TimeProvider time,
        string? noVote = null)
    {
        _options = options;
        _replica = replica;
        _log = log;
        _fatal = fatal;
        _time = time;
        Seen = new(replica);
        _refused = new(time);
        _nodes = options.Nodes;
        _met = new(Seen);
        _judge = new(_met, replica.Store, options, time);
        _level = replica.Store.Level;
        var identity = replica.Store.Identity;
        _formation = new(options.Node, identity.DiskId, options.Names)
        {
            Origin = replica.Store.Origin,
            Advice = options.Advice,
        };
        _check = new(options, identity.DiskId, time);
        _objection = new(replica);
        _known = _configuration = replica.Store.Configuration;
        if ((noVote ?? replica.Store.Loss) is { } reason) LoseVote(reason);
        if (_configuration is { } stored) Apply(_formation.OnStored(stored));
        CheckAnswered();
    }

    /// <summary>Raised after this node has stored a new voter configuration.</summary>
    public event Action? Switched;

    /// <summary>Raised, under a lock, when this disk loses its vote.</summary>
    public event Action? VoteLost;

    /// <summary>Whether this node and enough reachable peers have a vote.</summary>
    public Func<bool> HasMajority { get; init; } = () => false;

    /// <summary>
    /// Whether this disk may vote. After a start it may not, until the peers have had a chance to report that it is an
    /// outdated copy (rule R41).
    /// </summary>
    public bool HasVote => Mine is not null && NoVoteReason is null && _check.IsOver && !AwaitsUpgrade;

    public bool AwaitsUpgrade => _level < FeatureLevel.Oldest;

    /// <summary>Whether the peers have had a chance to report that this disk is outdated (rule R41).</summary>
    public bool IsChecked => _check.IsOver;

    /// <summary>What this node remembers about its peers' disks.</summary>
    public SeenDisks Seen { get; }

    /// <summary>
    /// The stamp for outgoing frames: the id of this boot and the last synced change number. Empty if the disk is
    /// denied a vote.
    /// </summary>
    public FrameStamp Stamp => NoVoteReason is null
        ? new(_replica.Store.Identity.Starts.Current.Id, _replica.Store.LastChange)
        : default;

    public string? NoVoteReason => _loss ?? _notNamed;

    public bool IsNonVoter => NoVoteReason is not null;

    /// <inheritdoc cref="VoteCheck.Obstacle"/>
    public string? CheckObstacle => _loss is null ? _check.Obstacle ?? Objection : null;

    /// <inheritdoc cref="StandingObjection.Advice"/>
    public string? Objection => NoVoteReason is null ? _objection.Advice : null;

    /// <inheritdoc cref="ReplicaOptions.Advice"/>
    public VoteAdvice? Advice => _options.Advice;

    /// <inheritdoc cref="INodeState.IsOutside"/>
    public bool IsOutside => NoVoteReason is not null && _known is { } known && known.Find(_options.Node) is null;

    public bool IsSwitching => Volatile.Read(ref _switchedAt) is not 0 and var at && !IsOutside
        && _time.GetElapsedTime(at).TotalMilliseconds < _options.Timing.Round;

    /// <summary>
    /// This node's role in the cluster. A voter whose disk is still being filled is reported as a plain voter.
    /// </summary>
    public Standing Standing =>
        IsOutside ? (_replica.Store.Loss is null && Mine is null ? Standing.NotAdded : Standing.Removed)
        : NoVoteReason is not null ? Standing.NoVote
        : _configuration is null ? Standing.Forming
        : Standing.Voter;

    /// <summary>
    /// The boot number that this process puts into its ballots, to make them unique across restarts and disks. Only
    /// voters propose, so it is not used before this disk is one.
    /// </summary>
    public long BallotBoot => (Mine ?? new(_options.Node, Guid.Empty)).BallotBoot(_replica.Store.Identity.Boot);

    public FrameIdentity? Identity => _configuration is { } mine ? FrameIdentity.Of(mine) : null;

    public int Level => _level;

    public bool IsServing => _isServing;

    public ClusterConfiguration? Configuration => _configuration;

    /// <summary>The configuration if this disk has a vote in it; otherwise null.</summary>
    public ClusterConfiguration? Voting => HasVote ? _configuration : null;

    public Hello Hello
    {
        get
        {
            lock (_gate)
            {
                // While it stores the configuration of one cluster, it must not announce another one.
                var forming = NoVoteReason is null && _adopting.IsCompleted ? _formation.Forming : Guid.Empty;
                var disk = _replica.Store.Identity;
                return new(_options.Node, disk.DiskId, $"{Listed}", IsServing, _configuration, forming)
                {
                    Starts = disk.Starts,
                    IsLost = _replica.Store.Loss is not null,
                };
            }
        }
    }

    /// <inheritdoc cref="RestoredDisks.Disagreement"/>
    public string? Disagreement
    {
        get
        {
            lock (_gate) return RestoredDisks.Disagreement(Hello, _met.Hellos);
        }
    }

    /// <summary>The nodes of the cluster file, with their addresses.</summary>
    public IReadOnlyDictionary<NodeId, (string Http, string Peer)> Nodes
    {
        get => _nodes;
        set
        {
            lock (_gate)
            {
                _nodes = value;
                _formation.SetNames($"{Listed}");
                CheckAnswered();
            }
        }
    }

    public NodeSet Listed => NodeSet.Of(_nodes.Keys);

    /// <summary>Records that this node has reached a majority, which refutes any objection to its disk.</summary>
    public void MarkServing()
    {
        lock (_gate)
        {
            _isServing = true;
            _objection.Text = null;
        }
        _ = _objection.StoreAsync();
    }

    /// <summary>Called once a second. Notices a majority, or that a node which objected has stopped.</summary>
    public void Tick()
    {
        var hasMajority = HasMajorityWithPeers;
        lock (_gate)
        {
            _judge.NoteMajority(hasMajority);
            CheckAnswered();
        }
        _ = _objection.StoreAsync();
    }

    /// <summary>Stores a higher feature level, and then uses it.</summary>
    /// <exception cref="IOException">The replica's queue is full, or the replica has stopped.</exception>
    public async Task RaiseLevelAsync(int level)
    {
        await _replica.AmendAsync(batch => batch.Level = level);
        _level = level;
    }

    /// <summary>Forms the cluster if this is its only node, since no handshake with a peer will do so.</summary>
    public void Start()
    {
        lock (_gate)
            if (_configuration is null)
                Apply(_formation.Form());
    }

    public bool IsOfCluster(NodeId node) => _configuration?.Find(node) is not null;

    public NodeId? Saw(FrameStamp stamp) => Seen.Saw(stamp);

    public Hello HelloTo(NodeId peer)
    {
        lock (_gate) return Hello with { Seen = _met.SeenOf(peer) };
    }

    /// <inheritdoc cref="MetPeers.VotingDisk"/>
    public Guid? VotingDisk(NodeId peer)
    {
        lock (_gate) return _met.VotingDisk(peer, _configuration);
    }

    /// <inheritdoc cref="MetPeers.IsRefused"/>
    public bool IsRefused(NodeId peer)
    {
        lock (_gate) return _met.IsRefused(peer, _configuration);
    }

    /// <inheritdoc cref="MetPeers.IsConfirmed"/>
    public bool IsConfirmed(ClusterConfiguration? configuration)
    {
        lock (_gate) return configuration is not null && _met.IsConfirmed(configuration, Hello);
    }

    /// <summary>The cluster's configuration, even if it gives this disk no vote; null if unknown.</summary>
    public ClusterConfiguration? Known =>
        NoVoteReason is null ? _configuration ?? _known : _known;

    /// <summary>
    /// The quorum by which this node counts replies. A non-voter only reads, and uses its peers' configuration.
    /// </summary>
    public Quorum Quorum
    {
        get
        {
            var configuration = NoVoteReason is null ? _replica.Store.Configuration : _known;
            if (_counting is not { } counting || !ReferenceEquals(counting.In, configuration))
                _counting = counting = new(
                    configuration, configuration?.ToQuorum() ?? Quorum.Of(Listed, 0));
            return counting.Quorum;
        }
    }

    /// <summary>Adopts a configuration that this node knows to be chosen (rule R72).</summary>
    public Task FollowAsync(ClusterConfiguration chosen)
    {
        lock (_gate) Learn(chosen);
        return ApplyAsync(() => _formation.OnChosen(chosen, _configuration!));
    }

    /// <inheritdoc cref="ILocalIdentity.MeetAsync"/>
    public async Task MeetAsync(Hello theirs, bool isAnswer)
    {
        var hasMajority = HasMajorityWithPeers;
        HelloVerdict verdict;
        string? lasting;
        lock (_gate)
        {
            _judge.NoteMajority(hasMajority);

            // Ignore a node that is neither listed nor a voter, such as a removed one, unless a majority is missing.
            if (hasMajority && !Listed.Contains(theirs.Node) && !IsOfCluster(theirs.Node)) return;
            if (_met.Contradiction(theirs) is { } reason)
            {
                if (!isAnswer) return; // it may come from a copy elsewhere, or from a process that has ended
                if (_refused.IsDue($"{theirs.Node} {reason}"))
                    Log.PeerWentBackward(_log, _options.Node, theirs.Node, reason);
            }
            // An old disk that runs at another address must not displace the voter that has its name.
            if (isAnswer || IsMember(theirs) || _met.VotingDisk(theirs.Node, _configuration) is null) _met.Add(theirs);
            verdict = _judge.Judge(theirs, isAnswer, _configuration, isStarting: !_check.IsOver);
            if (verdict.Loss is { } evidence) MarkLost(theirs.Node, evidence);
            if (verdict.Objection is { } objection) _check.Objected(theirs.Node, objection);
            lasting = _loss is null ? _judge.LastingObjection(theirs, _configuration, IsServing) : null;
            if (lasting is not null) _objection.Text ??= $"{theirs.Node} {lasting}";
            if (theirs.Configuration is not { } known) Apply(_formation.On(theirs, _configuration, IsServing));
            else if (verdict.FollowsConfiguration) Learn(known);
        }
        if (lasting is not null)
        {
            // An older release could not read the objection. If the other voter has answered, neither runs one.
            if (AwaitsUpgrade && isAnswer && IsOfCluster(theirs.Node)) await RaiseLevelAsync(FeatureLevel.Oldest);
            await _objection.StoreAsync();
        }

        // Adopt first, so that the response carries the new configuration and the stream needs no second hello. Another
        // cluster's configuration is never adopted, but may show that this node has the wrong folder.
        if (theirs.Configuration is { } other
            && (verdict.FollowsConfiguration || other.ClusterId != _configuration?.ClusterId))
            await ApplyAsync(() => StepAfter(theirs));

        // Store the peer's boot before any of its replies count. Otherwise this node could crash, forget that boot, and
        // then trust an older copy of the peer's disk (rule R38).
        if (IsMember(theirs))
            await Seen.AdmitAsync(theirs.Node, theirs.DiskId, theirs.Starts, isDurable: NoVoteReason is null);
        if (!isAnswer) return;
        lock (_gate)
        {
            // Only an answer to this process's hello counts. Any other hello may be old, and omit what the peer has
            // since seen of this disk (rule R41). An objection confirms nothing, even after it has expired.
            if (verdict is { Objection: null }) _check.Answered(theirs.Node, theirs.DiskId);
            CheckAnswered();
        }
    }

    /// <summary>
    /// The cluster id and configuration epoch for frames to a peer. Null unless the peer's disk is a voter in the
    /// peer's configuration, and both nodes have the same one. If this node is a member but its disk has no vote, it
    /// uses the peer's configuration, so that it can still read.
    /// </summary>
    public FrameIdentity? IdentityFor(NodeId peer)
    {
        lock (_gate)
        {
            if (_met.TrustedHello(peer) is not { Configuration: { } theirs } hello) return null;
            if (!theirs.HasMember(peer, hello.DiskId)) return null;
            if (NoVoteReason is not null) return theirs.Find(_options.Node) is null ? null : FrameIdentity.Of(theirs);
            return theirs.Equals(_configuration) ? FrameIdentity.Of(theirs) : null;
        }
    }

    /// <summary>This node's entry in the list of voters; null if there is none, or it names another disk.</summary>
    private Voter? Mine => _configuration?.Find(_options.Node) is { } voter && IsMine(voter) ? voter : null;

    private bool HasMajorityWithPeers => Quorum.Members.Count > 1 && HasMajority();

    private bool IsMine(Voter voter) =>
        voter.Node == _options.Node && voter.DiskId == _replica.Store.Identity.DiskId;

    /// <summary>Whether the sender's disk is in the configuration and is not marked as lost.</summary>
    private bool IsMember(Hello theirs) =>
        !theirs.IsLost && Known?.HasMember(theirs.Node, theirs.DiskId) == true;

    /// <summary>
    /// Records that a peer remembers a later state of this disk than the disk holds. The disk has lost promises, and
    /// never votes again (rule R40).
    /// </summary>
    private void MarkLost(NodeId peer, string reason)
    {
        // A disk that is being replaced is marked too, because canceling the change would restore its vote (rule R170).
        if (_loss is not null) return;
        var replace = _options.Advice?.Replace ?? $"kv node replace {_options.Node}";
        var loss =
            $"its disk went backward: {peer} remembers that {reason}. The data folder was restored from an older copy, "
            + "was copied, or has lost its newest changes. Stop the node, move the folder away, start it with an empty "
            + $"one and replace the disk: {replace}";
        LoseVote(loss);
        _ = StoreLossAsync(loss);
    }

    private async Task StoreLossAsync(string loss)
    {
        try
        {
            await _replica.AmendAsync(batch => batch.Loss = loss);
        }
        catch (IOException e)
        {
            Log.LossNotStored(_log, _options.Node, e.Message);
        }
    }

    private void CheckAnswered()
    {
        if (Known is { } known) _check.Update(known, Listed);
    }

    private void Learn(ClusterConfiguration other)
    {
        var known = _known?.ConfigurationEpoch ?? 0;
        if (other.ConfigurationEpoch < known) return;
        var isImplausible = _configuration is { } mine && !MayFollow(mine, other);
        if (isImplausible) return;
        if (other.ConfigurationEpoch > known && known > 0) Volatile.Write(ref _switchedAt, _time.GetTimestamp());
        _known = other;
    }

    /// <summary>
    /// Decides what to do about a hello that carries a configuration. A disk that is invited to join stores the
    /// configuration without having a vote in it, but only if it is empty (rule R73). It first completes its check
    /// after a start (rule R41), or the cluster would have to wait for its vote.
    /// </summary>
    private FormationStep StepAfter(Hello theirs)
    {
        var step = _formation.On(theirs, _configuration, IsServing);
        var isInvited = theirs.Invites == _replica.Store.Identity.DiskId && _check.IsOver;
        var isEmpty = Mine is null && _replica.Store.Count == 0;
        return step is FormationStep.NoVote { In: var other } && isInvited && isEmpty && _notNamed is not null
            ? new FormationStep.Adopt(other)
            : step;
    }

    /// <summary>
    /// Waits until no configuration is being stored, and then decides and applies a step. So each decision is based on
    /// what is on disk.
    /// </summary>
    private async Task ApplyAsync(Func<FormationStep> decide)
    {
        for (var isApplied = false; !isApplied;)
        {
            Task adopting;
            lock (_gate)
            {
                isApplied = _adopting.IsCompleted;
                if (isApplied) Apply(decide());
                adopting = _adopting;
            }
            await adopting;
        }
    }

    private void Apply(FormationStep step)
    {
        switch (step)
        {
            case FormationStep.Adopt { Configuration: var next } when MayAdopt(next):
                _adopting = AdoptAsync(next, loss: null);
                break;
            case FormationStep.Leave { Configuration: var next } when MayAdopt(next):
                LoseVote(
                    $"it was removed from the cluster, whose voters are {next.Target}. Stop it once a majority of them"
                    + $" is in configuration {next.ConfigurationEpoch}; to add it again, start it with an empty data"
                    + " folder");
                _adopting = AdoptAsync(next, _loss);
                break;
            case FormationStep.NoVote { Reason: var reason, In: var other } when _loss is null && IsNews(other):
                if (reason != _notNamed) Log.NoVote(_log, _options.Node, reason);
                _notNamed = reason;
                _notNamedIn = other;
                VoteLost?.Invoke();
                break;
            case FormationStep.Refuse refuse:
                _fatal(new StartException(refuse.Reason) { IsTransient = refuse.IsTransient });
                break;
        }
    }

    /// <summary>
    /// Whether this node may store a configuration now. After a configuration has denied this disk a vote, only that
    /// one or a later one of the same cluster qualifies.
    /// </summary>
    private bool MayAdopt(ClusterConfiguration next) => _adopting.IsCompleted && _loss is null
        && (_configuration is not { } mine || MayFollow(mine, next))
        && (IsNews(next) || next.Equals(_notNamedIn));

    private bool IsNews(ClusterConfiguration next) => _notNamedIn is not { } before
        || (before.ClusterId == next.ClusterId && before.ConfigurationEpoch < next.ConfigurationEpoch);

    /// <summary>
    /// Whether a configuration belongs to the same cluster and is not implausibly far ahead. A disk misses only a few
    /// configurations, and a forged epoch near the maximum would block all further changes of voters.
    /// </summary>
    private static bool MayFollow(ClusterConfiguration mine, ClusterConfiguration next) =>
        next.ClusterId == mine.ClusterId
        && next.ConfigurationEpoch <= mine.ConfigurationEpoch + Limits.MissedConfigurations;

    /// <summary>Gives up this disk's vote for good, because it has lost data or its node was removed.</summary>
    private void LoseVote(string reason)
    {
        if (_loss is null) Log.NoVote(_log, _options.Node, reason);
        _loss = reason;
        VoteLost?.Invoke();
    }

    /// <summary>
    /// Stores a configuration together with the latest known boots of the peers, and only then begins to use it.
    /// </summary>
    /// <param name="loss">Why the disk never votes again; null if it may.</param>
    private async Task AdoptAsync(ClusterConfiguration configuration, string? loss)
    {
        var isMember = configuration.Find(_options.Node) is { } voter && IsMine(voter);
        try
        {
            await _replica.AmendAsync(batch =>
            {
                batch.Progress.AddRange(RestoredDisks.Progress(_replica.Store, configuration));
                batch.Configuration = configuration;
                batch.Loss = loss ?? batch.Loss;

                // Older releases do not understand such a configuration. Raising the feature level in the same commit
                // makes them refuse this disk (rule R59).
                var needsNewerFormat = !isMember || configuration is { IsJoint: true, IsLegacyReplacement: false };
                if (Math.Max(_replica.Store.Level, batch.Level) < DiskLevels.VoterChanges && needsNewerFormat)
                    batch.Level = DiskLevels.VoterChanges;
                Seen.AddAllTo(batch, configuration);
            }).ConfigureAwait(ConfigureAwaitOptions.ForceYielding | ConfigureAwaitOptions.ContinueOnCapturedContext);
        }
        catch (IOException e)
        {
            Log.NotFormed(_log, _options.Node, e.Message);
            return;
        }
        lock (_gate)
        {
            if (Mine is null && isMember) Log.Formed(_log, _options.Node, configuration.ClusterId);
            _configuration = configuration;
            Learn(configuration);
            if (isMember)
            {
                _notNamed = null;
                _notNamedIn = null;
            }
            CheckAnswered();
        }
        if (isMember) LogVoters(configuration);
        Switched?.Invoke();
    }

    private void LogVoters(ClusterConfiguration configuration)
    {
        var node = _options.Node;
        var epoch = configuration.ConfigurationEpoch;
        if (configuration.IsJoint)
            Log.Changing(_log, node, epoch, configuration.Current, configuration.Target, configuration.NewDisks);
        else if (epoch > 1) Log.Reconfigured(_log, node, epoch, configuration.Current);
    }

    private sealed record Counting(ClusterConfiguration? In, Quorum Quorum);
}
