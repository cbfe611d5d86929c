using OrleansKv.Consensus;

namespace OrleansKv.Simulation.Mutants;

/// <summary>Wrong readings of the protocol that are too rare for seeds.</summary>
internal static class RuleMutants
{
    public static IEnumerable<Mutant> All =>
    [
        Wrong("the revision of a row of an older clear epoch is ignored", "AClearedKeyIsClaimed", new Edit(
            typeof(ShareClaim), "PromiseOf", "Math.Max(own.Revision,", "Math.Max(state.Floor.Revision,")),
        Wrong("the revision floors of a share term's majority are not asked", "AKeyThatAPeerErasedIsClaimed", new Edit(
            typeof(ShareTerm), "Revision", "=> revision", "=> 0")),
        Wrong("a read treats a known entry as absent beside a newer one", "AnAnswerOmitsAnOlderEntry",
            new Edit(
                typeof(ReadTally), "Count", "answer.Entry ?? EntryOf(answer.Accepted)",
                "answer.Entry ?? (Known == answer.Accepted ? EntryOf(answer.Accepted) : null)"),
            new Edit(typeof(ReadTally), "Count", "if (entry is null && !answer.Accepted.IsNone) return;", "")),
        Wrong("an accept of an older epoch is stored", "AnAcceptArrivesAfterAClear",
            new Edit(
                typeof(Acceptor), "Decide", "if (request.Epoch < state.Epoch)",
                "if (request.Epoch < state.Epoch && request is not Request.Accept)"),
            new Edit(typeof(Acceptor), "Decide", "{ Epoch = request.Epoch }", CoreMutants.NewerEpoch)),
        Wrong("there is no boot number", "AProposerRestarts", new Edit(
            typeof(Disk), "Start", "Boot++", "Boot = 1")),
        Wrong("a node announces two clusters at the same time", "ADiskIsLostWhileAnotherJoins", new Edit(
            typeof(SimulatedVoters), "Hello", "_hasNoVote || _isAdopting ?", "_hasNoVote ?")),
        Wrong("a read of a newer epoch is answered before the epoch is stored", "AReplicaCrashesAfterARead", new Edit(
            typeof(Replica), "Handle", "isQuestion && request.Epoch <= Disk.State.Epoch", "isQuestion")),
        Wrong("absent is answered although the expiry was not committed", "AValueIsRenewedDuringARead", new Edit(
            typeof(SimulatedStore), "Expire", "if (result is Outcome.Committed) done(new ReadResult.Absent());",
            "if (result is not Outcome.NotApplied) done(new ReadResult.Absent());")),
    ];

    private static Mutant Wrong(string name, string scenario, params Edit[] edits) =>
        new(name, 1, edits) { Check = typeof(RuleScenarios).FullName!, Theme = scenario };
}
