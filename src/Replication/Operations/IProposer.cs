using OrleansKv.Consensus;

namespace OrleansKv.Replication.Operations;

/// <summary>Proposes for one key, or for any.</summary>
public interface IProposer
{
    /// <summary>Applies a change, or with null reads with proof.</summary>
    /// <param name="deadline">On <see cref="ClusterContext.Now"/>; it ends by then.</param>
    Task<Proposed> ProposeAsync(Key key, Change? change, long deadline);

    /// <summary>Locks the key for a transaction, or releases it.</summary>
    /// <param name="deadline">On <see cref="ClusterContext.Now"/>; it ends by then.</param>
    Task<Proposed> StepAsync(Key key, LockStep lockStep, long deadline);
}
