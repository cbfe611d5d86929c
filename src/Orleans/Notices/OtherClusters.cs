using OrleansKv.Providers.Membership;

namespace OrleansKv.Providers.Notices;

/// <summary>Warns while silos of another cluster work on the same states, reminders and streams.</summary>
/// <remarks>
/// Every silo has a lease before its second check, so the later of two clusters always finds the other. Only a lease
/// that is seen to be renewed counts, since a stopped silo's lease lingers for a moment.
/// </remarks>
internal sealed class OtherClusters(
    NoticeBoard board, SiloWarnings warnings, IEnumerable<ProviderRole> roles, IMembershipTable table,
    IClusterMembershipService members, ILocalSiloDetails self) : ILifecycleParticipant<ISiloLifecycle>
{
    private const string Subject = "other clusters";

    /// <summary>
    /// The number of checks between scans of all clusters that the service ever had. The first two checks also scan
    /// them all.
    /// </summary>
    private const int SearchEvery = 150;

    /// <summary>The pause between checks, long enough for two renewals of a lease.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(2);

    private readonly string _own = ProviderKeys.Cluster(self.ClusterId);

    /// <summary>The leases of foreign silos that the previous check found, by key.</summary>
    private Dictionary<string, (string Cluster, long Revision)> _seen = [];
    private long _looks;

    public void Participate(ISiloLifecycle lifecycle) =>
        lifecycle.Subscribe(nameof(OtherClusters), ServiceLifecycleStage.Active, _ =>
        {
            if (roles.Any(role => role.IsShared)) board.Store.Stop.RepeatUntilStop(Pause, LookAsync);
            return Task.CompletedTask;
        });

    private async Task<bool> LookAsync(CancellationToken cancellation)
    {
        var clusters = _looks == 0 || _looks % SearchEvery == 1
            ? await UnusedClusters.ListAsync(board.Store, cancellation)
            : [.. _seen.Values.Select(lease => lease.Cluster).Distinct()];
        // With another clustering provider, silos with our ClusterId may form a separate cluster. They may start at any
        // time, so always search our own prefix too.
        var searched = table is ApplicationMembershipTable ? clusters.Except([_own]) : clusters.Union([_own]);
        var found = new Dictionary<string, (string Cluster, long Revision)>();
        var own = members.CurrentSnapshot.Members.Keys.Select(silo => ProviderKeys.Lease(_own, silo));
        foreach (var cluster in searched)
            await foreach (var lease in board.Store.ListAsync(ProviderKeys.Leases(cluster), cancellation))
                found[lease.Key] = (cluster, lease.Revision);
        foreach (var lease in own) found.Remove(lease);
        var running = found.Where(lease => _seen.TryGetValue(lease.Key, out var last) && last != lease.Value)
            .Select(lease => lease.Value.Cluster).Distinct().Order(StringComparer.Ordinal).ToList();
        if (found.Count == 0) warnings.End(Subject);
        else if (running.Count > 0) Warn(running);
        (_seen, _looks) = (found, _looks + 1);
        return true;
    }

    private void Warn(List<string> clusters)
    {
        var names = clusters.Select(cluster => cluster == _own
            ? "silos with the same ClusterId that are not its members"
            : $"the cluster '{cluster[Applications.Transient.Length..^1]}'");
        warnings.Raise(
            Subject,
            $"The cluster '{self.ClusterId}' shares its data with {string.Join(" and ", names)}. Grains can be active "
            + "in each, and reminders and stream events come twice.",
            "Give all silos of a ServiceId one ClusterId and one clustering provider. To change either, stop all silos "
            + "first.");
    }
}
