using Microsoft.Extensions.Logging;
using OrleansKv.Consensus;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Replicas;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Cluster;

/// <summary>
/// Who votes, as this node knows it: the configuration, its own vote, and the disks of its peers.
/// </summary>
internal sealed class Voters : ILocalIdentity
{
    private readonly ReplicaOptions _options;
    private readonly Replica _replica;
    private readonly ILogger _log;
    private readonly Action<Exception> _fatal;
    private readonly Formation _formation;
    private readonly Lock _gate = new();
    private readonly Dictionary<NodeId, Hello> _met = [];
    private readonly TimeProvider _time;
    private readonly LogThrottle _refused;

    /// <summary>
    /// The peers that have answered a hello of this process: they would have said that its disk is old.
    /// </summary>
    private readonly Dictionary<NodeId, Guid> _answered = [];
    private volatile ClusterConfiguration? _configuration;

    /// <summary>Why this disk never votes again.</summary>
    private volatile string? _loss;

    /// <summary>Why the configuration of the cluster gives this disk no vote: another one may (rule R43).</summary>
    private volatile string? _notNamed;
    private ClusterConfiguration? _notNamedIn;
    private volatile ClusterConfiguration? _known;
    private volatile Counting? _counting;
    private volatile bool _isServing;
    private volatile bool _isChecked;
    private bool _isWaiting;
    private bool _adopting;

    /// <param name="noVote">Why this store must not vote in any case; null if it may.</param>
    public Voters(
        ReplicaOptions options, Replica replica, ILogger log, Action<Exception> fatal, TimeProvider time,
        string? noVote = null)
    {
        (_options, _replica, _log, _fatal, _time) = (options, replica, log, fatal, time);
        (Seen, _refused) = (new(replica), new(time));
        var identity = replica.Store.Identity;
        _formation = new(options.Node, identity.DiskId, options.Names) { Origin = replica.Store.Origin };
        _configuration = replica.Store.Configuration;
        if ((noVote ?? replica.Store.Loss) is { } reason) LoseVote(reason);
        if (_configuration is { } stored) Apply(_formation.OnStored(stored));
        CheckAnswered();
    }

    /// <summary>
    /// Not before the other voters had a chance to say that this disk is an old one (rule R41).
    /// </summary>
    public bool HasVote => Mine is not null && NoVoteReason is null && _isChecked;

    /// <summary>What this node remembers of the disks of its peers.</summary>
    public SeenDisks Seen { get; }

    /// <summary>The stamp of frames that are sent now.</summary>
    public FrameStamp Stamp => NoVoteReason is null
        ? new(_replica.Store.Identity.Starts.Current.Id, _replica.Store.LastChange)
        : default;

    /// <summary>Null as well while this disk is being filled, to get a vote then.</summary>
    public string? NoVoteReason => _loss ?? _notNamed;

    /// <summary>
    /// The configuration in which this disk is filled from the voters (rule R43); null when it is not.
    /// </summary>
    public ClusterConfiguration? Filling =>
        NoVoteReason is null && _configuration is { Joining: { } joining } filling && IsMine(joining) ? filling : null;

    /// <summary>
    /// The boot number of this start in ballots. Only voters propose, so it is not used before this disk is one.
    /// </summary>
    public long BallotBoot => (Mine ?? new(_options.Node, Guid.Empty)).BallotBoot(_replica.Store.Identity.Boot);

    public FrameIdentity? Identity => _configuration is { } mine ? FrameIdentity.Of(mine) : null;

