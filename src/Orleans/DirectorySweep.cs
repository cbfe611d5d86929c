using OrleansKv.Client;

namespace OrleansKv.Providers;

/// <summary>Removes the entries of dead silos from a grain directory. It reads the whole directory.</summary>
internal static class DirectorySweep
{
    /// <summary>Concurrent deletes: enough to share commits, and few beside the application's.</summary>
    private const int Deletes = 16;

    /// <summary>A claim expires, in case its silo dies during the sweep.</summary>
    private static readonly WriteOptions Claim = WriteOptions.IfAbsent with { TimeToLive = TimeSpan.FromMinutes(1) };

    /// <summary>Sweeps unless other silos have claimed all of the reasons, and are sweeping for them.</summary>
    /// <param name="cluster">What the keys of the cluster begin with.</param>
    /// <param name="reasons">What all silos would sweep for, such as the address of a silo that has died.</param>
    /// <param name="isDead">Is given the silo of an entry, and the version of the table when it was registered.</param>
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
