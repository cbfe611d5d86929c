using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;

namespace OrleansKv.Replication.Operations.Context;

/// <summary>Tells this node's proposers whether the cluster's clocks have jumped or been wrong.</summary>
internal sealed class ProposerClock(RetryLogCopy retries, ClockAgreement agreement) : IProposerClock
{
    public bool HasWatchedAllClocks => agreement.HasWatchedAllClocks;

    public bool MayBeMisdated(Change change) => retries.MayBeMisdated(change);

    public long? CorrectionOf(long stored) => agreement.CorrectionOf(stored);
}
