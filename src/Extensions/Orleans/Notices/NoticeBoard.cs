using OrleansKv.Client;

namespace OrleansKv.Providers.Notices;

/// <summary>
/// Stores a silo's warnings and loss reports for 'kv doctor'. These writes have a short deadline, and do not queue
/// behind those of deactivating grains.
/// </summary>
/// <param name="store">
/// The store of the membership table if there is one, so the silo's lease is beside its notices.
/// </param>
internal sealed class NoticeBoard(ProviderStore store, ILocalSiloDetails self)
{
    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(2);

    public ProviderStore Store => store;

    /// <summary>The silo's address as it appears in keys. It is unique, even across restarts.</summary>
    public string Address => self.SiloAddress.ToParsableString();

    public string Lease => ProviderKeys.Lease(ProviderKeys.Cluster(self.ClusterId), self.SiloAddress);

    public SiloNotice NoticeOf(string problem, string advice) =>
        new($"{self.Name} at {self.SiloAddress.Endpoint}", problem, advice);

    /// <param name="notice">Null deletes the key.</param>
    /// <returns>Whether the store has confirmed it.</returns>
    public async Task<bool> TryPostAsync(string key, SiloNotice? notice, TimeSpan? timeToLive = null)
    {
        try
        {
            var options = new WriteOptions { Deadline = Deadline, TimeToLive = timeToLive };
            var change = notice is null
                ? store.Client.TryDeleteAsync(key, options)
                : store.Client.TrySetAsync(key, JsonRows.Encode(notice), options);
            return await change.WaitAsync(Deadline, RealTime.Clock)
                is WriteResult.Committed or WriteResult.ConditionFailed;
        }
        catch (Exception e) when (e is KeyValueException or TimeoutException)
        {
            return false;
        }
    }
}
