using System.Collections.Concurrent;
using OrleansKv.Client;
using OrleansKv.Faults.Together;

namespace OrleansKv.Faults.Year;

/// <summary>
/// The bulk of the load: sessions that expire, orders that are deleted, and an archive that must outlast both. No key
/// is used twice, so every one ends as a tombstone.
/// </summary>
internal sealed class Churn(IKeyValueClient store, YearPlan plan, Callers callers)
{
    private const int DocumentBytes = 64 << 10;

    /// <summary>How many later batches of orders are created before one is deleted.</summary>
    private const int OpenBatches = 5;

    private readonly Queue<string[]> _orders = new();

    /// <summary>Keys whose put had an unknown outcome, and may therefore appear at any time.</summary>
    private readonly ConcurrentQueue<string> _doubtful = [];
    private readonly List<string> _archive = [];
    private long _created;
    private int _doubtfulDeleted;

    public long Created => Interlocked.Read(ref _created);

    public IReadOnlyCollection<string> Doubtful => _doubtful;

    public static string[] NewKeys(string prefix, int count) =>
        [.. Enumerable.Range(0, count).Select(_ => $"{prefix}{Guid.NewGuid():N}")];

    public async Task FillArchiveAsync()
    {
        foreach (var keys in NewKeys("archive/", (plan.ArchiveMiB << 20) / DocumentBytes).Chunk(16))
            _archive.AddRange(await PutAsync(keys, DocumentOf));
    }

    public void Start()
    {
        var expiring = new WriteOptions { TimeToLive = plan.Grace / 2 };
        callers.Start("sessions", 1, every: 1000, () =>
            CreateAsync(NewKeys("sessions/", plan.KeysPerSecond), expiring));
        callers.Start("orders", 1, every: 1000, async () =>
        {
            _orders.Enqueue(await CreateAsync(NewKeys("orders/", plan.KeysPerSecond)));
            if (_orders.Count > OpenBatches) await DeleteAsync(_orders.Dequeue());

            // An overloaded machine leaves many doubtful keys, which would look like growth if they stayed.
            var doubtful = _doubtful.Skip(_doubtfulDeleted).Take(plan.KeysPerSecond).ToArray();
            await DeleteAsync(doubtful, mustExist: false);
            _doubtfulDeleted += doubtful.Length;
        });
    }

    /// <summary>Checks the archive, and deletes it and the last orders. The callers must have stopped.</summary>
    public async Task FinishAsync()
    {
        var intact = await store.ListAsync("archive/", values: true)
            .Where(entry => DocumentOf(entry.Key).Equals(entry.Value))
            .Select(entry => entry.Key).ToListAsync();
        foreach (var key in _archive.Except(intact)) callers.Check(false, $"{key} was lost or changed");
        foreach (var keys in _orders.Concat(_archive.Chunk(500))) await DeleteAsync(keys);
    }

    /// <summary>Stores new keys, each with its name as the value.</summary>
    /// <returns>The keys that were acknowledged.</returns>
    public async Task<string[]> CreateAsync(string[] keys, WriteOptions? options = null)
    {
        var created = await PutAsync(keys, key => Value.FromText(key), options);
        Interlocked.Add(ref _created, created.Length);
        return created;
    }

    /// <returns>The keys that were acknowledged.</returns>
    public async Task<string[]> PutAsync(string[] keys, Func<string, Value> valueOf, WriteOptions? options = null)
    {
        var results = await ChangeAsync(keys, key => new BatchOperation.Set(key, valueOf(key), options));
        foreach (var (key, result) in results)
        {
            if (result is WriteResult.Unknown) _doubtful.Enqueue(key);
            else if (result is WriteResult.InsufficientStorage)
                callers.Check(callers.AllowsFullDisks, $"a put of {key} found no room, but no disk is full");
            else if (result is not (WriteResult.Committed or WriteResult.NotApplied))
                callers.Check(false, $"a put of {key} ended as {result}");
        }
        return [.. results.Where(put => put.Result is WriteResult.Committed).Select(put => put.Key)];
    }

    /// <summary>Deletes keys, with as many attempts as that takes.</summary>
    /// <param name="mustExist">Whether their puts were acknowledged, so that an absent key is a lost write.</param>
    public Task DeleteAsync(string[] keys, bool mustExist = true) => Poll.UntilAsync("keys are deleted", async () =>
    {
        var results = await ChangeAsync(keys, key => new BatchOperation.Delete(key));
        foreach (var (key, _) in results.Where(delete => mustExist && delete.Result is WriteResult.ConditionFailed))
            callers.Check(false, $"the acknowledged put of {key} was lost");
        keys = [.. results.Where(delete => delete.Result is not (WriteResult.Committed or WriteResult.ConditionFailed))
            .Select(delete => delete.Key)];
        mustExist = false; // this attempt may have deleted the remaining keys
        return keys.Length == 0;
    });

    private static Value DocumentOf(string key)
    {
        var bytes = new byte[DocumentBytes];
        new Random(key.GetHashCode(StringComparison.Ordinal)).NextBytes(bytes);
        return new(bytes, Value.Binary);
    }

    private async Task<(string Key, WriteResult Result)[]> ChangeAsync(
        string[] keys, Func<string, BatchOperation> change)
    {
        var results = await store.BatchAsync([.. keys.Select(change)]);
        return [.. keys.Zip(results, (key, result) => (key, Assert.IsType<BatchResult.Written>(result).Result))];
    }
}
