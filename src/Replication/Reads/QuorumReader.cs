using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Replication.Quorums;

namespace OrleansKv.Replication.Reads;

/// <summary>Reads the chosen entries of keys from a majority, each by a <see cref="QuorumRead"/>.</summary>
internal sealed class QuorumReader(
    INodeState role, ReplicaSet replicas, ITermSource terms, OperationClock clock, RoundCounts rounds)
{
    /// <summary>Reads the chosen entry of a key, without a disk write.</summary>
    /// <param name="owner">Another node, whose grain is to answer if it is active; null: a plain read.</param>
    /// <returns>Null if the answers prove nothing: use the key's proposer.</returns>
    public Task<ProvenEntry?> ReadAsync(Key key, Deadline deadline, NodeId? owner = null, HeldValues? held = null)
    {
        var (read, result) = Create(key, deadline, held);
        read.Start(owner);
        return result;
    }

    /// <summary>Creates a read for the caller to pass to the key's grain on this node.</summary>
    public (IGrainRead Read, Task<ProvenEntry?> Result) ForOwnGrain(Key key, Deadline deadline, HeldValues? held)
    {
        var (read, result) = Create(key, deadline, held);
        read.AwaitOwnGrain();
        return (read, result);
    }

    private (QuorumRead Read, Task<ProvenEntry?> Result) Create(Key key, Deadline deadline, HeldValues? held)
    {
        // Without a vote, this disk's clear epoch may be one that the voters never had. Such a read starts from the
        // first epoch, and learns the current one from the refusals (rule R172).
        var epoch = ClearEpochs.Of(key, role.HasVote ? terms.Epoch : ReplicaState.Initial.Epoch);
        var done = new TaskCompletionSource<ProvenEntry?>(TaskCreationOptions.RunContinuationsAsynchronously);
        return (new QuorumRead(replicas, clock, rounds, key, epoch, deadline, done) { Held = held }, done.Task);
    }
}
