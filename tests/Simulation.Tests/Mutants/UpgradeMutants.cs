using OrleansKv.Replication.Background;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Peers;
using OrleansKv.Simulation.Shells;

namespace OrleansKv.Simulation.Mutants;

/// <summary>Wrong readings of when the disk of an older release enters today's level (rule R146).</summary>
internal static class UpgradeMutants
{
    public static IEnumerable<Mutant> All =>
    [
        Wrong("an older disk enters the level by itself", "among-older-nodes",
            new(typeof(LevelRaiser), "NextAsync", "(await SurveyAsync(quorum)).Permits(quorum)", "knownToAll == 0")),
        Wrong("an older disk waits for all voters", "dead-before-upgrade",
            new(typeof(UpgradeSurvey), "Permits", "quorum.Old.HasMajority(Upgraded)", "quorum.Members == Upgraded")),
        Wrong("a node that still serves an older release counts as upgraded", "three-releases",
            new(typeof(LevelRaiser), "SurveyAsync", "voters.Releases.Current", "all")),
        Wrong("an older disk votes", "three-releases",
            new(typeof(Voters), "HasVote", "&& !AwaitsUpgrade", "")),
        Wrong("a node with an older disk reads from its peers", "waits-beside-a-majority",
            new(typeof(PeerLink), "IsReachable", "&& !_self.AwaitsUpgrade", "")),
        Wrong("a node counts the answers of an older release", "entered-alone",
            new(typeof(PeerConnection), "RunStreamAsync", "!stream.Release.Suits(self.Level)", "self.Level < 0")),
        Wrong("a node serves with 0.6 while that serves an older release", "entered-alone",
            new(typeof(Voters), "AwaitsUpgrade", "|| OlderNodesCanDecide", "")),
        Wrong("an upgrade waits for new voters that are gone", "upgrade-during-change",
            new(typeof(UpgradeSurvey), "Permits", "| Absent", "")),
    ];

    private static Mutant Wrong(string name, string scenario, Edit edit) =>
        new(name, 1, edit) { Check = typeof(VoterChangeScenarios).FullName!, Theme = scenario };
}
