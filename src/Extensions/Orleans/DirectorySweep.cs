using OrleansKv.Client;

namespace OrleansKv.Providers;

/// <summary>Removes the entries of dead silos from a grain directory. It reads the whole directory.</summary>
internal static class DirectorySweep
{
    /// <summary>The most concurrent deletes: enough to share commits, without crowding out the application.</summary>
    private const int Deletes = 16;

    /// <summary>
    /// Options for the key with which a silo claims a sweep. It expires in case the silo dies meanwhile.
    /// </summary>
    private static readonly WriteOptions Claim = WriteOptions.IfAbsent with { TimeToLive = TimeSpan.FromMinutes(1) };

    /// <summary>
    /// Deletes the entries of dead silos. First claims one key per reason, and does nothing if other silos hold all of
    /// those keys, since they are already sweeping.
    /// </summary>
    /// <param name="cluster">The key prefix of the cluster.</param>
    /// <param name="reasons">
    /// The events that call for a sweep, named alike by all silos, such as a dead silo's address.
    /// </param>
    /// <param name="isDead">
    /// Decides whether to delete an entry, given its silo and the membership version at its registration.
    /// </param>
    public static async Task RunAsync(
        ProviderStore store, string cluster, IEnumerable<string> reasons,
        Func<SiloAddress, MembershipVersion, bool> isDead, CancellationToken cancellation)
    {
        var claims = new Dictionary<string, long>();
        foreach (var key in reasons.Select(reason => $"{cluster}sweeps/{reason}"))
            if (await store.SetAsync(key, Value.FromText(""), Claim, cancellation) is { } revision)
                claims[key] = revision;
        if (claims.Count == 0) return;
        await Parallel.ForEachAsync(
            store.ListAsync(ProviderKeys.Directory(cluster), cancellation).Where(entry =>
                JsonRows.Decode<DirectoryRow>(entry.Value!) is var row
                && isDead(SiloAddress.FromParsableString(row.Silo), new(row.MembershipVersion))),
            new ParallelOptions { MaxDegreeOfParallelism = Deletes, CancellationToken = cancellation },
            async (entry, stop) => await store.DeleteAsync(entry.Key, entry.Revision, stop));
        foreach (var (key, revision) in claims) await store.DeleteAsync(key, revision, cancellation);
    }
}
