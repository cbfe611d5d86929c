using Orleans;
using Orleans.Runtime;
using OrleansKv.Consensus;

namespace OrleansKv.Silo.Membership;

/// <summary>
/// Makes silos that start together join in the order of their nodes' names. Orleans pauses for two to four seconds
/// after a lost compare-and-set of the table, and longer after each further one.
/// </summary>
/// <remarks>It only saves time: a silo that has waited as long as Orleans would pause joins anyway.</remarks>
/// <param name="running">Returns the voters that this node can reach.</param>
internal sealed class JoinOrder(NodeId self, Func<NodeSet> running, IMembershipTable table, TimeProvider time)
    : ILifecycleParticipant<ISiloLifecycle>
{
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    /// <summary>
    /// Makes the silo wait for its turn to join, just before Orleans inserts its row into the membership table.
    /// </summary>
    public void Participate(ISiloLifecycle lifecycle) =>
        lifecycle.Subscribe(nameof(JoinOrder), ServiceLifecycleStage.AfterRuntimeGrainServices - 1, WaitAsync);

    public async Task WaitAsync(CancellationToken cancellation)
    {
        var start = time.GetTimestamp();
        while (time.GetElapsedTime(start) < MaxWait && !await IsNextAsync(cancellation))
            await Task.Delay(Pause, time, cancellation);
    }

    private async Task<bool> IsNextAsync(CancellationToken cancellation)
    {
        try
        {
            var rows = (await table.ReadAllAsync(cancellation)).Members.Select(row => row.Item1);
            var active = rows.Where(row => row.Status == SiloStatus.Active).Select(row => row.SiloName).ToHashSet();
            return running().ToArray().All(node => node.Number >= self.Number || active.Contains($"{node}"));
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return true; // Orleans meets the same error, and retries
        }
    }
}
