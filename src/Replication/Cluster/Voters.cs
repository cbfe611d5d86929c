using Microsoft.Extensions.Logging;
using OrleansKv.Consensus;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Replicas;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Cluster;

/// <summary>
/// The configuration as this node knows it, and its own vote. <see cref="MetPeers"/> judges the disks of its peers.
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
    private readonly TimeProvider _time;
    private readonly LogThrottle _refused;
    private readonly VoteCheck _check;
    private volatile IReadOnlyDictionary<NodeId, (string Http, string Peer)> _nodes;
    private volatile ClusterConfiguration? _configuration;

    /// <summary>Why this disk never votes again.</summary>
    private volatile string? _loss;

    /// <summary>Why the configuration of the cluster gives this disk no vote: a later one may.</summary>
    private volatile string? _notNamed;
    private ClusterConfiguration? _notNamedIn;
    private volatile ClusterConfiguration? _known;
    private volatile Counting? _counting;
    private volatile bool _isServing;
    private volatile PeerReleases _releases;
    private volatile int _level;
    private long _switchedAt;
    private Task _adopting = Task.CompletedTask;

    /// <param name="noVote">Why this store must not vote in any case; null if it may.</param>
    public Voters(
        ReplicaOptions options, Replica replica, ILogger log, Action<Exception> fatal, TimeProvider time,
        string? noVote = null)
    {
        (_options, _replica, _log, _fatal, _time) = (options, replica, log, fatal, time);
        (Seen, _refused, _nodes) = (new(replica), new(time), options.Nodes);
        _met = new(Seen);
        _level = replica.Store.Level;
        _releases = new(Current: NodeSet.Of(options.Node), default, default);
        var identity = replica.Store.Identity;
        _formation = new(options.Node, identity.DiskId, options.Names)
        {
            Origin = replica.Store.Origin,
            Advice = options.Advice,
        };
        _check = new(options.Node, identity.DiskId, TimeSpan.FromMilliseconds(options.Timing.Suspicion), time);
        _known = _configuration = replica.Store.Configuration;
        if ((noVote ?? replica.Store.Loss) is { } reason) LoseVote(reason);
        if (_configuration is { } stored) Apply(_formation.OnStored(stored));
        CheckAnswered();
    }

    /// <summary>This node has stored another configuration.</summary>
    public event Action? Switched;

    /// <summary>This disk has lost its vote. Raised under a lock.</summary>
    public event Action? VoteLost;

    /// <summary>
    /// Not before the other voters had a chance to say that this disk is an old one (rule R41).
    /// </summary>
    public bool HasVote => Mine is not null && NoVoteReason is null && _check.IsOver && !AwaitsUpgrade;

    public bool AwaitsUpgrade => _level < FeatureLevel.Oldest || HasThreeReleases;

    public PeerReleases Releases => _releases;

    /// <inheritdoc cref="PeerReleases.LetOlderDecide"/>
    public bool HasThreeReleases => !_releases.Older.IsEmpty && _releases.LetOlderDecide(Quorum);

    /// <summary>Whether the peers have had their say (rule R41), and the disk is a voter's or can become one.</summary>
    public bool MayVote => _check.IsOver && _loss is null && (_notNamed is null || _replica.Store.Count == 0);

    /// <summary>What this node remembers of the disks of its peers.</summary>
    public SeenDisks Seen { get; }

    /// <summary>The stamp of frames that are sent now.</summary>
    public FrameStamp Stamp => NoVoteReason is null
        ? new(_replica.Store.Identity.Starts.Current.Id, _replica.Store.LastChange)
        : default;

    public string? NoVoteReason => _loss ?? _notNamed;

    /// <inheritdoc cref="INodeState.IsOutside"/>
    public bool IsOutside => NoVoteReason is not null && _known is { } known && known.Find(_options.Node) is null;

    public bool IsSwitching => Volatile.Read(ref _switchedAt) is not 0 and var at && !IsOutside
        && _time.GetElapsedTime(at).TotalMilliseconds < _options.Timing.Round;

    /// <summary>Without regard to whether the disk is still filling.</summary>
    public Standing Standing =>
        IsOutside ? (_replica.Store.Loss is null && Mine is null ? Standing.NotAdded : Standing.Removed)
        : NoVoteReason is not null ? Standing.NoVote
        : _configuration is null ? Standing.Forming
        : Standing.Voter;

    /// <summary>
    /// The boot number of this start in ballots. Only voters propose, so it is not used before this disk is one.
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
                _formation.List($"{Listed}");
                CheckAnswered();
            }
        }
    }

    public NodeSet Listed => NodeSet.Of(_nodes.Keys);

    public void Serve() => _isServing = true;

    /// <summary>Stores a higher feature level, and then uses it.</summary>
    /// <exception cref="IOException">The store takes nothing at present.</exception>
    public async Task EnterAsync(int level)
    {
        await _replica.AmendAsync(batch => batch.Level = level);
        _level = level;
    }

    /// <summary>Forms a cluster of one, which needs no hello.</summary>
    public void Start()
    {
        lock (_gate)
            if (_configuration is null)
                Apply(_formation.Form());
    }

    public bool IsOfCluster(NodeId node) => _configuration?.Find(node) is not null;

    public NodeId? Saw(FrameStamp stamp) => Seen.Saw(stamp);

    public void NoteProgram(NodeId peer, PeerProgram? program)
    {
        lock (_gate) _releases = _releases.With(peer, program);
    }

    public Hello HelloTo(NodeId peer) => Hello with { Seen = Seen.Of(peer) };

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

    /// <summary>The configuration of the cluster, also of one that gives this disk no vote; null if unknown.</summary>
    public ClusterConfiguration? Known =>
        NoVoteReason is null ? _configuration ?? _known : _known;

    /// <summary>
    /// By which this node counts answers. A node without a vote only reads, in the configuration of its peers.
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
        lock (_gate)
        {
            if (_met.Contradiction(theirs) is { } reason)
            {
                if (!isAnswer) return; // it may come from a copy elsewhere, or from a process that has ended
                if (_refused.IsDue($"{theirs.Node} {reason}"))
                    Log.PeerWentBackward(_log, _options.Node, theirs.Node, reason);
            }
            _met.Add(theirs);
            if (theirs.Seen is { } seen) Compare(theirs.Node, seen);
            if (theirs.Configuration is { } known) Learn(known);
            else Apply(_formation.On(theirs, _configuration, IsServing));
        }
        // The answer to the hello has the new configuration, so that the stream can be opened without another one.
        if (theirs.Configuration is not null) await ApplyAsync(() => StepAfter(theirs));
        if (IsMember(theirs))
            await Seen.AdmitAsync(theirs.Node, theirs.DiskId, theirs.Starts, isDurable: NoVoteReason is null);
        if (!isAnswer) return;
        lock (_gate)
        {
            _check.Answered(theirs.Node, theirs.DiskId);
            CheckAnswered();
        }
    }

    /// <summary>
    /// The frame identity for a peer. Null unless the disk of the peer is in the configuration of the peer, and both
    /// nodes have the same configuration. A voter's node can still read without its disk, with the identity of its
    /// peers.
    /// </summary>
    public FrameIdentity? IdentityFor(NodeId peer)
    {
        lock (_gate)
        {
            if (_met.Counted(peer) is not { Configuration: { } theirs } hello) return null;
            if (!theirs.HasMember(peer, hello.DiskId)) return null;
            if (NoVoteReason is not null) return theirs.Find(_options.Node) is null ? null : FrameIdentity.Of(theirs);
            return theirs.Equals(_configuration) ? FrameIdentity.Of(theirs) : null;
        }
    }

    /// <summary>This disk as a voter; null if it is not one.</summary>
    private Voter? Mine => _configuration?.Find(_options.Node) is { } voter && IsMine(voter) ? voter : null;

    private bool IsMine(Voter voter) =>
        voter.Node == _options.Node && voter.DiskId == _replica.Store.Identity.DiskId;

    /// <summary>The disk of the sender is one that the configuration names.</summary>
    private bool IsMember(Hello theirs) =>
        !theirs.IsLost && Known?.HasMember(theirs.Node, theirs.DiskId) == true;

    /// <summary>
    /// A peer remembers more of this disk than it holds: it went backward and never votes again (rule R40). A peer
    /// that remembers less proves nothing.
    /// </summary>
    private void Compare(NodeId peer, PeerStart seen)
    {
        var mine = _replica.Store.Identity;
        if (NoVoteReason is not null || seen.Node != _options.Node || seen.Disk != mine.DiskId) return;
        if (mine.Starts.Contradicts(seen) is not { } reason) return;
        var loss = $"its disk went backward: {peer} remembers that {reason}. The data folder was restored from an"
            + " older copy, was copied, or has lost its newest changes. Stop the node, move the folder away, start it"
            + " with an empty one and replace its voter";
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
        if (other.ConfigurationEpoch < known || (_configuration is { } mine && !MayFollow(mine, other))) return;
        if (other.ConfigurationEpoch > known && known > 0) Volatile.Write(ref _switchedAt, _time.GetTimestamp());
        _known = other;
    }

    /// <summary>
    /// A disk that is invited stores the configuration, although it has no vote in it, but only if it has never had a
    /// row (rule R73). It waits for rule R41 first, or the cluster would wait for its vote.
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

    /// <summary>One configuration is stored at a time; a step is decided by what is on disk.</summary>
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
                    $"it was removed from the cluster, whose voters are {next.Target}. Stop it; to add it again, start"
                    + " it with an empty data folder");
                _adopting = AdoptAsync(next, _loss);
                break;
            case FormationStep.NoVote { Reason: var reason, In: var other } when _loss is null && IsNews(other):
                if (reason != _notNamed) Log.NoVote(_log, _options.Node, reason);
                (_notNamed, _notNamedIn) = (reason, other);
                VoteLost?.Invoke();
                break;
            case FormationStep.Refuse refuse:
                _fatal(new StartException(refuse.Reason) { MayPass = refuse.MayPass });
                break;
        }
    }

    /// <summary>What has given this disk no vote may give it one only later, and in the same cluster.</summary>
    private bool MayAdopt(ClusterConfiguration next) => _adopting.IsCompleted && _loss is null
        && (_configuration is not { } mine || MayFollow(mine, next))
        && (IsNews(next) || next.Equals(_notNamedIn));

    private bool IsNews(ClusterConfiguration next) => _notNamedIn is not { } before
        || (before.ClusterId == next.ClusterId && before.ConfigurationEpoch < next.ConfigurationEpoch);

    /// <summary>
    /// No disk has missed more than a few configurations; a forged epoch near the last one would leave none for the
    /// next change.
    /// </summary>
    private static bool MayFollow(ClusterConfiguration mine, ClusterConfiguration next) =>
        next.ClusterId == mine.ClusterId
        && next.ConfigurationEpoch <= mine.ConfigurationEpoch + Limits.MissedConfigurations;

    /// <summary>This disk has lost something or was removed, and never votes again.</summary>
    private void LoseVote(string reason)
    {
        if (_loss is null) Log.NoVote(_log, _options.Node, reason);
        _loss = reason;
        VoteLost?.Invoke();
    }

    /// <summary>
    /// A configuration is used once it is on disk, and with it the starts of its members as far as they are known.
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
                (batch.Configuration, batch.Loss) = (configuration, loss ?? batch.Loss);
                if (Math.Max(_replica.Store.Level, batch.Level) < DiskLevels.VoterChanges
                    && (!isMember || configuration is { IsJoint: true, IsOfOlderProgram: false }))
                    batch.Level = DiskLevels.VoterChanges;
                Seen.AddAllTo(batch);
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
            if (isMember) (_notNamed, _notNamedIn) = (null, null);
            CheckAnswered();
        }
        if (isMember) LogVoters(configuration);
        Switched?.Invoke();
    }

    private void LogVoters(ClusterConfiguration configuration)
    {
        var (node, epoch) = (_options.Node, configuration.ConfigurationEpoch);
        if (configuration.IsJoint)
            Log.Changing(_log, node, epoch, configuration.Current, configuration.Target, configuration.NewDisks);
        else if (epoch > 1) Log.Reconfigured(_log, node, epoch, configuration.Current);
    }

    private sealed record Counting(ClusterConfiguration? In, Quorum Quorum);
}
