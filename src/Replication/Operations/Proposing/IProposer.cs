using OrleansKv.Consensus;
using OrleansKv.Replication.Operations.Context;

namespace OrleansKv.Replication.Operations.Proposing;

/// <summary>Runs operations through consensus. An implementation serves either one key or all keys.</summary>
public interface IProposer
{
    /// <summary>Applies a change. With null instead of a change, reads the chosen entry.</summary>
    Task<Proposed> ProposeAsync(Key key, Change? change, Deadline deadline);

    /// <summary>Locks the key for a transaction, or releases it.</summary>
    Task<Proposed> StepAsync(Key key, LockStep lockStep, Deadline deadline);
}
