using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Replication.Proposing;

/// <summary>Creates every <see cref="KeyProposer"/> of this node.</summary>
internal sealed class ProposerFactory(
    ReplicaSet replicas, OperationClock clock, ProposalGate gate, LockResolver locks, RoundCounts rounds,
    OwnShare share, ParkedTerms parked, Seeds seeds, IProposerClock clocks, Action<string, Exception> report)
{
    private readonly ProposerTiming _timing =
        ProposerTiming.Default with { RoundTimeout = clock.Timing.Round, LockPatience = clock.Timing.Suspicion };

    /// <summary>Creates a proposer, which the caller must dispose.</summary>
    /// <param name="own">
    /// This node's replica. If given, the proposer can skip its first prepare, by using the term that the node prepared
    /// for all its keys, or one that the key's previous proposer left behind. If null, the first round is a prepare.
    /// </param>
    /// <param name="among">The replicas that decide, if they differ from the current voters.</param>
    public KeyProposer Create(Key key, Replica? own = null, ReplicaSet? among = null)
    {
        var deciders = among ?? replicas;
        var proposer = new Proposer(key, deciders.Terms, seeds, _timing)
        {
            DroppedIds = own?.DroppedIds,
            Clock = clocks,
        };
        var initialTerm = own is null ? null : new InitialTerm(key, share, parked, deciders.Terms, own);
        return new(
            key, proposer, initialTerm, deciders, clock, among is null ? gate : gate.For(among), locks, rounds, report);
    }

    /// <summary>
    /// Carries out one command with a proposer of its own. That proposer begins with a prepare, so it supersedes or
    /// adopts every earlier accept, and ends the term of the key's usual proposer.
    /// </summary>
    /// <param name="command">Null: reads the chosen entry.</param>
    /// <inheritdoc cref="Create" path="/param[@name='among']"/>
    public async Task<Proposed> ProposeOnceAsync(
        Key key, KeyCommand? command, Deadline deadline, ReplicaSet? among = null)
    {
        using var proposer = Create(key, among: among);
        return await proposer.ProposeAsync(command, deadline).OffScheduler();
    }
}
