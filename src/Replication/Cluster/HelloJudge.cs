using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Cluster;

/// <summary>
/// Decides how far this node trusts a peer's handshake (rule R173). A copy of a disk that has run in a test cluster
/// remembers boots and voters that the real cluster never had. The same report from a real voter means that this node's
/// own disk is outdated. When the two cases look alike, the handshake must not cause a lasting change.
/// </summary>
/// <remarks>Not thread-safe: <see cref="Voters"/> calls it under its lock.</remarks>
internal sealed class HelloJudge(MetPeers met, IAcceptorStore store, ReplicaOptions options, TimeProvider time)
{
    /// <summary>
    /// How long this node must lack a majority to count as isolated, in multiples of the suspicion time. A normal start
    /// takes one suspicion time if a node is down (rule R41).
    /// </summary>
    private const int IsolationSuspicions = 3;

    /// <summary>The peers whose last hellos call this disk outdated, except those that lost their votes.</summary>
    private NodeSet _objectors;

    /// <summary>When this node was first seen without a majority; null if it had one at the last check.</summary>
    private long? _isolatedSince;

    private enum Trust
    {
        /// <summary>The sender is known to have no vote, and to know nothing that the voters do not.</summary>
        None,

        /// <summary>Either the sender's disk or this one may be the wrong one.</summary>
        Doubtful,

        /// <summary>The sender shares this node's history.</summary>
        Full,
    }

    /// <summary>Whether this node has lacked a majority long enough for the voters to have answered.</summary>
    private bool IsIsolated => _isolatedSince is { } since
        && time.GetElapsedTime(since).TotalMilliseconds >= IsolationSuspicions * options.Timing.Suspicion;

    /// <summary>Tracks the time without a majority, which is normal for a moment after a start.</summary>
    /// <param name="hasMajority">Whether this node reaches a majority that includes other voters.</param>
    public void NoteMajority(bool hasMajority) =>
        _isolatedSince = hasMajority ? null : _isolatedSince ?? time.GetTimestamp();

    /// <param name="isAnswer">Whether the hello answers one that this process sent to a listed address.</param>
    /// <param name="mine">The configuration of this disk; null while it belongs to no cluster.</param>
    /// <param name="isStarting">Whether this node's <see cref="VoteCheck"/> is still open.</param>
    public HelloVerdict Judge(Hello theirs, bool isAnswer, ClusterConfiguration? mine, bool isStarting)
    {
        var evidence = EvidenceOfLoss(theirs);
        if (isAnswer) _objectors -= NodeSet.Of(theirs.Node);
        if (isAnswer && evidence is not null && !theirs.IsLost) _objectors = _objectors.With(theirs.Node);
        var trust = TrustIn(theirs, mine);
        if (trust == Trust.Full) return new() { Loss = evidence, FollowsConfiguration = true };

        // A cloned cluster trusts no real voter. It learns that it is the clone when their majority contradicts it.
        if (evidence is not null && isStarting && IsOutvoted(theirs)) return new() { Loss = evidence };
        if (trust == Trust.None) return default;
        var objection = ObjectionIn(theirs, mine);
        if (evidence is not null || met.Contradiction(theirs) is not null) return new() { Objection = objection };

        // This node may have missed a change of voters, and only one new voter may be up to report it (rule R186). Only
        // an answer is sure to include what the sender has seen: a hello from before its store was open does not. Two
        // voters change only together, so neither can miss a change that would give it a majority.
        var mayHaveMissedChange = isAnswer && IsIsolated && mine is not { IsJoint: false, Voters.Length: 2 };
        return new()
        {
            Objection = objection,
            FollowsConfiguration = mayHaveMissedChange && (isStarting || objection is null),
        };
    }

