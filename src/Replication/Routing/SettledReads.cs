using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Proposing;
using OrleansKv.Replication.Quorums;

namespace OrleansKv.Replication.Routing;

/// <summary>
/// Serves gets with <see cref="Consistency.Settled"/> (rule R168). A plain get writes nothing, so a change that only an
/// absent node has stored can still be adopted after it.
/// </summary>
internal sealed class SettledReads(LockResolver locks, OwnerClient ownerClient, KeyReads reads)
{
    public async Task<ReadResult> GetAsync(Key key, Deadline deadline)
    {
        // Run a round without a change. It supersedes or adopts every earlier accept, even if the key is absent.
        var (result, chosen) = await ownerClient.StepAsync(key, null, deadline);
        if (chosen is null)
            return new ReadResult.Unavailable((result as Outcome.NotApplied)?.Reason ?? Refusals.NoAnswer);

        // The stranded write may instead be the commit record of the transaction that holds this lock.
        if (chosen.Lock is { } held && !await locks.DecideAsync(held.Execution, deadline))
            return new ReadResult.Unavailable(Refusals.NoAnswer);
        return await reads.GetAsync(key, deadline);
    }
}
