using Microsoft.Extensions.Logging;
using OrleansKv.Consensus;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Replication.Operations;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Replication.Background;

/// <summary>
/// Raises the feature level of this node once every voter runs a program that knows the next one (rule R59). Each node
/// decides for itself: the level only grows, so two nodes cannot disagree for long, and an entry of the higher level
/// raises that of the replica that stores it.
/// </summary>
internal sealed class LevelRaiser(
    PeerLinks links, Replica replica, ClusterContext cluster, Voters voters, ILogger log)
{
    /// <summary>Milliseconds between two checks of whether the level can be raised.</summary>
    private const int Pause = 1000;

    public async Task RunAsync(CancellationToken cancellation)
    {
        while (!cancellation.IsCancellationRequested && replica.Store.Level < FeatureLevel.Latest)
        {
            await cluster.Clock.PauseAsync(Pause, cancellation);
            if (!cancellation.IsCancellationRequested && Next > replica.Store.Level) await RaiseAsync(Next);
        }
    }

    /// <summary>
    /// A voter that is down may come back with an older program, so it is waited for. A change of the voters raises the
    /// level by itself, unless an older program has begun it.
    /// </summary>
    private int Next => voters.Voting is { IsJoint: false } stable ? stable.Voters.Min(LevelOf) : 0;

    private int LevelOf(Voter voter) => voter.Node == cluster.Self ? FeatureLevel.Latest
        : links.Find(voter.Node) is { IsVoting: true } link ? link.Level
        : 0;

    private async Task RaiseAsync(int level)
    {
        try
        {
            await replica.AmendAsync(batch => batch.Level = Math.Max(batch.Level, level));
            Log.LevelRaised(log, cluster.Self, level);
        }
        catch (IOException)
        {
            // The queue is full: the next round tries again. Or the store has failed, and the node ends.
        }
    }
}