    /// <summary>
    /// The objection that must keep one of two voters from replacing the other's disk; null if there is none (R187).
    /// </summary>
    /// <param name="isServing">Whether this node has reached a majority since it started.</param>
    public string? LastingObjection(Hello theirs, ClusterConfiguration? mine, bool isServing)
    {
        if (mine is not { Voters.Length: 2 } || !mine.HasMember(options.Node, store.Identity.DiskId)) return null;
        var counts = TrustIn(theirs, mine) switch
        {
            Trust.Full => true,

            // The other voter has confirmed this disk, which cannot have gone backward while the node ran.
            _ when isServing => false,
            Trust.Doubtful => true,

            // A damaged voter is still a witness. An empty or replaced disk may remember a copy of this one instead.
            _ => theirs.IsLost && IsLaterVoter(theirs, mine),
        };
        return counts ? ObjectionIn(theirs, mine) : null;
    }

    /// <summary>Whether the sender votes in a configuration that may have followed this node's.</summary>
    private static bool IsLaterVoter(Hello hello, ClusterConfiguration mine) =>
        hello.Configuration is { } theirs && theirs.HasMember(hello.Node, hello.DiskId) && theirs.MayDescendFrom(mine);

    /// <summary>How a hello calls this disk outdated, as text that follows the sender's name; or null.</summary>
    private string? ObjectionIn(Hello theirs, ClusterConfiguration? mine)
    {
        if (EvidenceOfLoss(theirs) is { } evidence) return $"remembers that {evidence}";
        var dropsThisDisk = theirs.Configuration is { } later && later.ConfigurationEpoch > mine?.ConfigurationEpoch
            && !later.HasMember(options.Node, store.Identity.DiskId) && met.Contradiction(theirs) is null;
        return dropsThisDisk ? "has a later configuration without this disk" : null;
    }

    private Trust TrustIn(Hello hello, ClusterConfiguration? mine)
    {
        // A cloned disk and the real ones contradict each other, so a contradiction alone does not show which is wrong.
        var isMember = mine?.HasMember(hello.Node, hello.DiskId) == true;
        if (met.Contradiction(hello) is not null) return isMember && !hello.IsLost ? Trust.Doubtful : Trust.None;

        // A voter that is damaged, or has just been removed, still remembers only what happened in this cluster.
        if (mine is null || isMember) return Trust.Full;

        // The sender was added later, either here or in a test cluster. A single voter has no one else to ask.
        if (hello is not { IsLost: false, Configuration: { } theirs } || !IsLaterVoter(hello, mine)) return Trust.None;
        return mine.Voters.Length == 1 || theirs.ToQuorum().IsMet(met.HoldersOf(theirs)) ? Trust.Full : Trust.Doubtful;
    }

    /// <summary>Describes how a peer's memory of this disk contradicts the disk; null if it does not (R40).</summary>
    private string? EvidenceOfLoss(Hello theirs)
    {
        // The peer may remember the disk that this one replaced, whose boots say nothing about this one.
        var mine = store.Identity;
        return theirs.Seen is { } seen && seen.Node == options.Node && seen.Disk == mine.DiskId
            ? mine.Starts.Contradicts(seen)
            : null;
    }

    /// <summary>Whether a majority of the voters in a peer's configuration contradicts this disk.</summary>
    private bool IsOutvoted(Hello theirs) =>
        theirs.Configuration is { Voters.Length: > 1 } other && other.ToQuorum().IsMet(_objectors);
}

/// <summary>The conclusions that a node draws from a peer's handshake. The default value ignores it.</summary>
internal readonly record struct HelloVerdict
{
    /// <summary>The evidence that costs this disk its vote permanently; null if there is none.</summary>
    public string? Loss { get; init; }

    /// <summary>
    /// Why this node must not begin to vote while the sender keeps running; null if it may. In a message, the text
    /// follows the sender's name.
    /// </summary>
    public string? Objection { get; init; }

    /// <summary>Whether this node may adopt the sender's configuration, if that is later than its own.</summary>
    public bool FollowsConfiguration { get; init; }
}
