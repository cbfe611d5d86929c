namespace OrleansKv.Faults.Faults;

/// <summary>Orleans' table of silos is replaced under the nodes.</summary>
internal static class MembershipFaults
{
    private const string Original = "original.db";

    /// <summary>The restarted node joins another table, and must leave it when the first one is back.</summary>
    public static readonly Fault TableGone = new(
        "the membership table replaced, a node killed and started",
        async scene =>
        {
            Link(scene.Cluster, $"{Guid.NewGuid():N}.db");
            await scene.HoldAsync(0.3, 30);
            await scene.Victim.KillAsync();
            scene.Victim.Start();
            await scene.HoldAsync(3, 90);
        },
        scene =>
        {
            Link(scene.Cluster);
            return LocalCluster.SeeSilosAsync(3, scene.Cluster.Nodes);
        },
        Needs.Membership);

    /// <summary>The membership file is a link, so that it changes together with its side files in one step.</summary>
    public static void Link(LocalCluster cluster, string target = Original)
    {
        var link = Path.Combine(cluster.Home, "link");
        File.CreateSymbolicLink(link, target);
        File.Move(link, cluster.MembershipFile, overwrite: true);
    }
}
