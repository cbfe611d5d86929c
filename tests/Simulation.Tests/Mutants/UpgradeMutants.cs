using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Reconfiguring;
using OrleansKv.Simulation.Shells;

namespace OrleansKv.Simulation.Mutants;

/// <summary>Wrong readings of when the disk of an older release enters today's level (rule R146).</summary>
internal static class UpgradeMutants
{
    public static IEnumerable<Mutant> All =>
    [
        Wrong("an older disk enters the level by itself", "upgrade-during-change",
            new(typeof(LevelRaiser), "Next", "Survey(quorum).Permits(quorum)", "knownToAll == 0")),
        Wrong("an older disk waits for all voters", "dead-before-upgrade",
            new(typeof(UpgradeSurvey), "Permits", "quorum.Old.HasMajority(Upgraded)", "quorum.Members == Upgraded")),
        Wrong("a node of an older release counts as absent", "upgrade-during-change",
            new(typeof(LevelRaiser), "Survey", "- Older", "")),
        Wrong("an older disk votes", "upgrade-during-change",
            new(typeof(Voters), "HasVote", "&& !AwaitsUpgrade", "")),
        Wrong("an older disk without a vote never enters the level", "outdated-older-disk",
            new(typeof(LevelRaiser), "Next", "!voters.IsChecked", "!voters.IsChecked || voters.IsNonVoter")),
        Wrong("an upgrade waits for new voters that are gone", "upgrade-during-change",
            new(typeof(UpgradeSurvey), "Permits", "| Absent", "")),
    ];

    private static Mutant Wrong(string name, string scenario, Edit edit) =>
        new(name, 1, edit) { Check = typeof(VoterChangeScenarios).FullName!, Theme = scenario };
}
