using Microsoft.Extensions.Logging;
using Orleans.GrainDirectory;
using OrleansKv.Client;

namespace OrleansKv.Providers;

/// <summary>One key for each active grain, changed only by compare-and-set.</summary>
internal sealed class KeyValueGrainDirectory(ProviderStore store, ILogger<KeyValueGrainDirectory> logger)
    : IGrainDirectory
{
    /// <summary>Concurrent deletes of a sweep: enough to share commits, and few beside the application's.</summary>
    private const int SweepDeletes = 16;

    /// <summary>A claim expires, in case its silo dies during the sweep.</summary>
    private static readonly WriteOptions Claim = WriteOptions.IfAbsent with { TimeToLive = TimeSpan.FromMinutes(1) };

    private readonly string _cluster = ProviderKeys.Cluster(store.ClusterId);

    private string Entries => $"{_cluster}directory/";

    public Task<GrainAddress?> Register(GrainAddress address) => Register(address, null, CancellationToken.None);

    public Task<GrainAddress?> Register(GrainAddress address, CancellationToken cancellationToken) =>
        Register(address, null, cancellationToken);

    public Task<GrainAddress?> Register(GrainAddress address, GrainAddress? previousAddress) =>
        Register(address, previousAddress, CancellationToken.None);

    public Task Unregister(GrainAddress address) => Unregister(address, CancellationToken.None);

    public Task<GrainAddress?> Lookup(GrainId grainId) => Lookup(grainId, CancellationToken.None);

    public Task UnregisterSilos(List<SiloAddress> siloAddresses) =>
        UnregisterSilos(siloAddresses, CancellationToken.None);

    public async Task<GrainAddress?> Register(
        GrainAddress address, GrainAddress? previousAddress, CancellationToken cancellationToken)
    {
        var (key, value) = (KeyOf(address.GrainId), JsonRows.Encode(Row.Of(address)));
        var condition = WriteOptions.IfAbsent;
        while (await store.SetAsync(key, value, condition, cancellationToken) is null)
        {
            var found = await store.GetAsync(key, cancellationToken);
            if (Show(address.GrainId, found) is { } current && !current.Equals(previousAddress)) return current;
            condition = found is null ? WriteOptions.IfAbsent : WriteOptions.IfRevision(found.Revision);
        }
        return address;
    }

    public async Task Unregister(GrainAddress address, CancellationToken cancellationToken)
    {
        var key = KeyOf(address.GrainId);
        ReadResult.Found? found;
        do found = await store.GetAsync(key, cancellationToken);
        while (address.Equals(Show(address.GrainId, found))
            && !await store.DeleteAsync(key, found!.Revision, cancellationToken));
    }

    public async Task<GrainAddress?> Lookup(GrainId grainId, CancellationToken cancellationToken) =>
        Show(grainId, await store.GetAsync(KeyOf(grainId), cancellationToken));

    /// <summary>
    /// Every silo calls this for every death, and it reads the whole directory. So a silo claims the sweep, and the
    /// others skip it meanwhile.
    /// </summary>
    /// <remarks>
    /// A failure is only logged: after an exception Orleans would never call again. It replaces an entry of a dead silo
    /// whenever it finds one, so those that are left only take space.
    /// </remarks>
    public async Task UnregisterSilos(List<SiloAddress> siloAddresses, CancellationToken cancellationToken)
    {
        try
        {
            var claims = new Dictionary<string, long>();
            foreach (var silo in siloAddresses.Select(silo => silo.ToParsableString()))
                if (await store.SetAsync(ClaimOf(silo), Value.FromText(""), Claim, cancellationToken) is { } revision)
                    claims[silo] = revision;
            if (claims.Count == 0) return;
            await Parallel.ForEachAsync(
                store.ListAsync(Entries, cancellationToken)
                    .Where(entry => claims.ContainsKey(JsonRows.Decode<Row>(entry.Value!).Silo)),
                new ParallelOptions { MaxDegreeOfParallelism = SweepDeletes, CancellationToken = cancellationToken },
                async (entry, cancellation) => await store.DeleteAsync(entry.Key, entry.Revision, cancellation));
            foreach (var (silo, revision) in claims)
                await store.DeleteAsync(ClaimOf(silo), revision, cancellationToken);
        }
        catch (OrleansException e)
        {
            logger.SweepFailed(e.Message);
        }
    }

    private static GrainAddress? Show(GrainId grain, ReadResult.Found? found) =>
        found is null ? null : JsonRows.Decode<Row>(found.Value).ToAddress(grain);

    private string KeyOf(GrainId grain) => Entries + ProviderKeys.Of(grain);

    private string ClaimOf(string silo) => $"{_cluster}sweeps/{silo}";

    private sealed record Row(string Silo, string Activation, long MembershipVersion)
    {
        public static Row Of(GrainAddress address) => new(
            address.SiloAddress?.ToParsableString()
            ?? throw new ArgumentException("The address of a grain must name its silo.", nameof(address)),
            address.ActivationId.ToParsableString(), address.MembershipVersion.Value);

        public GrainAddress ToAddress(GrainId grain) => new()
        {
            GrainId = grain,
            SiloAddress = SiloAddress.FromParsableString(Silo),
            ActivationId = ActivationId.FromParsableString(Activation),
            MembershipVersion = new(MembershipVersion),
        };
    }
}
