using OrleansKv.Engine;
using OrleansKv.Hosting;
using OrleansKv.Hosting.Backups;
using OrleansKv.Redis.Commands;
using OrleansKv.Replication;

namespace OrleansKv.Silo;

/// <summary>A node with the state of its silo. While the silo is not up, the node proposes changes itself.</summary>
internal sealed class NodeView(
    ReplicaHost host, SiloRunner runner, StoreEngine engine, NodeBackups backups, RefusedCommands? refused = null,
    ClusterFileMonitor? file = null) : ReplicaView(host, engine, backups)
{
    public override ClusterStatus Status
    {
        get
        {
            var replica = runner.AddTo(base.Status).OrProblem(ProblemCodes.SiloRefused, runner.Problem)
                .OrProblem(ProblemCodes.MembershipUnavailable, runner.DatabaseProblem);
            return replica with
            {
                Silo = Name(runner.State),
                RefusedRedisCommands = refused?.Counts,
                SplitRedisCommands = refused?.Splits,
                FileProblem = file?.Problem,
            };
        }
    }

    /// <summary>The operator may have changed the file a moment ago.</summary>
    protected override void BeforeChange() => file?.Check();

    private static string Name(SiloState silo) => silo switch
    {
        SiloState.None => "none",
        SiloState.Starting => "starting",
        SiloState.Up => "up",
        _ => "down",
    };
}
