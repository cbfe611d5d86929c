using OrleansKv.Consensus;
using OrleansKv.Replication.CatchUp;
using OrleansKv.Replication.Deletion;
using OrleansKv.Replication.Expiry;
using OrleansKv.Replication.Replicas;
using OrleansKv.Replication.Retries;
using OrleansKv.Replication.ShareTerms;
using OrleansKv.Simulation.Aging;

namespace OrleansKv.Simulation.Mutants;

/// <summary>Faults of erasing, expiry and catch-up that only an old or busy cluster shows.</summary>
internal static class AgingMutants
{
    public static IEnumerable<Mutant> All => [.. UnderLoad, .. InScenarios];

    private static IEnumerable<Mutant> UnderLoad =>
    [
        Lasting("the eraser acts on a key's current row, not on the one that has aged", "stays-slow",
            new(typeof(Eraser), "Erasable", "if (row.Accepted != aged.Accepted) return null;", ""),
            new(typeof(Eraser), "NextPage", "page.Add(aged)", "page.Add(aged with { Accepted = row.Accepted })")),
        Lasting("erasing takes 16 rows for each sync of the slowest disk", "stays-slow",
            new Edit(typeof(Eraser), "NextPage", "examined < MaxExamined", "examined < 16")),
        Lasting("catch-up repairs every key that is below its floor", "stays-full",
            new Edit(typeof(ChosenCopies), "ProveAsync", "low.Count == 0", "low.Count >= 0")),
        Lasting("a share term that erasing has voided is renewed only at the next ticks", "stays-healthy",
            new(typeof(SharePreparer), "TryPrepareAsync", "{ Doubted = ownShare.Pause.Wake }", ""),
            new(typeof(PeerCatchUp), "AskForCopy", "_pause.Wake();", "")),
        Lasting("an expiry is left to its owner for as long as other keys expire", "stays-behind",
            new(typeof(Expirer), "_busyUntil", "long _busyUntil;", "long _busyUntil; private long _lastSeen;"),
            new(typeof(Expirer), "DueEntry", "if (at == 0) return null;",
                """
                if (_replica.Store.Read(key)?.Entry is { IsExpiry: true }) _lastSeen = now;
                if (at == 0) return null;
                at = Math.Max(at, _lastSeen);
                """)),
        Lasting("a replica that is behind proposes the expiry of its outdated values", "stays-dead",
            new Edit(typeof(Expirer), "ExpireAsync", "IsBehind()", "overdue.ExpiresAt < 0")),
        new("the walk for expiries waits until no key is being deleted", 10,
            new Edit(typeof(Expirer), "Step", "_walk.Step(", "if (_running.Count == 0) _walk.Step("))
        {
            Check = typeof(KnobRun).FullName!,
            Theme = "stays-busy",
        },
    ];

    private static IEnumerable<Mutant> InScenarios =>
    [
        Scripted("a learned copy lowers the promise", "AChosenCopyIsStoredBelowTheFloor",
            new(typeof(Acceptor), "Learn", "rejected.Promised", "chosen.Ballot")),
        Scripted("a copy that only a minority holds is learned", "ACopyOfAMinorityIsRepaired",
            new(typeof(ChosenCopies), "ProveAsync", "quorum.IsMet(holders[i])", "!holders[i].IsEmpty")),
        Scripted("a learned copy replaces a later entry", "ACopyArrivesAfterADelete",
            new(typeof(Acceptor), "Learn", "row.Accepted > chosen.Ballot", "row.Accepted == chosen.Ballot")),
        Scripted("a copy is learned although its key was erased meanwhile", "ACopyArrivesAfterAnErasure",
            new(typeof(RecentErasures), "Add", "_newer[(key, epoch)] = accepted;", "")),
        Scripted("a copy is learned although erasures were forgotten meanwhile", "ACopyArrivesAfterManyErasures",
            new(typeof(RecentErasures), "MayCover", "_generation > generation + 1 ||", "")),
        Scripted("a tombstone is learned below a promise", "APromiseWithAnOldValueIsInFlight",
            new(typeof(Acceptor), "Learn", "if (chosen.Entry.IsVacant) return step;", "")),
        Scripted("an absent row counts as holding the tombstone", "AVoterHasMissedAValueAndItsDelete",
            new(typeof(TombstoneEraser), "EraseAsync", "ballot == row.Accepted",
                "ballot == row.Accepted || ballot.IsNone")),
        Scripted("an eraser takes the work of another for a difference", "AnotherEraserIsHalfDone",
            new(typeof(Eraser), "EraseAsync", "Postpone(await tombstones.EraseAsync(page) ?? page)",
                """
                await Task.WhenAll((await tombstones.EraseAsync(page) ?? page)
                    .Select(row => tombstones.SpreadAsync(row.Key, Erasable(row))))
                """)),
        Scripted("nodes that are late with their own expiries take over those of others", "AllNodesAreLateWithExpiries",
            new(typeof(ExpiryTurns), "TurnOf", "Math.Max(dueAt, lateAt)", "dueAt")),
        Scripted("a retry that is young enough on arrival stays so", "ARetryWaitsWhileItsKeyIsErased",
            new(typeof(RetryDates), "MayOutliveTombstone", "+ timing.Operation", "")),
        new("a proposer that claims its key again builds on the entry of its old term", 1,
            new Edit(typeof(Proposer), "TryAdoptAgain", "DropTerm();", ""))
        {
            Check = typeof(Shells.ShareScenarios).FullName!,
            Theme = "AProposerClaimsTheNextShareTerm",
        },
    ];

    private static Mutant Lasting(string name, string theme, params Edit[] edits) =>
        new(name, 5, edits) { Check = typeof(LastingFaultRun).FullName!, Theme = theme };

    private static Mutant Scripted(string name, string scenario, Edit edit) =>
        new(name, 1, edit) { Check = typeof(ErasingScenarios).FullName!, Theme = scenario };
}
