using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using OrleansKv.Consensus;
using OrleansKv.Providers;

namespace OrleansKv.Embedded;

/// <summary>
/// The order of silo and replica. The replica starts first, because the membership is in it. It stops last, and not
/// before the other silos that still need its vote to write their last states.
/// </summary>
internal sealed class EmbeddedLifecycle(
    EmbeddedNode node, IOptions<ClusterOptions> ids, StopDeadline deadline, IServiceProvider services,
    ILogger<EmbeddedNode> log, TimeProvider time) : IHostedLifecycleService, IAsyncDisposable
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    /// <summary>
    /// The timeout of the request that other silos deactivate their grains. This silo then begins with its own; the
    /// leases of the others tell its replica when they are done.
    /// </summary>
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromMilliseconds(500);

    /// <summary>Silos that are stopped together have announced it by then.</summary>
    private static readonly TimeSpan AnnounceTime = TimeSpan.FromMilliseconds(200);

    private readonly CancellationTokenSource _stopped = new();
    private Task _watching = Task.CompletedTask;
    private bool _isSiloUp;

    /// <summary>The nodes that are up, have a vote and are not stopping.</summary>
    private NodeSet RemainingVoters =>
        node.Host.Cluster.Replicas.Where(link => link.IsVoting) - node.Host.Owners.Yielding;

    private bool IsDispensable => node.Host.Cluster.Replicas.Quorum.IsMet(RemainingVoters);

    private SiloAddress Self => services.GetRequiredService<ILocalSiloDetails>().SiloAddress;

    /// <summary>The other silos that are not dead.</summary>
    private IEnumerable<ClusterMember> Others =>
        services.GetRequiredService<IClusterMembershipService>().CurrentSnapshot.Members.Values
            .Where(silo => silo.Status != SiloStatus.Dead && !silo.SiloAddress.Equals(Self));

    /// <summary>Runs before any hosted service starts.</summary>
    public Task StartingAsync(CancellationToken cancellationToken)
    {
        InterruptedStart.Watch(services.GetRequiredService<IHostApplicationLifetime>());
        if (ids.Value.ServiceId == ClusterOptions.DefaultServiceId) Log.DefaultServiceId(log);
        else if (ids.Value.ClusterId == ClusterOptions.DefaultClusterId) Log.DefaultClusterId(log);
        return node.StartAsync(cancellationToken);
    }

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
        if (node.IsClosed) return;
        if (_watching.IsCompleted)
            _watching = ActivatorUtilities.CreateInstance<StoreEnd>(services, time)
                .WatchAsync(deadline.Follow(cancellationToken), _stopped.Token);
        if (!node.HasReplica) return;
        await node.Host.PrepareToStopAsync();
        if (_isSiloUp && node.HasMajority && !IsDispensable) await DeactivateOthersAsync(cancellationToken);
    }

    /// <exception cref="IOException">The replica has failed, which is why the host stops.</exception>
    public async Task StoppedAsync(CancellationToken cancellationToken)
    {
        if (_isSiloUp && node.HasReplica && !node.HasFailed)
            await OutliveOthersAsync(deadline.Follow(cancellationToken));
        _isSiloUp = false;
        await _stopped.CancelAsync();
        await _watching.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await node.CloseAsync();
        if (node.Failure is { } failure)
            throw new IOException($"The replica of this silo has failed: {failure.Message}", failure);
    }

    public async ValueTask DisposeAsync()
    {
        await _stopped.CancelAsync();
        await node.CloseAsync();
    }

    /// <summary>
    /// The store ends with this node. Silos that are stopped later could not write any more, so their grains are
    /// deactivated now.
    /// </summary>
    private async Task DeactivateOthersAsync(CancellationToken cancellation)
    {
        var (cluster, since) = (node.Host.Cluster, time.GetTimestamp());
        while (!RemainingVoters.IsEmpty && time.GetElapsedTime(since) < AnnounceTime)
            await Task.Delay(Pause, time, CancellationToken.None);
        var others = Others.Where(silo => silo.Status == SiloStatus.Active).Select(silo => silo.SiloAddress).ToArray();
        if (RemainingVoters.IsEmpty && others.Length < cluster.Replicas.Links.Count(link => link.IsVoting))
            return; // all are stopping
        if (others.Length == 0) return;
        var management = services.GetRequiredService<IGrainFactory>().GetGrain<IManagementGrain>(0);
        RequestContext.Set(Deactivations.StoreEnds, true);
        // Also if this silo has no time left. With a canceled token, the call would throw before it is sent.
        await management.ForceActivationCollection(others, TimeSpan.Zero, CancellationToken.None)
            .WaitAsync(RequestTimeout, time, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>
    /// Every node has announced its stop before it looks at the others, so two never count on each other. A silo that
    /// is stopping or stalled is waited for until the deadline of the stop, also while no majority answers.
    /// </summary>
    private async Task OutliveOthersAsync(CancellationToken timeout)
    {
        var others = new OtherSilos(
            node.NewLocalClient(ProviderKeys.Application(ids.Value.ServiceId)),
            ProviderKeys.Cluster(ids.Value.ClusterId), Self, deadline, time);
        try
        {
            while (node.HasReplica && !IsDispensable && !node.IsStranded)
            {
                var (awaited, running) = await others.CountAsync(timeout);
                if (awaited == 0)
                {
                    if (running > 0) Log.EndsMajority(log, running);
                    return;
                }
                await Task.Delay(Pause, time, timeout);
            }
        }
        catch (OperationCanceledException)
        {
            Log.LeavesOthers(log);
        }
    }
}
