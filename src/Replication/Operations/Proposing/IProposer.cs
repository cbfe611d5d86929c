using OrleansKv.Consensus;
using OrleansKv.Replication.Operations.Context;

namespace OrleansKv.Replication.Operations.Proposing;

/// <summary>Proposes for one key, or for any.</summary>
public interface IProposer
{
    /// <summary>Applies a change, or with null reads with proof.</summary>
    Task<Proposed> ProposeAsync(Key key, Change? change, Deadline deadline);

    /// <summary>Locks the key for a transaction, or releases it.</summary>
    Task<Proposed> StepAsync(Key key, LockStep lockStep, Deadline deadline);
}
