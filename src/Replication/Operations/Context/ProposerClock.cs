using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;

namespace OrleansKv.Replication.Operations.Context;

/// <summary>Answers the proposers of this node from what it has seen of the clocks.</summary>
internal sealed class ProposerClock(RetryLogCopy retries, ClockAgreement agreement) : IProposerClock
{
    public bool HasWatchedAllClocks => agreement.HasWatchedAllClocks;

    public bool MayBeMisdated(Change change) => retries.MayBeMisdated(change);

    public long? CorrectionOf(long stored) => agreement.CorrectionOf(stored);
}
