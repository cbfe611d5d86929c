using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Reads;

namespace OrleansKv.Replication.Proposing;

/// <summary>Decides whether this node may propose an operation now, and bounds the operations that wait.</summary>
internal sealed class ProposalGate(INodeState role, Refusals refusals, PauseDetector pauses, WaitingOperations waiting)
{
    /// <summary>The refusal of an operation for which <see cref="TryEnter"/> has found no room.</summary>
    public static readonly Outcome Full =
        new Outcome.NotApplied("Too many operations are waiting at this node: send fewer at a time.");

    /// <inheritdoc cref="INodeState.IsOutside"/>
    public bool IsOutside => role.IsOutside;

    public Outcome NoMajority => refusals.NoMajority;

    /// <summary>A gate for proposals to other replicas, whose disks then decide whether there is room.</summary>
    public ProposalGate For(ReplicaSet replicas) => new(role, new(role, replicas), pauses, waiting);

    /// <summary>Why the call must not be proposed; null if it may be.</summary>
    public Outcome? RefusalOf(Key key, Proposal call)
    {
        if (refusals.NoVote is { } noVote) return noVote;

        // The process has just resumed from a long pause. The command may date from before the pause, and an
        // administrator may have undone it since (rule R163).
        if (call.CountsAsChange && ControlKeys.Contain(key) && pauses.HasResumed) return Refusals.Resumed;
        var needsRoom = call.Change is { IsDelete: false } or { Options.SavedHistory.IsEmpty: false }
            || call.Command is LockStep.Take;
        return needsRoom && !key.IsClusterMetadata ? refusals.NoRoom : null;
    }

    /// <inheritdoc cref="WaitingOperations.TryEnter"/>
    public bool TryEnter(ProposerCall call) => waiting.TryEnter(call.ValueBytes);

    public void Leave(ProposerCall call) => waiting.Leave(call.ValueBytes);
}
