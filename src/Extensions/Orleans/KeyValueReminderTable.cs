using OrleansKv.Client;

namespace OrleansKv.Providers;

/// <summary>
/// Orleans' reminder table, with one key for each reminder, sorted by grain hash. The ETag is the key's revision.
/// </summary>
#pragma warning disable CA1001 // the semaphore has no wait handle
internal sealed class KeyValueReminderTable(ProviderStore store) : IReminderTable
#pragma warning restore CA1001
{
    /// <summary>
    /// The most hash ranges that are read concurrently. Whenever a silo joins or leaves, every silo reads all its 30
    /// ranges. Over HTTP, each read would open its own connections, and the TLS handshakes would delay grains.
    /// </summary>
    public const int ConcurrentRanges = 3;

    /// <summary>The most reminders of a grain that are settled concurrently, and so can share a disk sync.</summary>
    private const int ConcurrentSettles = 16;

    private readonly SemaphoreSlim _permits = new(ConcurrentRanges);

    public Task StartAsync(CancellationToken cancellationToken = default) =>
        store.GetAsync(ProviderKeys.Probe, cancellationToken);

    public Task<ReminderTableData> ReadRows(GrainId grainId) => ReadRows(grainId, CancellationToken.None);

    public Task<ReminderTableData> ReadRows(uint begin, uint end) => ReadRows(begin, end, CancellationToken.None);

    public Task<ReminderEntry?> ReadRow(GrainId grainId, string reminderName) =>
        ReadRow(grainId, reminderName, CancellationToken.None);

    public Task<string?> UpsertRow(ReminderEntry entry) => UpsertRow(entry, CancellationToken.None);

    public Task<bool> RemoveRow(GrainId grainId, string reminderName, string eTag) =>
        RemoveRow(grainId, reminderName, eTag, CancellationToken.None);

    public Task TestOnlyClearTable() => TestOnlyClearTable(CancellationToken.None);

    /// <summary>Reads a grain's reminders and settles each, so that no failed removal takes effect later.</summary>
    public async Task<ReminderTableData> ReadRows(GrainId grainId, CancellationToken cancellationToken)
    {
        var prefix = ProviderKeys.RemindersOf(grainId);
        var reminders = new List<ReminderEntry>();
        await foreach (var listed in store.ListAsync(prefix, cancellationToken).Chunk(ConcurrentSettles))
        {
            var settled = await Task.WhenAll(listed.Select(row => store.GetSettledAsync(row.Key, cancellationToken)));
            reminders.AddRange(settled.OfType<ReadResult.Found>().Select(found => Show(found.Value, found.Revision)));
        }
        return new(reminders);
    }

    /// <summary>
    /// Reads the reminders whose grain hash is in (begin, end]. The range wraps around unless begin is below end.
    /// </summary>
    public async Task<ReminderTableData> ReadRows(uint begin, uint end, CancellationToken cancellationToken)
    {
        var entries = begin < end
            ? Between(begin, end, cancellationToken)
            : Between(begin, null, cancellationToken).Concat(Between(null, end, cancellationToken));
        await _permits.WaitAsync(cancellationToken);
        try
        {
            return new(await entries.Select(Show).ToListAsync(cancellationToken));
        }
        finally
        {
            _permits.Release();
        }
    }

    /// <summary>
    /// Reads a reminder, and settles its key. A grain cannot unregister a reminder that it does not find, and does not
    /// register one that it finds, so a failed change must not take effect after this read.
    /// </summary>
    public async Task<ReminderEntry?> ReadRow(
        GrainId grainId, string reminderName, CancellationToken cancellationToken) =>
        await store.GetSettledAsync(ProviderKeys.Reminder(grainId, reminderName), cancellationToken) is { } found
            ? Show(found.Value, found.Revision)
            : null;

    public async Task<string?> UpsertRow(ReminderEntry entry, CancellationToken cancellationToken)
    {
        var (grain, start) = (entry.GrainId, entry.StartAt);
        var row = new Row(
            ProviderKeys.Escape(grain.Type.AsSpan()), ProviderKeys.Escape(grain.Key.AsSpan()), entry.ReminderName,
            start.Kind == DateTimeKind.Local ? start.ToUniversalTime() : new(start.Ticks, DateTimeKind.Utc),
            entry.Period);
        var key = ProviderKeys.Reminder(grain, entry.ReminderName);
        return ProviderKeys.ETag((await store.SetAsync(key, JsonRows.Encode(row), null, cancellationToken))!.Value);
    }

    public async Task<bool> RemoveRow(
        GrainId grainId, string reminderName, string eTag, CancellationToken cancellationToken) =>
        ProviderKeys.Revision(eTag) is { } revision
        && await store.DeleteAsync(ProviderKeys.Reminder(grainId, reminderName), revision, cancellationToken);

    public Task TestOnlyClearTable(CancellationToken cancellationToken) => Parallel.ForEachAsync(
        store.ListAsync(ProviderKeys.Reminders, cancellationToken), cancellationToken,
        async (entry, cancellation) => await store.DeleteAsync(entry.Key, null, cancellation));

    private static ReminderEntry Show(KeyEntry entry) => Show(entry.Value!, entry.Revision);

    private static ReminderEntry Show(Value value, long revision)
    {
        var row = JsonRows.Decode<Row>(value);
        return new()
        {
            GrainId = new(new GrainType(ProviderKeys.Unescape(row.Type)), new(ProviderKeys.Unescape(row.Key))),
            ReminderName = row.Name,
            StartAt = row.StartAt,
            Period = row.Period,
            ETag = ProviderKeys.ETag(revision),
        };
    }

    /// <summary>
    /// A bound just above all keys with this hash. In those keys '/' follows the hash, and '0' is the next character.
    /// </summary>
    private static string? After(uint? hash) => hash is { } known ? ProviderKeys.RemindersAt(known) + '0' : null;

    private IAsyncEnumerable<KeyEntry> Between(uint? after, uint? last, CancellationToken cancellation) =>
        store.ListAsync(
            new KeyRange { Prefix = ProviderKeys.Reminders, From = After(after), To = After(last) }, cancellation);

    /// <summary>A stored reminder. It includes the full grain id, because the key may hold a shortened one.</summary>
    private sealed record Row(string Type, string Key, string Name, DateTime StartAt, TimeSpan Period);
}
