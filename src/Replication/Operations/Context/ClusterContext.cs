using System.Collections.Immutable;
using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Replication.Peers;

namespace OrleansKv.Replication.Operations;

/// <summary>
/// What the proposers and readers of one process share: the links to all voters, the terms, the clock.
/// </summary>
/// <param name="Listed">The links to all nodes with an address, that to the replica of this process first.</param>
/// <param name="MayPropose">
/// False while this disk has no vote: its boot numbers may have been used before (rule R36).
/// </param>
public sealed record ClusterContext(
    NodeId Self,
    Func<ImmutableArray<IReplicaLink>> Listed,
    ITermSource Terms,
    OperationIdAllocator Ids,
    ReplicationTiming Timing,
    TimeProvider Time,
    Func<int> Seed,
    Func<bool> MayPropose)
{
    /// <summary>
    /// In milliseconds: the longest time for which a request may wait between its client and this node, which refuses
    /// what it finds after a longer pause, and a second by which the time of the store may be set back meanwhile.
    /// </summary>
    private const long AgeSlack = 5000 + ClockSlack;
    private const long ClockSlack = 1000;

    /// <summary>Longest wait, in milliseconds, for an unreachable majority.</summary>
    private const int MajorityTimeout = 80;

    private const int MajorityPause = 10;

    internal const string NoAnswer = "No majority of the replicas answered in time.";

    private readonly long _started = Time.GetTimestamp();
    private volatile ShareTerm? _share;
    private volatile VoterLinks? _voters;
    private StoreTime? _storeTime;
    private RepeatLogCopy? _repeatLog;

    /// <summary>The operations that wait at the proposers of this process.</summary>
    public WaitingOperations Waiting { get; } = new();

    public PauseDetector Pauses { get; } = new(Time);

    /// <summary>The parked terms of evicted proposers (rule R12).</summary>
    public ParkedTerms Parked { get; init; } = new();

    /// <summary>The term under which this node creates the keys of its share; null until one is prepared.</summary>
    public ShareTerm? Share
    {
        get => _share;
        internal set => _share = value;
    }

    public RoundCounts Rounds { get; } = new();

    internal OpenAttempts Transactions { get; } = new();

    internal RepeatLogCopy RepeatLog =>
        _repeatLog ?? Interlocked.CompareExchange(ref _repeatLog, new(this), null) ?? _repeatLog;

    /// <summary>That of the current configuration. A round must read it once only.</summary>
    public Quorum Quorum => Terms.Quorum;

    /// <summary>
    /// The link to the replica of this process, even if it has no vote; then those to all other voters.
    /// </summary>
    public ImmutableArray<IReplicaLink> Links => LinksOf(Quorum);

    /// <summary>Whether a majority is reachable, as far as this node knows.</summary>
    public bool ReachesMajority => Quorum.IsMet(Where(link => link.IsReachable));

    /// <summary>Whether none is, and waiting a moment would not help.</summary>
    public bool LacksMajority => !ReachesMajority && !IsSwitching();

    /// <summary><see cref="Links"/> for a round that counts by this quorum.</summary>
    public ImmutableArray<IReplicaLink> LinksOf(Quorum quorum) => VotersOf(quorum).Links;

    /// <summary>The nodes of those <see cref="Links"/> for which something holds.</summary>
    public NodeSet Where(Func<IReplicaLink, bool> holds)
    {
        var nodes = default(NodeSet);
        foreach (var link in Links)
            if (holds(link))
                nodes = nodes.With(link.Node);
        return nodes;
    }

    /// <summary>Why this node must not propose; null if it may.</summary>
    public WriteResult.NotApplied? NoVote =>
        MayPropose() ? null : Outside ?? new($"{Self} is starting, or its disk has no vote.");

    /// <summary>Whether the cluster has no voter of this node's name: it was removed, or has not been added.</summary>
    public Func<bool> IsOutside { get; init; } = () => false;

    /// <summary>Why this node serves nothing, not even from its own replica; null if it does.</summary>
    public WriteResult.NotApplied? Outside =>
        IsOutside() ? new($"{Self} was removed from the cluster, or has not been added: use another node.") : null;

    /// <summary>
    /// Whether the configuration changed a moment ago. That ends all streams, so a majority that is missing now is
    /// worth waiting for.
    /// </summary>
    public Func<bool> IsSwitching { get; init; } = () => false;

    /// <summary>The nodes that must own no keys at present.</summary>
    public Func<NodeSet> Yielding { get; init; } = () => default;

    public WriteResult.NotApplied NoMajority => new($"{Self} reaches no majority of the replicas.");

    /// <summary>The result of a change that was not proposed, because a read before it has failed.</summary>
    internal WriteResult.NotApplied Unanswered =>
        NoVote ?? (ReachesMajority ? new(NoAnswer) : NoMajority);

    /// <summary>Why a value cannot be stored on a majority; null when it can, as far as this node knows.</summary>
    public WriteResult.InsufficientStorage? NoRoom
    {
        get
        {
            if (Quorum.IsMet(Where(link => link.IsReachable && link.HasRoom))) return null;
            var full = string.Join(", ", Links.Where(link => !link.HasRoom).Select(link => link.Node).Order());
            return full.Length == 0
                ? null
                : new($"The disk of {full} is nearly full, or its quota is used up: delete keys or free disk space.");
        }
    }

    /// <summary>Milliseconds on the monotonic clock of this process.</summary>
    public long Now => (long)Time.GetElapsedTime(_started).TotalMilliseconds;

    /// <summary>The deadline of an operation that starts now.</summary>
    public Deadline Deadline => new(Now + Timing.Operation);

    /// <summary>That of a round that starts now.</summary>
    public Deadline RoundEnd => new(Now + Timing.Round);

    /// <summary><see cref="Deadline"/>, or a client's deadline if that is earlier; null if it has passed.</summary>
    /// <param name="unixMilliseconds">By the clock of this node; 0: the client has none.</param>
    public Deadline? DeadlineBy(long unixMilliseconds) =>
        unixMilliseconds == 0 ? Deadline : DeadlineIn(unixMilliseconds - UnixNow);

    /// <summary>The same for the milliseconds that a caller has left.</summary>
    public Deadline? DeadlineIn(long left) => left > 0 ? new(Now + Math.Min(left, Timing.Operation)) : null;

    /// <summary>The milliseconds that are left; negative once it has passed.</summary>
    public long Until(Deadline deadline) => deadline.Milliseconds - Now;

    public bool IsPast(Deadline deadline) => Until(deadline) <= 0;

    /// <summary>Calls back just after the deadline, unless the result is disposed first.</summary>
    internal ITimer At(Deadline deadline, Action passed) => Time.CreateTimer(
        static call => ((Action)call!)(), passed, TimeSpan.FromMilliseconds(Math.Max(0, Until(deadline)) + 1),
        Timeout.InfiniteTimeSpan);

    public StoreTime StoreTime => _storeTime ??= new(Time, () => VotersOf(Quorum).Clocks);

    /// <inheritdoc cref="StoreTime.OwnUnixNow"/>
    public long UnixNow => StoreTime.OwnUnixNow;

    /// <summary>The time by which keys expire: the median of the clocks of all voters (rule R46).</summary>
    public ClockReading Clock => StoreTime.Median;

    /// <summary>The feature level of the cluster, as this node knows it (rule R59).</summary>
    public Func<int> Level { get; init; } = () => FeatureLevel.First;

    /// <summary>
    /// Turns the age of a repeat that has just arrived into the time after which its first attempt was sent, by the
    /// clocks of a majority (rule R60). If it says when a node received that attempt, no delay has to be assumed.
    /// </summary>
    public Change WithSentAfter(Change change)
    {
        if (change.RepeatAge == TimeSpan.Zero) return change;
        if (Level() < FeatureLevel.Times) return change with { FirstSentAfter = UnixTime.None };
        var age = change.RepeatAge.WholeMilliseconds() + AgeSlack;
        // The ids of an entry are lost with its tombstone, which is erased when it is that old.
        var now = Clock.Earliest;
        var received = Math.Min(change.FirstSentAfter.Milliseconds, now);
        var sentAfter = age < Timing.Grace ? Math.Max(now - age, received - ClockSlack) : 0;
        return change with { FirstSentAfter = sentAfter > 0 ? new(sentAfter) : Change.SentLongAgo };
    }

    /// <summary>Whether the entry has expired by the clocks of a majority (rule R48).</summary>
    public bool IsDue(Entry entry) => entry.ExpiresAt != 0 && entry.IsOverdue(Clock.Earliest);

    /// <summary>This node, and as few voting peers as make a quorum with it.</summary>
    /// <param name="turn">Not negative; it decides which peers are tried first.</param>
    /// <returns>Null if this node has no vote, or too few peers are usable.</returns>
    internal NodeSet? SmallestQuorum(Quorum quorum, Func<IReplicaLink, bool> isUsable, int turn)
    {
        var usable = LinksOf(quorum).Where(link => link.IsVoting && isUsable(link)).Select(link => link.Node).ToArray();
        var chosen = NodeSet.Of(usable);
        if (!chosen.Contains(Self) || !quorum.IsMet(chosen)) return null;
        for (var i = 1; i < usable.Length; i++)
            if (chosen - NodeSet.Of([usable[1 + ((i + (turn % 64)) % (usable.Length - 1))]]) is var fewer
                && quorum.IsMet(fewer))
                chosen = fewer;
        return chosen;
    }

    /// <summary>
    /// Pauses, and then waits for a majority: a broken stream is often back within moments, and waiting longer is of no
    /// use.
    /// </summary>
    /// <returns>Whether one is reachable now.</returns>
    internal async Task<bool> AwaitMajorityAsync(Deadline deadline)
    {
        for (var waited = 0; (waited < MajorityTimeout || IsSwitching()) && !IsPast(deadline); waited += MajorityPause)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(MajorityPause), Time);
            if (ReachesMajority) return true;
        }
        return false;
    }

    /// <summary>A request whose answer counts in the current configuration only (rule R45).</summary>
    internal PeerRequest Ask(Request request) =>
        new PeerRequest.Protocol(request) { ConfigurationEpoch = Terms.ConfigurationEpoch };

    /// <summary>
    /// Waits. Returns immediately, without an exception, when canceled. Long pauses end together
    /// (<see cref="SharedTick"/>).
    /// </summary>
    internal async Task PauseAsync(int milliseconds, CancellationToken cancellation) => await Task
        .Delay(SharedTick.Align(milliseconds, Time), Time, cancellation)
        .ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);

    private VoterLinks VotersOf(Quorum quorum)
    {
        var listed = Listed();
        return _voters is { } known && known.IsFor(quorum, listed) ? known : _voters = new(quorum, listed);
    }
}
