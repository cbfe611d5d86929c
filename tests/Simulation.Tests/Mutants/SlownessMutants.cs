using OrleansKv.Replication;
using OrleansKv.Replication.Proposing;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Replicas;
using OrleansKv.Replication.SlowNodes;
using OrleansKv.Simulation.Slowness;

namespace OrleansKv.Simulation.Mutants;

/// <summary>Wrong readings of the rules for slow nodes and cold keys (R157 and R158).</summary>
internal static class SlownessMutants
{
    public static IEnumerable<Mutant> All =>
    [
        Slow("a slow node keeps its keys", "throttled",
            new(typeof(ReplicaSet), "Unfit", "_verdict.Slow |", "")),
        Slow("a node without a majority keeps its keys", "cut-off",
            new(typeof(SlowNodeDetector), "IsCutOff", ">= CutOffAfter", "< 0")),
        Slow("listings ask a slow node first", "far",
            new(typeof(ReplicaSet), "SmallestQuorum", "chosen - Avoided", "chosen")),
        Slow("expiries wait for a slow node", "congested",
            new(typeof(BackgroundWork), "BackgroundWork", "| services.Replicas.Unfit", "")),
        Slow("a delay is not compared with that of the other nodes", "all-far",
            new(typeof(DelayJudge), "Add", "Factor * usual", "0")),
        Slow("one pause makes a node slow", "pauses", new(typeof(DelayJudge), "Add", ">= ToConvict", ">= 2")),
        Slow("a node that relapses returns as soon as the first time", "slow-with-keys",
            new(typeof(DelayJudge), "Add", "2 * _probation", "_probation")),
        Slow("a node that has recovered takes the place of a slow one", "one-after-another",
            new(typeof(SlowNodeDetector), "Sample", "Recovering = FindRecovering(),", "")),
        Slow("a saturated node accuses as soon as an idle one", "saturated",
            new(typeof(SlowNodeDetector), "SampleAnswers", "isSaturated ||", "")),
        Slow("saturation excuses any delay", "saturated",
            new(typeof(SlowNodeDetector), "SampleAnswers", ">= InexcusableAnswer", ">= 1000 * InexcusableAnswer")),
        Slow("a swamped node loses its keys", "swamped",
            new(typeof(SlowNodeDetector), "SampleAnswers", "|| swamped.Contains(peer)", "")),
        Cold("the writer reads a cold row itself", "EveryRequestFetchesItsRowFirst",
            new(typeof(ColdRequests), "MustWait", "|| isCold(request, work)", "")),
        Cold("a proposer reads a cold row on its caller's thread", "EveryRequestFetchesItsRowFirst",
            new(typeof(LocalProposers), "RunAsync", "rows.IsCold(key)", "false")),
        Cold("a request overtakes one of its key that waits for the row", "AnAcceptFollowsOneThatWaits",
            new(typeof(ColdRequests), "MustWait", "_deferred.ContainsKey(request.Key) ||", "")),
    ];

    private static Mutant Slow(string name, string theme, Edit edit) =>
        new(name, 5, edit) { Check = typeof(SlowNodeRun).FullName!, Theme = theme };

    private static Mutant Cold(string name, string scenario, Edit edit) =>
        new(name, 1, edit) { Check = typeof(ColdKeyScenarios).FullName!, Theme = scenario };
}
