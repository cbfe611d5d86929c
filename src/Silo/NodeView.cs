using OrleansKv.Engine;
using OrleansKv.Hosting;
using OrleansKv.Hosting.Backups;
using OrleansKv.Redis.Commands;
using OrleansKv.Replication;

namespace OrleansKv.Silo;

/// <summary>
/// Extends a node's status with the state of its silo, its Redis port and its cluster file. While the silo is not up,
/// the node serves without grains.
/// </summary>
internal sealed class NodeView(
    ReplicaHost host, SiloRunner runner, StoreEngine engine, NodeBackups backups, RefusedCommands? refused = null,
    ClusterFileMonitor? file = null) : ReplicaView(host, engine, backups)
{
    private readonly ArrivalCheck _arrival = host.Arrival;

    public override bool IsReady => base.IsReady && _arrival.FindAwaited().IsEmpty;

    public override ClusterStatus Status
    {
        get
        {
            var replica = runner.AddTo(base.Status).OrProblem(ProblemCodes.SiloRefused, runner.Problem)
                .OrProblem(ProblemCodes.MembershipUnavailable, runner.DatabaseProblem);
            if (replica.Ready && _arrival.FindAwaited() is { IsEmpty: false } awaited)
                replica = replica with
                {
                    Ready = false,
                    Problem = $"{replica.Node} is waiting for a connection from {awaited}, whose DNS may be outdated",
                    ProblemCode = ProblemCodes.NotReached,
                };
            return replica with
            {
                Silo = Name(runner.State),
                RefusedRedisCommands = refused?.Counts,
                FileProblem = file?.Problem,
            };
        }
    }

    /// <summary>
    /// Reloads the cluster file before a change of voters, because the operator may have just edited it.
    /// </summary>
    protected override void BeforeChange() => file?.Check();

    private static string Name(SiloState silo) => silo switch
    {
        SiloState.None => "none",
        SiloState.Starting => "starting",
        SiloState.Up => "up",
        _ => "down",
    };
}
