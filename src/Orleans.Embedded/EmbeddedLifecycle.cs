using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OrleansKv.Consensus;
using OrleansKv.Providers;
using OrleansKv.Providers.Membership;

namespace OrleansKv.Embedded;

/// <summary>
/// The order of silo and replica. The replica starts first, because the membership is in it. It stops last, and not
/// before the other silos that still need its vote to write their last states.
/// </summary>
internal sealed class EmbeddedLifecycle(
    EmbeddedNode node, IServiceProvider services, ILogger<EmbeddedNode> log, TimeProvider time)
    : IHostedLifecycleService
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    /// <summary>How long the majority is kept for silos that are not stopping: their signals may be late.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(3);

    /// <summary>For the request that other silos deactivate their grains, which they finish later.</summary>
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromMilliseconds(500);

    /// <summary>Silos that are stopped together have announced it by then.</summary>
    private static readonly TimeSpan AnnounceTime = TimeSpan.FromMilliseconds(200);

    private bool _isSiloUp;

    /// <summary>The nodes that are up, have a vote and are not stopping.</summary>
    private int RemainingVoters =>
        node.Host.Cluster.Links.Count(link => link.IsVoting && !node.Host.Yielding.Contains(link.Node));

    private bool IsDispensable => RemainingVoters >= Tally.Quorum(node.Host.Cluster.Voters);

    private SiloAddress Self => services.GetRequiredService<ILocalSiloDetails>().SiloAddress;

    /// <summary>The other silos that are not dead.</summary>
    private IEnumerable<ClusterMember> Others =>
        services.GetRequiredService<IClusterMembershipService>().CurrentSnapshot.Members.Values
            .Where(silo => silo.Status != SiloStatus.Dead && !silo.SiloAddress.Equals(Self));

    /// <summary>Runs before any hosted service starts.</summary>
    public Task StartingAsync(CancellationToken cancellationToken) => node.StartAsync(cancellationToken);

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken)
    {
        _isSiloUp = true;
        return Task.CompletedTask;
    }

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Runs before the silo's, which Orleans registers before its builder is configured.</summary>
    public async Task StopAsync(CancellationToken cancellationToken)
    {
        await node.PrepareToStopAsync(_isSiloUp && !Others.Any(), cancellationToken);
        if (_isSiloUp && node.HasReplica && node.HasMajority && !IsDispensable)
            await DeactivateOthersAsync(cancellationToken);
    }

    /// <exception cref="IOException">The replica has failed, which is why the host stops.</exception>
    public async Task StoppedAsync(CancellationToken cancellationToken)
    {
        if (_isSiloUp && node.HasReplica && !node.HasFailed) await OutliveOthersAsync(cancellationToken);
        _isSiloUp = false;
        await node.DisposeAsync();
        if (node.Failure is { } failure)
            throw new IOException($"The replica of this silo has failed: {failure.Message}", failure);
    }

    /// <summary>
    /// The store ends with this node. Silos that are stopped later could not write any more, so their grains are
    /// deactivated now.
    /// </summary>
    private async Task DeactivateOthersAsync(CancellationToken cancellation)
    {
        var (cluster, since) = (node.Host.Cluster, time.GetTimestamp());
        while (RemainingVoters > 0 && time.GetElapsedTime(since) < AnnounceTime)
            await Task.Delay(Pause, time, CancellationToken.None);
        var others = Others.Where(silo => silo.Status == SiloStatus.Active).Select(silo => silo.SiloAddress).ToArray();
        if (RemainingVoters == 0 && others.Length < cluster.Links.Count(link => link.IsVoting))
            return; // all are stopping
        if (others.Length == 0) return;
        var management = services.GetRequiredService<IGrainFactory>().GetGrain<IManagementGrain>(0);
        await management.ForceActivationCollection(others, TimeSpan.Zero, cancellation)
            .WaitAsync(RequestTimeout, time, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>
    /// Every node has announced its stop before it looks at the others, so two never count on each other. A silo that
    /// is stopping is waited for as long as the host allows.
    /// </summary>
    private async Task OutliveOthersAsync(CancellationToken cancellation)
    {
        // Not the silo's own table, which hides failures while it stops.
        var table = new ApplicationMembershipTable(
            services.GetRequiredKeyedService<ProviderStore>(OrleansKvProviders.Clustering));
        var since = time.GetTimestamp();
        try
        {
            while (node.HasMajority && !IsDispensable)
            {
                var others = (await table.ReadAllAsync(cancellation)).Members.Select(member => member.Item1)
                    .Where(silo => silo.Status != SiloStatus.Dead && !silo.SiloAddress.Equals(Self)).ToArray();
                if (others.Length == 0) return;
                if (time.GetElapsedTime(since) >= MaxWait && !others.Any(silo => silo.Status.IsTerminating()))
                {
                    Log.EndsMajority(log, others.Length);
                    return;
                }
                await Task.Delay(Pause, time, cancellation);
            }
        }
        catch (Exception e) when (e is OrleansException or OperationCanceledException)
        {
            // The majority has ended, or the host's time has.
        }
    }
}
