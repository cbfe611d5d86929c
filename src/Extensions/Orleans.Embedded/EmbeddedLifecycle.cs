using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using OrleansKv.Consensus;
using OrleansKv.Providers;

namespace OrleansKv.Embedded;

/// <summary>
/// Starts and stops the embedded replica around its silo. The replica starts first, because it holds the membership
/// table. It stops last, and waits for other stopping silos that need its vote to save their grains' states.
/// </summary>
internal sealed class EmbeddedLifecycle(
    EmbeddedNode node, IOptions<ClusterOptions> ids, StopDeadline deadline, IServiceProvider services,
    ILogger<EmbeddedNode> log, TimeProvider time) : IHostedLifecycleService, IAsyncDisposable
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    /// <summary>
    /// How long to wait for the request that asks other silos to deactivate their grains. This silo then deactivates
    /// its own, and learns from the others' leases when they are done.
    /// </summary>
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromMilliseconds(500);

    /// <summary>How long to wait for silos that are stopped at the same time to announce their shutdown.</summary>
    private static readonly TimeSpan AnnounceTime = TimeSpan.FromMilliseconds(200);

    private readonly CancellationTokenSource _stopped = new();
    private Task _watching = Task.CompletedTask;
    private bool _isSiloUp;

    /// <summary>The nodes that are up, have a vote and are not stopping.</summary>
    private NodeSet RemainingVoters =>
        node.Host.Replicas.Where(link => link.IsVoting) - node.Host.Owners.Yielding;

    private bool IsDispensable => node.Host.Replicas.Quorum.IsMet(RemainingVoters);

    private SiloAddress Self => services.GetRequiredService<ILocalSiloDetails>().SiloAddress;

    /// <summary>The other silos that are not dead.</summary>
    private IEnumerable<ClusterMember> Others =>
        services.GetRequiredService<IClusterMembershipService>().CurrentSnapshot.Members.Values
            .Where(silo => silo.Status != SiloStatus.Dead && !silo.SiloAddress.Equals(Self));

    /// <summary>Starts the node and waits for the store, before any hosted service starts.</summary>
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

    /// <summary>
    /// Announces this node's shutdown and, if the majority depends on it, has other silos deactivate their grains. Runs
    /// before the silo stops, because services stop in reverse order and Orleans registers the silo first.
    /// </summary>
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
    /// Asks the other silos to deactivate their grains now. The store loses its majority when this node stops, so they
    /// could not save their states later.
    /// </summary>
    private async Task DeactivateOthersAsync(CancellationToken cancellation)
    {
        var since = time.GetTimestamp();
        while (!RemainingVoters.IsEmpty && time.GetElapsedTime(since) < AnnounceTime)
            await Task.Delay(Pause, time, CancellationToken.None);
        var others = Others.Where(silo => silo.Status == SiloStatus.Active).Select(silo => silo.SiloAddress).ToArray();
        if (RemainingVoters.IsEmpty && others.Length < node.Host.Replicas.Links.Count(link => link.IsVoting))
            return; // all are stopping
        if (others.Length == 0) return;
        var management = services.GetRequiredService<IGrainFactory>().GetGrain<IManagementGrain>(0);
        RequestContext.Set(Deactivations.StoreEnds, true);
        // Send the request even if this silo is out of time. With a canceled token, the call would throw unsent.
        await management.ForceActivationCollection(others, TimeSpan.Zero, CancellationToken.None)
            .WaitAsync(RequestTimeout, time, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>
    /// Keeps the replica running while stopping or stalled silos need it for a majority, up to the shutdown deadline,
    /// even while no majority answers. Every node announces its stop first, so two nodes never each assume that the
    /// other will stay.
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
