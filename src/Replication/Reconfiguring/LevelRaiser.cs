using Microsoft.Extensions.Logging;
using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Replication.Peers;

namespace OrleansKv.Replication.Reconfiguring;

/// <summary>
/// Raises the feature level of this node's disk (rules R59 and R146), and reports the voters whose releases are too old
/// for that. Each node decides for itself.
/// </summary>
internal sealed class LevelRaiser(PeerLinks links, NodeId self, OperationClock clock, Voters voters, ILogger log)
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
            var (quorum, older) = (voters.Quorum, Older);

            // A cluster that is not formed yet needs all of its nodes.
            if (!older.IsEmpty && (voters.Known is null || !quorum.IsMet(quorum.Members - older)))
                return (ProblemCodes.OlderNodes,
                    $"{self} cannot serve beside the release before 2.0 on {older}: stop all nodes, and start them"
                    + " with this release"
                    + (voters.AwaitsUpgrade
                        ? $". Until a majority runs 2.0, the old release can still use the data folder of {self}"
                        : ""));
            return voters is { AwaitsUpgrade: true, Known: not null }
                ? (ProblemCodes.NoMajority,
                    $"{self} has the data of an older release, and serves once a majority of {quorum.Members}"
                    + " runs 2.0 or later: upgrade and start the other nodes")
                : null;
        }
    }

    /// <summary>A warning for the status of a node that serves; null if no voter is too old.</summary>
    public string? Problem => Older is { IsEmpty: false } older
        ? $"the release before 2.0 on {older} cannot take part in the cluster: upgrade {older}"
        : null;

    private NodeSet Older => voters.Quorum.Members.Where(node => links.Find(node) is { Connection.IsOlder: true });

    public async Task RunAsync(CancellationToken cancellation)
    {
        var quietUntil = clock.Now + QuietTime;
        string? reported = null;
        while (!cancellation.IsCancellationRequested)
        {
            var next = Next();
            if (next > voters.Level) await RaiseAsync(next);
            if (voters.Level == FeatureLevel.Latest) return;
            if (clock.Now >= quietUntil && voters.NoVoteReason is null
                && Obstacle is (_, var text) && text != reported)
            {
                Log.AwaitsUpgrade(log, text);
                reported = text;
            }
            await clock.PauseAsync(clock.Timing.Ping, cancellation);
        }
    }

    /// <returns>The highest level that the disk may enter now; 0: none.</returns>
    private int Next()
    {
        // An outdated copy of a disk may count voters that the cluster no longer has.
        if (!voters.IsChecked || voters.Known?.ToQuorum() is not { } quorum) return 0;
        var knownToAll = quorum.Members.ToArray().Min(LevelKnownTo);
        if (knownToAll > 0) return Math.Min(knownToAll, FeatureLevel.Latest);
        return voters.AwaitsUpgrade && Survey(quorum).Permits(quorum) ? FeatureLevel.Oldest : 0;
    }

    /// <returns>
    /// The highest feature level that the node supports. Zero unless it answers with its registered disk, because it
    /// may come back with any release.
    /// </returns>
    private int LevelKnownTo(NodeId node)
    {
        if (node == self) return voters.NoVoteReason is null ? FeatureLevel.Latest : 0;
        return links.Find(node) is { IsAnswering: true } link ? link.Connection.Level : 0;
    }

    private UpgradeSurvey Survey(Quorum quorum)
    {
        var all = quorum.Members;
        return new(
            Upgraded: all.Where(node => LevelKnownTo(node) >= FeatureLevel.Oldest),
            Absent: all.Where(node => node != self && links.Find(node) is not { Connection.HasGreeted: true }) - Older,
            WithoutDisk: all.Where(node => node == self ? voters.NoVoteReason is not null : voters.IsRefused(node)));
    }

    private async Task RaiseAsync(int level)
    {
        try
        {
            await voters.RaiseLevelAsync(level);
            Log.LevelRaised(log, self, level);
        }
        catch (IOException)
        {
            // The queue is full: the next round tries again. Or the store has failed, and the node ends.
        }
    }
}
