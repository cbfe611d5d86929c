using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;

namespace OrleansKv.Simulation.Shells;

/// <summary>
/// What a simulated node claims to run. It always runs today's code: an older release differs only in what it announces
/// and in the streams that it gets. <c>UpgradeTests</c> has the real releases.
/// </summary>
/// <param name="DiskLevel">The level that it reports for its disk; null: the true one.</param>
internal sealed record Release(PeerRelease Announced, int? DiskLevel)
{
    public static readonly Release Today = new(PeerRelease.This, null);
    public static readonly Release Previous = new(new(FeatureLevel.First, 5), 5);
    public static readonly Release PreviousAtLevel4 = Previous with { DiskLevel = 4 };
    public static readonly Release Older = new(new(FeatureLevel.First, 4), 4);

    public bool IsRefusedBy(Release server) => Announced.Latest < (server.DiskLevel ?? server.Announced.Oldest);
}