    public int Level => _replica.Store.Level;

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
                var forming = NoVoteReason is null && !_adopting ? _formation.Forming : Guid.Empty;
                var disk = _replica.Store.Identity;
                return new(_options.Node, disk.DiskId, _options.Names, IsServing, _configuration, forming)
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
            lock (_gate) return RestoredDisks.Disagreement(Hello, _met.Values);
        }
    }

    public void Serve() => _isServing = true;

    /// <summary>Forms a cluster of one, which needs no hello.</summary>
    public void Start()
    {
        lock (_gate)
            if (_configuration is null)
                Apply(_formation.Form());
    }

    public NodeId? Saw(FrameStamp stamp) => Seen.Saw(stamp);

    public Hello HelloTo(NodeId peer) => Hello with { Seen = Seen.Of(peer) };

    /// <summary>
    /// The disk of the peer; null when it is unknown, or is not the one in the configuration.
    /// </summary>
    public Guid? VotingDisk(NodeId peer)
    {
        lock (_gate)
            return IsCounted(peer) ? _met[peer].DiskId : null;
    }

    /// <summary>The peer was met, and its disk is known to have no vote.</summary>
    public bool IsRefused(NodeId peer)
    {
        lock (_gate)
            return _met.TryGetValue(peer, out var hello)
                && (hello.IsLost || _configuration?.HasMember(peer, hello.DiskId) == false
                    || Contradiction(hello) is not null);
    }

    /// <summary>The configuration of the cluster, also of one that gives this disk no vote; null if unknown.</summary>
    public ClusterConfiguration? Known =>
        NoVoteReason is null ? _configuration ?? _known : _known ?? _configuration;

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
                    configuration, configuration?.ToQuorum() ?? Quorum.Of(NodeSet.Of(_options.Nodes.Keys), 0));
            return counting.Quorum;
        }
    }

    /// <summary>Starts to replace the disk of a node. Called at the coordinator (rule R43).</summary>
    /// <returns>Why not; null when it has started.</returns>
    public Task<string?> ReplaceAsync(NodeId node) => ReconfigureAsync(mine =>
        Reconfiguration.Replace(mine, _options.Node, node, _met.GetValueOrDefault(node), IsCounted));

    /// <summary>Gives the disk that was filled its vote. Called at the coordinator (rule R43).</summary>
    /// <returns>Why not; null when it has its vote.</returns>
    public Task<string?> AdmitAsync(NodeId node, Guid disk) =>
        ReconfigureAsync(mine => Reconfiguration.Admit(mine, node, disk));

    /// <inheritdoc cref="ILocalIdentity.MeetAsync"/>
    public async Task MeetAsync(Hello theirs, bool isAnswer)
    {
        bool isMember;
        lock (_gate)
        {
            if (Contradiction(theirs) is { } reason)
            {
                if (!isAnswer) return; // it may come from a copy elsewhere, or from a process that has ended
                if (_refused.IsDue($"{theirs.Node} {reason}"))
                    Log.PeerWentBackward(_log, _options.Node, theirs.Node, reason);
            }
            _met[theirs.Node] = theirs;
            if (theirs.Configuration is { } known && known.ConfigurationEpoch >= (_known?.ConfigurationEpoch ?? 0))
                _known = known;
            if (theirs.Seen is { } seen) Compare(theirs.Node, seen);
            Apply(_formation.On(theirs, _configuration, IsServing));
            isMember = IsMember(theirs);
        }
        if (isMember)
            await Seen.AdmitAsync(theirs.Node, theirs.DiskId, theirs.Starts, isDurable: NoVoteReason is null);
        if (!isAnswer) return;
        lock (_gate)
        {
            _answered[theirs.Node] = theirs.DiskId;
            CheckAnswered();
        }
    }

    /// <summary>
    /// The frame identity for a peer. Null unless the disk of the peer is in the configuration of the peer, and both
    /// nodes have the same configuration. A node without a vote can still read: it uses the identity of its peers.
    /// </summary>
    public FrameIdentity? IdentityFor(NodeId peer)
    {
        lock (_gate)
        {
            if (!_met.TryGetValue(peer, out var hello) || hello.Configuration is not { } theirs) return null;
            if (theirs.Find(peer)?.DiskId != hello.DiskId || !IsCounted(hello)) return null;
            if (NoVoteReason is not null) return FrameIdentity.Of(theirs);
            return theirs.Equals(_configuration) ? FrameIdentity.Of(theirs) : null;
        }
    }

    /// <summary>The disk is whole as far as is known, and its start is on disk here (rules R37 and R38).</summary>
    private bool IsCounted(Hello hello) => !hello.IsLost && Seen.IsKnown(hello.Node, hello.DiskId, hello.Starts);

    /// <summary>This disk as a voter; null if it is not one.</summary>
    private Voter? Mine => _configuration?.Find(_options.Node) is { } voter && IsMine(voter) ? voter : null;

    private bool IsMine(Voter voter) =>
        voter.Node == _options.Node && voter.DiskId == _replica.Store.Identity.DiskId;

    /// <summary>The disk of the sender is one that the configuration names.</summary>
    private bool IsMember(Hello theirs) =>
        !theirs.IsLost && (_configuration ?? theirs.Configuration)?.HasMember(theirs.Node, theirs.DiskId) == true;

    private string? Contradiction(Hello theirs) => Seen.Contradiction(theirs.Node, theirs.DiskId, theirs.Starts);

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

    /// <summary>
    /// The vote is given once all other voters have answered a hello of this process, or one suspicion time after a
    /// majority of them can serve without the rest.
    /// </summary>
    private void CheckAnswered()
    {
        if (_isChecked || _configuration is not { } configuration) return;
        var voters = configuration.Voters.Length;
        // Another disk under the name of a voter knows nothing of this one.
        var answered = 1 + configuration.Voters.Count(
            voter => _answered.TryGetValue(voter.Node, out var disk) && disk == voter.DiskId);
        if (answered >= voters) _isChecked = true;
        else if (answered >= Quorum.MajorityOf(voters) && !_isWaiting) _ = WaitForTheRestAsync();
    }

    private async Task WaitForTheRestAsync()
    {
        _isWaiting = true;
        await Task.Delay(TimeSpan.FromMilliseconds(_options.Timing.Suspicion), _time);
        _isChecked = true;
    }

    private void Apply(FormationStep step)
    {
        switch (step)
        {
            case FormationStep.Adopt adopt when !_adopting && _loss is null && MayAdopt(adopt.Configuration):
                _adopting = true;
                _ = AdoptAsync(adopt.Configuration);
                break;
            case FormationStep.NoVote { Reason: var reason, In: var other } when NoVoteReason is null:
                (_notNamed, _notNamedIn) = (reason, other);
                Log.NoVote(_log, _options.Node, reason);
                break;
            case FormationStep.Refuse refuse:
                _fatal(new StartException(refuse.Reason) { MayPass = refuse.MayPass });
                break;
        }
    }

    /// <summary>
    /// What has given this disk no vote may give it one only later, and in the same cluster. No disk has missed more
    /// than a few configurations; a forged epoch near the last one would leave none for the next replacement.
    /// </summary>
    private bool MayAdopt(ClusterConfiguration next) =>
        (_configuration is not { } mine
            || next.ConfigurationEpoch <= mine.ConfigurationEpoch + Limits.MissedConfigurations)
        && (_notNamedIn is not { } before
            || (before.ClusterId == next.ClusterId && before.ConfigurationEpoch < next.ConfigurationEpoch));

    /// <summary>This disk has lost something, and never votes again.</summary>
    private void LoseVote(string reason)
    {
        if (NoVoteReason is null) Log.NoVote(_log, _options.Node, reason);
        _loss = reason;
    }

    /// <summary>
    /// A configuration is used once it is on disk, and with it the starts of its members as far as they are known.
    /// </summary>
    private async Task AdoptAsync(ClusterConfiguration configuration)
    {
        try
        {
            await _replica.AmendAsync(batch =>
            {
                batch.Configuration = configuration;
                batch.Progress.AddRange(RestoredDisks.Progress(_replica.Store, configuration));
                Seen.AddAllTo(batch);
            });
            var isFirst = _configuration is null;
            (_configuration, _notNamed, _notNamedIn) = (configuration, null, null);
            if (isFirst) Log.Formed(_log, _options.Node, configuration.ClusterId);
            if (configuration.ConfigurationEpoch > 1) LogVoters(configuration);
        }
        catch (IOException e)
        {
            Log.NotFormed(_log, _options.Node, e.Message);
        }
        lock (_gate)
        {
            _adopting = false;
            CheckAnswered();
        }
    }

    private async Task<string?> ReconfigureAsync(
        Func<ClusterConfiguration, Reconfiguration.Decision> decide)
    {
        ClusterConfiguration next;
        lock (_gate)
        {
            if (!HasVote || _configuration is not { } mine) return $"{_options.Node} has no vote.";
            if (_adopting) return $"{_options.Node} is storing another configuration: try again.";
            var decision = decide(mine);
            if (decision.Next is null) return decision.Refusal;
            (next, _adopting) = (decision.Next, true);
        }
        await AdoptAsync(next);
        return _configuration == next ? null : $"{_options.Node} could not store the configuration.";
    }

    private bool IsCounted(NodeId peer) => _met.TryGetValue(peer, out var hello)
        && _configuration?.Find(peer)?.DiskId == hello.DiskId && IsCounted(hello);

    private void LogVoters(ClusterConfiguration configuration)
    {
        var voters = string.Join(", ", configuration.Voters.Select(voter => voter.Node));
        if (configuration.Joining is { } joining)
            Log.Filling(_log, _options.Node, configuration.ConfigurationEpoch, joining.Node, voters);
        else Log.Reconfigured(_log, _options.Node, configuration.ConfigurationEpoch, voters);
    }

    private sealed record Counting(ClusterConfiguration? In, Quorum Quorum);
}
