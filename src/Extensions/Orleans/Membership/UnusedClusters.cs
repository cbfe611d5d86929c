using System.Text.Json;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace OrleansKv.Providers.Membership;

/// <summary>
/// Cleans up after the other clusters of the service that have no silo left, such as those of earlier deployments.
/// </summary>
/// <remarks>
/// It does only what a silo of that cluster would do, each step by compare-and-set: it removes the directory entries of
/// dead silos, and later their rows. So the cluster may start again at any moment. The empty table stays: Orleans
/// relies on a version that never goes back.
/// </remarks>
internal sealed class UnusedClusters(
    ProviderStore store, IOptions<ClusterMembershipOptions> options, ILogger<UnusedClusters> logger)
    : ILifecycleParticipant<ISiloLifecycle>
{
    /// <summary>
    /// The least time without a heartbeat before a silo of another cluster is declared dead, whatever this silo's
    /// options say.
    /// </summary>
    private static readonly TimeSpan ShortestSilence = TimeSpan.FromDays(1);

    public void Participate(ISiloLifecycle lifecycle) =>
        lifecycle.Subscribe(nameof(UnusedClusters), ServiceLifecycleStage.Active, _ =>
        {
            if (options.Value.DefunctSiloCleanupPeriod is { } period)
                store.Stop.RunUntilStop(stop => KeepCleaningAsync(period, stop));
            return Task.CompletedTask;
        });

    /// <returns>The key prefix of each cluster of the service.</returns>
    public static async Task<List<string>> ListAsync(ProviderStore store, CancellationToken cancellation)
    {
        var (clusters, range) = (new List<string>(), new KeyRange { Prefix = Applications.Transient });
        while (await store.FirstKeyAsync(range, cancellation) is { } key)
        {
            var cluster = key[..(key.IndexOf('/', range.Prefix.Length) + 1)];
            if (cluster is not ("" or SiloNotice.Prefix)) clusters.Add(cluster);
            // '0' follows '/', so this skips the other keys of the cluster.
            range = range with { From = cluster.Length > 0 ? $"{cluster[..^1]}0" : $"{key}!" };
        }
        return clusters;
    }

    public async Task CleanAsync(CancellationToken cancellation)
    {
        foreach (var cluster in (await ListAsync(store, cancellation)).Except([ProviderKeys.Cluster(store.ClusterId)]))
            try
            {
                await CleanAsync(cluster, cancellation);
            }
            catch (JsonException)
            {
                // Not a cluster: the application wrote these keys itself, so leave them alone.
            }
    }

    private async Task KeepCleaningAsync(TimeSpan period, CancellationToken stop)
    {
        while (true)
        {
            try
            {
                await CleanAsync(stop);
            }
            catch (OrleansException e)
            {
                logger.CleanupFailed(e.Message);
            }
            await Task.Delay(period < ShortestSilence ? period : ShortestSilence, RealTime.Clock, stop);
        }
    }

    /// <param name="cluster">The key prefix of the cluster.</param>
    private async Task CleanAsync(string cluster, CancellationToken cancellation)
    {
        if (await HasLeaseAsync(cluster, cancellation)) return;
        var table = new OtherTable(store, cluster);
        var read = await table.ReadAllAsync(cancellation);
        var silos = read.Members.Select(row => row.Item1).ToArray();
        if (silos.Length == 0) return;
        var (now, expiration) = (RealTime.Clock.GetUtcNow(), options.Value.DefunctSiloExpiration);
        var crashed = silos.Where(silo => silo.Status != SiloStatus.Dead).ToArray();
        if (crashed.Length > 0)
        {
            var silence = expiration > ShortestSilence ? expiration : ShortestSilence;
            if (crashed.Any(silo => now.UtcDateTime - silo.IAmAliveTime < silence)) return;
            if (!await AreGoneAsync(cluster, crashed, cancellation)) return;
            foreach (var silo in crashed)
                if (!await TryDeclareDeadAsync(table, silo, cancellation))
                    return;
        }
        var dead = silos.Select(silo => silo.SiloAddress).ToHashSet();
        var oldest = dead.Min(silo => silo.Generation);
        await DirectorySweep.RunAsync(store, cluster, ["unused"], IsDead, cancellation);
        if (expiration < now - DateTimeOffset.UnixEpoch)
            await table.CleanupDefunctSiloEntriesAsync(now - expiration, cancellation);

        // A silo without a row is dead if it started before one that has a row. But generations come from clocks, so
        // a silo that has joined since the table was read can have a lower one. Its entries have later versions.
        bool IsDead(SiloAddress silo, MembershipVersion registered) =>
            dead.Contains(silo) || (silo.Generation < oldest && registered.Value <= read.Version.Version);
    }

    private static async Task<MembershipEntry[]> ReadSilosAsync(
        IMembershipTable table, CancellationToken cancellation) =>
        [.. (await table.ReadAllAsync(cancellation)).Members.Select(row => row.Item1)];

    /// <summary>
    /// Marks a silo dead, unless it has sent a new heartbeat. Adds no suspect vote, because the vote's time would keep
    /// the row for another expiration period.
    /// </summary>
    private static async Task<bool> TryDeclareDeadAsync(
        OtherTable table, MembershipEntry silo, CancellationToken cancellation)
    {
        var read = await table.ReadRowAsync(silo.SiloAddress, cancellation);
        if (read.Members is not [var (row, etag)] || row.IAmAliveTime != silo.IAmAliveTime) return false;
        row.Status = SiloStatus.Dead;
        return await table.UpdateRowAsync(row, etag, read.Version.Next(), cancellation);
    }

    /// <summary>
    /// Whether the silos have crashed: their ports accept no connection, and their cluster has no lease. Addresses that
    /// a silo of our own cluster now uses are not probed.
    /// </summary>
    private async Task<bool> AreGoneAsync(string cluster, MembershipEntry[] silos, CancellationToken cancellation)
    {
        var own = (await ReadSilosAsync(new ApplicationMembershipTable(store), cancellation))
            .Where(silo => silo.Status != SiloStatus.Dead).Select(silo => silo.SiloAddress.Endpoint);
        var ports = await Task.WhenAll(silos.Select(silo => silo.SiloAddress.Endpoint).Except(own)
            .Select(address => Ports.ProbeAsync(address, cancellation)));
        if (ports.Contains(PortState.Open)) return false;
        await Task.Delay(SiloLeases.Grace, RealTime.Clock, cancellation);
        return !await HasLeaseAsync(cluster, cancellation);
    }

    private async Task<bool> HasLeaseAsync(string cluster, CancellationToken cancellation) =>
        await store.FirstKeyAsync(new() { Prefix = ProviderKeys.Leases(cluster) }, cancellation) is not null;

    /// <summary>
    /// The membership table of another cluster. It is addressed by key prefix, because the prefix may hold only a
    /// shortened cluster id.
    /// </summary>
    private sealed class OtherTable(ProviderStore store, string cluster) : ApplicationMembershipTable(store)
    {
        protected override string KeyOf(string clusterId) => ProviderKeys.Members(cluster);
    }
}
