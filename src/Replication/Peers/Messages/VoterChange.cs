using OrleansKv.Consensus;

namespace OrleansKv.Replication.Peers;

/// <summary>
/// An operator's request to add, remove or replace voters. Adding an existing voter, or removing a node that is not
/// one, has no effect.
/// </summary>
/// <param name="Replace">Voters that have lost their disks, and run with empty ones.</param>
internal sealed record VoterChange(NodeSet Add = default, NodeSet Remove = default, NodeSet Replace = default)
{
    /// <summary>Makes exactly these nodes the voters. For tests.</summary>
    public static VoterChange To(NodeSet target) => new(target, NodeSet.First(NodeId.Last) - target);

    public NodeSet AppliedTo(NodeSet voters) => (voters - Remove) | Add;
}

/// <summary>The answer to a request to change the voters.</summary>
/// <param name="Voters">The voters once the change has ended.</param>
/// <param name="IsDone">
/// Whether these are already the voters. If false and there is no refusal, the change has begun.
/// </param>
/// <param name="Refusal">Why the change has not begun or its outcome is unknown, and what to do.</param>
/// <param name="IsTransient">Whether the same request may succeed later, for example once a node is up.</param>
/// <param name="IsUndecided">Whether the change may still take effect, despite the refusal.</param>
internal sealed record VoterChangeResult(
    NodeSet Voters, bool IsDone = false, string? Refusal = null, bool IsTransient = false, bool IsUndecided = false);
