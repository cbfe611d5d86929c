using System.Globalization;
using Orleans;
using Orleans.Runtime;

namespace OrleansKv.Providers.Membership;

/// <summary>
/// Stores Orleans' membership table in the key-value store. One key holds the version and all rows, and is written by
/// compare-and-set. Each silo address has a separate heartbeat key below that key.
/// </summary>
/// <remarks>
/// Used both by applications' silos and by the store's own. A write that is not confirmed throws. So does a read that
/// no majority answers, because Orleans would take an empty table for a cluster without silos.
/// </remarks>
internal abstract class KeyValueMembershipTable(string cluster) : IMembershipTable
{
    /// <summary>The ETag of a table that was never written.</summary>
    private const string NeverWritten = "0";

    /// <summary>The most rows whose heartbeats are read one by one. For more rows, one listing is used.</summary>
    private const int FewRows = 8;

    private string Table => KeyOf(cluster);

    public Task InitializeMembershipTable(bool tryInitTableVersion) =>
        InitializeMembershipTableAsync(tryInitTableVersion, CancellationToken.None);

    public Task<MembershipTableData> ReadAll() => ReadAllAsync(CancellationToken.None);

    public Task<MembershipTableData> ReadRow(SiloAddress key) => ReadRowAsync(key, CancellationToken.None);

    public Task<bool> InsertRow(MembershipEntry entry, TableVersion tableVersion) =>
        InsertRowAsync(entry, tableVersion, CancellationToken.None);

    public Task<bool> UpdateRow(MembershipEntry entry, string etag, TableVersion tableVersion) =>
        UpdateRowAsync(entry, etag, tableVersion, CancellationToken.None);

    public Task UpdateIAmAlive(MembershipEntry entry) => UpdateIAmAliveAsync(entry, CancellationToken.None);

    public Task CleanupDefunctSiloEntries(DateTimeOffset beforeDate) =>
        CleanupDefunctSiloEntriesAsync(beforeDate, CancellationToken.None);

    public Task DeleteMembershipTableEntries(string clusterId) =>
        DeleteMembershipTableEntriesAsync(clusterId, CancellationToken.None);

    /// <summary>Only checks that a majority answers, since the table needs no setup.</summary>
    public Task InitializeMembershipTableAsync(bool tryInitTableVersion, CancellationToken cancellationToken) =>
        ReadAsync(cancellationToken);

    public virtual async Task<MembershipTableData> ReadAllAsync(CancellationToken cancellationToken)
    {
        var (table, etag) = await ReadAsync(cancellationToken);
        return new(await ShowAsync(table.Silos, cancellationToken), new(table.Version, etag));
    }

    public async Task<MembershipTableData> ReadRowAsync(SiloAddress key, CancellationToken cancellationToken)
    {
        var (table, etag) = await ReadAsync(cancellationToken);
        var rows = await ShowAsync(table.Find(key) is { } row ? [row] : [], cancellationToken);
        return new(rows, new(table.Version, etag));
    }

    public Task<bool> InsertRowAsync(
        MembershipEntry entry, TableVersion tableVersion, CancellationToken cancellationToken) =>
        TryChangeAsync(entry, row => row is null, tableVersion, cancellationToken);

    public virtual Task<bool> UpdateRowAsync(
        MembershipEntry entry, string etag, TableVersion tableVersion, CancellationToken cancellationToken) =>
        TryChangeAsync(entry, row => row is not null && row.ETag == etag, tableVersion, cancellationToken);

    /// <summary>
    /// Writes a silo's heartbeat unconditionally. It has its own key, so the table's ETag stays valid.
    /// </summary>
    public Task UpdateIAmAliveAsync(MembershipEntry entry, CancellationToken cancellationToken) => SetAsync(
        HeartbeatOf(entry.SiloAddress),
        JsonRows.Encode(new SiloHeartbeat(entry.SiloAddress.Generation, entry.IAmAliveTime)), Condition.Always,
        cancellationToken);

    /// <summary>
    /// Removes dead silos whose start, last heartbeat and suspect votes all precede the date. Also removes heartbeats
    /// that have no row.
    /// </summary>
    public async Task CleanupDefunctSiloEntriesAsync(DateTimeOffset beforeDate, CancellationToken cancellationToken)
    {
        // List the heartbeats before reading the table. A silo writes its row before its first heartbeat, so a new
        // silo's heartbeat is never mistaken for an orphan.
        var heartbeats = await ListAsync($"{Table}/", cancellationToken);
        var left = await RemoveDeadAsync(beforeDate.UtcDateTime, cancellationToken);
        var owned = left.Silos.Select(row => SiloAddress.FromParsableString(row.Address))
            .Select(silo => (HeartbeatOf(silo), silo.Generation)).ToHashSet();
        foreach (var (key, value, revision) in heartbeats)
            if (!owned.Contains((key, JsonRows.Decode<SiloHeartbeat>(value).Generation)))
                await DeleteAsync(key, revision, cancellationToken);
    }

