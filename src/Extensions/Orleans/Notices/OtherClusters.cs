using OrleansKv.Providers.Membership;

namespace OrleansKv.Providers.Notices;

/// <summary>
/// Keeps a second cluster from working on the same states, reminders and streams. Its first silo fails to start. If it
/// could not tell at that time, because the store or the other cluster was unreachable, the silos warn instead.
/// </summary>
/// <remarks>
/// Every silo has a lease before its second check, so the later of two clusters always finds the other. Only a lease
/// that is seen to be renewed counts, since a stopped silo's lease lingers for a moment.
/// </remarks>
internal sealed class OtherClusters(
    NoticeBoard board, SiloWarnings warnings, IEnumerable<ProviderRole> roles, IMembershipTable table,
    IClusterMembershipService members, ILocalSiloDetails self) : ILifecycleParticipant<ISiloLifecycle>
{
    private const string Subject = "other clusters";

    private const string Advice =
        "Give all silos of a ServiceId one ClusterId and one clustering provider. To change either, stop all silos "
        + "first.";

    /// <summary>
    /// The number of checks between scans of all clusters that the service ever had. The first two checks also scan
    /// them all.
    /// </summary>
    private const int SearchEvery = 150;

    /// <summary>The pause between checks, long enough for two renewals of a lease.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(2);

    /// <summary>The pause between the checks of a starting silo.</summary>
    private static readonly TimeSpan StartPause = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// The longest that a starting silo waits for the store, and for the leases of other clusters to be renewed or
    /// expire.
    /// </summary>
    private static readonly TimeSpan StartWait = TimeSpan.FromSeconds(10);

    private readonly string _own = ProviderKeys.Cluster(self.ClusterId);

    /// <summary>The leases of foreign silos that the previous check found, by key.</summary>
    private Dictionary<string, Lease> _seen = [];
    private long _looks;

    public void Participate(ISiloLifecycle lifecycle)
    {
        if (!roles.Any(role => role.IsShared)) return;
        // After the silo's own lease is stored, so that two clusters which start together find each other.
        lifecycle.Subscribe(nameof(OtherClusters), ServiceLifecycleStage.RuntimeStorageServices + 1, CheckStartAsync);
        lifecycle.Subscribe(nameof(OtherClusters), ServiceLifecycleStage.Active, _ =>
        {
            board.Store.Stop.RepeatUntilStop(Pause, LookAsync);
            return Task.CompletedTask;
        });
    }

    private async Task CheckStartAsync(CancellationToken cancellation)
    {
        using var timeout = new CancellationTokenSource(StartWait, RealTime.Clock);
        using var waiting = CancellationTokenSource.CreateLinkedTokenSource(cancellation, timeout.Token);
        List<string> running;
        try
        {
            running = await FindRunningAsync(waiting.Token);
        }
        catch (Exception e)
            when (e is (OrleansException or OperationCanceledException) && !cancellation.IsCancellationRequested)
        {
            return; // a silo with another clustering provider can start during an outage of the store
        }
        if (running.Count > 0) throw new OrleansConfigurationException($"{ProblemWith(running)} {Advice}");
    }

    /// <summary>Waits until a silo of another cluster renews its lease, or all of them have lost theirs.</summary>
    /// <returns>The other clusters that are running; none if this silo joins a running cluster.</returns>
    private async Task<List<string>> FindRunningAsync(CancellationToken cancellation)
    {
        string[] others = [.. (await UnusedClusters.ListAsync(board.Store, cancellation)).Except([_own])];
        var first = await ReadLeasesAsync(others, cancellation);

        // A silo that is being refused has a lease too. It must not keep those of the running cluster from restarting.
        if (first.Count == 0 || await IsOwnClusterRunningAsync(cancellation)) return [];
        while (true)
        {
            await Task.Delay(StartPause, RealTime.Clock, cancellation);
            var found = await ReadLeasesAsync(others, cancellation);
            var running = Renewed(first, found);
            if (found.Count == 0 || running.Count > 0) return running;
        }
    }

    private async Task<bool> IsOwnClusterRunningAsync(CancellationToken cancellation)
    {
        var leases = await ReadLeasesAsync([_own], cancellation);

        // With another clustering provider, a silo has a lease only once it has joined.
        if (table is not ApplicationMembershipTable) return leases.Count > 0;
        return (await table.ReadAllAsync(cancellation)).Members.Select(row => row.Item1).Any(silo =>
            silo.Status == SiloStatus.Active && leases.ContainsKey(ProviderKeys.Lease(_own, silo.SiloAddress)));
    }

    private async Task<bool> LookAsync(CancellationToken cancellation)
    {
        var clusters = _looks == 0 || _looks % SearchEvery == 1
            ? await UnusedClusters.ListAsync(board.Store, cancellation)
            : [.. _seen.Values.Select(lease => lease.Cluster).Distinct()];
        // With another clustering provider, silos with our ClusterId may form a separate cluster. They may start at any
        // time, so always search our own prefix too.
        var searched = table is ApplicationMembershipTable ? clusters.Except([_own]) : clusters.Union([_own]);
        var own = members.CurrentSnapshot.Members.Keys.Select(silo => ProviderKeys.Lease(_own, silo));
        var found = await ReadLeasesAsync(searched, cancellation);
        foreach (var lease in own) found.Remove(lease);
        var running = Renewed(_seen, found);
        if (found.Count == 0) warnings.End(Subject);
        else if (running.Count > 0) warnings.Raise(Subject, ProblemWith(running), Advice);
        (_seen, _looks) = (found, _looks + 1);
        return true;
    }

    /// <returns>The leases of the clusters' silos, by key.</returns>
    private async Task<Dictionary<string, Lease>> ReadLeasesAsync(
        IEnumerable<string> clusters, CancellationToken cancellation)
    {
        var found = new Dictionary<string, Lease>();
        foreach (var cluster in clusters)
            await foreach (var lease in board.Store.ListAsync(ProviderKeys.Leases(cluster), cancellation))
                found[lease.Key] = new(cluster, lease.Revision);
        return found;
    }

    /// <returns>The clusters in which a silo has renewed its lease between two checks.</returns>
    private static List<string> Renewed(Dictionary<string, Lease> before, Dictionary<string, Lease> after) =>
    [
        .. after.Where(lease => before.TryGetValue(lease.Key, out var last) && last != lease.Value)
            .Select(lease => lease.Value.Cluster).Distinct().Order(StringComparer.Ordinal),
    ];

    private string ProblemWith(List<string> clusters)
    {
        var names = clusters.Select(cluster => cluster == _own
            ? "silos with the same ClusterId that are not its members"
            : $"the cluster '{cluster[Applications.Transient.Length..^1]}'");
        return $"The cluster '{self.ClusterId}' shares its data with {string.Join(" and ", names)}. Grains can be "
            + "active in each, and reminders and stream events come twice.";
    }

    /// <param name="Cluster">The key prefix of the silo's cluster.</param>
    private sealed record Lease(string Cluster, long Revision);
}
