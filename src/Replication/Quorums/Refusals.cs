using OrleansKv.Replication.Cluster;

namespace OrleansKv.Replication.Quorums;

/// <summary>The reasons for which this node rejects operations. A reason that does not apply now is null.</summary>
internal sealed class Refusals(INodeState node, ReplicaSet replicas)
{
    internal const string NoAnswer = "No majority of the replicas answered in time.";

    internal static readonly Outcome.NotApplied TooLate = new("The request arrived after its deadline.");

    internal static readonly Outcome.NotApplied ClocksUnknown = new(
        "This node has not compared its clock with a majority of the nodes yet. If this lasts, check the other nodes "
        + "and their clocks.");

    /// <summary>
    /// The refusal of a node that has just resumed. A change that was stuck in the queues of a paused node must not be
    /// applied after the pause.
    /// </summary>
    public static readonly Outcome.NotApplied Resumed =
        new("This node has just resumed after a pause, and refuses requests that may have been sent before it.");

    /// <summary>The refusal of a node that has no vote, and so must not propose; otherwise null.</summary>
    public Outcome.NotApplied? NoVote =>
        node.HasVote ? null : NotServing
            ?? new($"{replicas.Self} is starting, or its disk has no vote: use another node.");

    /// <summary>The refusal of a node that serves nothing, not even from its own replica; otherwise null.</summary>
    public Outcome.NotApplied? NotServing =>
        node.IsOutside ? new($"{replicas.Self} was removed from the cluster, or has not been added: use another node.")
        : node.AwaitsUpgrade ? new($"The upgrade of {replicas.Self} is not finished: 'kv doctor' says what to do.")
        : null;

    public Outcome.NotApplied NoMajority =>
        NotServing
            ?? new($"{replicas.Self} reaches no majority of the replicas: check the other nodes and the network.");

    /// <summary>The refusal to store a value because full disks leave no majority for it; otherwise null.</summary>
    public Outcome.InsufficientStorage? NoRoom
    {
        get
        {
            if (replicas.Quorum.IsMet(replicas.Where(link => link.IsReachable && link.HasRoom))) return null;
            var full = string.Join(", ", replicas.Where(link => !link.HasRoom).ToArray());
            return full.Length == 0
                ? null
                : new($"The disk of {full} is nearly full, or its quota is used up: delete keys or free disk space.");
        }
    }

    /// <summary>The result of a change that was not proposed, because a read before it has failed.</summary>
    internal Outcome Unanswered => MostSpecific(new Outcome.NotApplied(NoAnswer));

    /// <summary>
    /// Picks the error to report: "no vote" or "no majority" if either applies to this node now, and otherwise the
    /// given failure.
    /// </summary>
    internal Outcome MostSpecific(Outcome failure) =>
        NoVote ?? (replicas.ReachesMajority ? failure : NoMajority);
}