    public async Task DeleteMembershipTableEntriesAsync(string clusterId, CancellationToken cancellationToken)
    {
        var table = KeyOf(clusterId);
        foreach (var key in (await ListAsync($"{table}/", cancellationToken)).Select(row => row.Key).Append(table))
            await DeleteAsync(key, null, cancellationToken);
    }

    /// <summary>The key of the table of a cluster.</summary>
    protected abstract string KeyOf(string clusterId);

    protected virtual SiloRow RowOf(MembershipEntry entry, int version) => SiloRow.Of(entry, version);

    /// <returns>Null if there is no such key.</returns>
    protected abstract Task<ReadResult.Found?> GetAsync(string key, CancellationToken cancellation);

    protected abstract Task<IReadOnlyList<(string Key, Value Value, long Revision)>> ListAsync(
        string prefix, CancellationToken cancellation);

    /// <returns>False if the condition failed.</returns>
    protected abstract Task<bool> SetAsync(
        string key, Value value, Condition condition, CancellationToken cancellation);

    /// <summary>Deletes a key. Does nothing if it has another revision, or does not exist.</summary>
    /// <param name="revision">The revision that the key must have; null deletes it unconditionally.</param>
    protected abstract Task DeleteAsync(string key, long? revision, CancellationToken cancellation);

    private static DateTime LastSign(MembershipEntry silo) => (silo.SuspectTimes ?? [])
        .Select(vote => vote.Item2).Append(silo.StartTime).Append(silo.IAmAliveTime).Max();

    /// <summary>
    /// The key of a silo's heartbeat. It omits the generation, so a restarted silo overwrites its predecessor's.
    /// </summary>
    private string HeartbeatOf(SiloAddress silo) => $"{Table}/{silo.Endpoint}";

    private async Task<(MembershipContent Table, string ETag)> ReadAsync(CancellationToken cancellation) =>
        await GetAsync(Table, cancellation) is { } found
            ? (JsonRows.Decode<MembershipContent>(found.Value).Readable(), $"{found.Revision}")
            : (MembershipContent.Empty, NeverWritten);

    private async Task<List<Tuple<MembershipEntry, string>>> ShowAsync(
        IReadOnlyList<SiloRow> rows, CancellationToken cancellation)
    {
        var listed = rows.Count <= FewRows
            ? null
            : (await ListAsync($"{Table}/", cancellation)).ToDictionary(row => row.Key, row => row.Value);
        return [.. await Task.WhenAll(rows.Select(async row =>
        {
            var entry = row.ToEntry();
            var key = HeartbeatOf(entry.SiloAddress);
            var value = listed is null ? (await GetAsync(key, cancellation))?.Value : listed.GetValueOrDefault(key);
            if (value is not null && JsonRows.Decode<SiloHeartbeat>(value) is var heartbeat
                && heartbeat.Generation == entry.SiloAddress.Generation && heartbeat.At > entry.IAmAliveTime)
                entry.IAmAliveTime = heartbeat.At;
            return Tuple.Create(entry, row.ETag);
        }))];
    }

    /// <param name="isExpected">
    /// Whether the change may proceed, given the silo's current row, or null if it has none.
    /// </param>
    private async Task<bool> TryChangeAsync(
        MembershipEntry entry, Func<SiloRow?, bool> isExpected, TableVersion version, CancellationToken cancellation)
    {
        var (silo, row) = (entry.SiloAddress, RowOf(entry, version.Version));
        var (table, etag) = await ReadAsync(cancellation);
        return etag == version.VersionEtag && isExpected(table.Find(silo))
            && await TryWriteAsync(table.With(row, version.Version), etag, cancellation);
    }

    /// <returns>The table after the old dead silos were removed.</returns>
    private async Task<MembershipContent> RemoveDeadAsync(DateTime before, CancellationToken cancellation)
    {
        while (true)
        {
            var (table, etag) = await ReadAsync(cancellation);
            var dead = await ShowAsync([.. table.Silos.Where(row => row.Status == SiloStatus.Dead)], cancellation);
            var old = dead.Where(row => LastSign(row.Item1) < before).Select(row => row.Item1.SiloAddress).ToHashSet();
            if (old.Count == 0) return table;
            var left = table.Without(old);
            if (await TryWriteAsync(left, etag, cancellation)) return left;
        }
    }

    /// <returns>False if another silo has written the table since it was read.</returns>
    private Task<bool> TryWriteAsync(MembershipContent table, string etag, CancellationToken cancellation) => SetAsync(
        Table, JsonRows.Encode(table),
        etag == NeverWritten ? Condition.Absent : Condition.At(long.Parse(etag, CultureInfo.InvariantCulture)),
        cancellation);
}
