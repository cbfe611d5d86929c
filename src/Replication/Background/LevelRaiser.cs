using Microsoft.Extensions.Logging;
using OrleansKv.Consensus;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Replication.Operations.Context;
using OrleansKv.Replication.Peers;

namespace OrleansKv.Replication.Background;

/// <summary>
/// Raises the feature level of this node's disk (rules R59 and R146), and reports the voters whose releases are too old
/// for that. Each node decides for itself.
/// </summary>
internal sealed class LevelRaiser(PeerLinks links, ClusterContext cluster, Voters voters, ILogger log)
{
    /// <summary>
    /// Milliseconds before a wait for other nodes is logged. When a stopped cluster is upgraded, its nodes start one
    /// after another.
    /// </summary>
    private const int QuietTime = 3000;

    /// <summary>Why the releases of the voters keep this node from serving; null if they do not.</summary>
    public (string Code, string Text)? Obstacle
    {
        get
        {
            if (voters.Known?.ToQuorum() is not { } quorum) return null;
            var older = Older;
            if (voters.OlderNodesCanDecide || (!older.IsEmpty && !quorum.IsMet(quorum.Members - older)))
                return (ProblemCodes.OlderNodes,
                    $"{cluster.Self} cannot serve beside the release before 0.6 on {older}: upgrade all nodes now"
                    + (voters.Level < FeatureLevel.Oldest
                        ? $", or roll through 0.6 first; the old release can still use the data of {cluster.Self}"
                        : ""));
            return voters.AwaitsUpgrade
                ? (ProblemCodes.NoMajority,
                    $"{cluster.Self} has the data of an older release, and serves once a majority of {quorum.Members}"
                    + " runs 0.7 or later: upgrade and start the other nodes")
                : null;
        }
    }

    /// <summary>A warning for the status of a node that serves; null if no voter is too old.</summary>
    public string? Problem => Older is { IsEmpty: false } older
        ? $"the release before 0.6 on {older} cannot take part in the cluster: upgrade {older}"
        : null;

    private NodeSet Older => voters.Releases.Older & cluster.Replicas.Quorum.Members;

    public async Task RunAsync(CancellationToken cancellation)
    {
        var quietUntil = cluster.Clock.Now + QuietTime;
        string? reported = null;
        while (!cancellation.IsCancellationRequested)
        {
            var next = await NextAsync();
            if (next > voters.Level) await RaiseAsync(next);
            if (voters.Level == FeatureLevel.Latest) return;
            if (cluster.Clock.Now >= quietUntil && voters.NoVoteReason is null
                && Obstacle is (_, var text) && text != reported)
            {
                Log.AwaitsUpgrade(log, text);
                reported = text;
            }
            await cluster.Clock.PauseAsync(cluster.Timing.Ping, cancellation);
        }
    }

    /// <returns>The highest level that the disk may enter now; 0: none.</returns>
    private async Task<int> NextAsync()
    {
        if (!voters.MayVote || voters.OlderNodesCanDecide || voters.Known?.ToQuorum() is not { } quorum) return 0;
        var knownToAll = quorum.Members.ToArray().Min(LevelKnownTo);
        if (knownToAll > 0) return Math.Min(knownToAll, FeatureLevel.Latest);
        return voters.AwaitsUpgrade && (await SurveyAsync(quorum)).Permits(quorum) ? FeatureLevel.Oldest : 0;
    }

    /// <returns>
    /// The highest feature level that the node supports. Zero unless it answers with its registered disk, because it
    /// may come back with any release.
    /// </returns>
    private int LevelKnownTo(NodeId node)
    {
        if (node == cluster.Self) return voters.NoVoteReason is null ? FeatureLevel.Latest : 0;
        return links.Find(node) is { IsAnswering: true } link ? link.Connection.Level : 0;
    }

    private async Task<UpgradeSurvey> SurveyAsync(Quorum quorum)
    {
        var upgraded = default(NodeSet);
        foreach (var link in links.All.Where(link => link.IsAnswering && voters.Releases.Previous.Contains(link.Node)))
            if (await link.AskDiskLevelAsync(quorum.ConfigurationEpoch) >= FeatureLevel.Oldest)
                upgraded = upgraded.With(link.Node);
        var self = cluster.Self;
        var all = quorum.Members;
        return new(
            upgraded | voters.Releases.Current.Where(node => LevelKnownTo(node) > 0),
            Absent: all.Where(node => node != self && links.Find(node) is not { Connection.HasGreeted: true }),
            WithoutDisk: all.Where(node => node == self ? voters.NoVoteReason is not null : voters.IsRefused(node)));
    }

    private async Task RaiseAsync(int level)
    {
        try
        {
            await voters.RaiseLevelAsync(level);
            Log.LevelRaised(log, cluster.Self, level);
        }
        catch (IOException)
        {
            // The queue is full: the next round tries again. Or the store has failed, and the node ends.
        }
    }
}
