using OrleansKv.Cli.Http;

namespace OrleansKv.Cli.Bulk;

/// <summary>What the store has under the key of an entry.</summary>
internal enum Stored
{
    /// <summary>The key is absent, or the token may not read it.</summary>
    Nothing,
    Same,
    Other,
}

/// <summary>Compares entries of a file with the store, by their bytes and media types.</summary>
/// <param name="application">The application whose keys are read; null for the client's own.</param>
internal sealed class StoredValues(StoreClient client, ServerChoice servers, string? application = null)
{
    /// <summary>
    /// Compares each entry with the stored value. A sequence counter (head) also counts as the same if the stored one
    /// is ahead.
    /// </summary>
    /// <exception cref="CliException">No server answered.</exception>
    public async Task<Stored[]> CompareAsync(
        IReadOnlyList<(string Key, Value Value)> entries, CancellationToken cancellation)
    {
        var found = await CompareInBatchAsync(entries, cancellation);
        var all = new Stored[entries.Count];
        foreach (var some in Enumerable.Range(0, all.Length).Chunk(LinePuts.ShortBatch))
            await Task.WhenAll(
                some.Select(async i => all[i] = found[i] ?? await CompareAloneAsync(entries[i], cancellation)));
        return all;
    }

    /// <summary>Checks for each entry whether the store has an identical one, including its expiry time.</summary>
    /// <exception cref="CliException">No server answered.</exception>
    public async Task<bool[]> HasExactlyAsync(IReadOnlyList<BulkEntry> entries, CancellationToken cancellation)
    {
        var found = await CompareInBatchAsync([.. entries.Select(entry => (entry.Key, entry.Value))], cancellation);
        var isSame = new bool[entries.Count];
        var present = Enumerable.Range(0, entries.Count).Where(i => found[i] != Stored.Nothing);
        foreach (var some in present.Chunk(LinePuts.ShortBatch))
            await Task.WhenAll(some.Select(async i => isSame[i] = await HasAsync(entries[i])));
        return isSame;

        async Task<bool> HasAsync(BulkEntry entry) =>
            await GetAsync(entry.Key, cancellation) is var (value, expiresAt) && value.Equals(entry.Value)
            && expiresAt?.ToUnixTimeMilliseconds() == entry.ExpiresAt?.ToUnixTimeMilliseconds();
    }

    private static Stored Compare((string Key, Value Value) entry, Value current) =>
        current.Equals(entry.Value) || (SequenceKeys.PrefixOfHead(entry.Key) is not null
            && SequenceKeys.PositionIn(current) >= SequenceKeys.PositionIn(entry.Value))
            ? Stored.Same
            : Stored.Other;

    /// <returns>
    /// The result for each entry; null where the batch is inconclusive, so that a single get is needed.
    /// </returns>
    private async Task<Stored?[]> CompareInBatchAsync(
        IReadOnlyList<(string Key, Value Value)> entries, CancellationToken cancellation)
    {
        if (entries.Count == 0) return [];
        var request = BatchRequest.Request([.. entries.Select(entry => new BatchOperation.Get(entry.Key).Prepare())]);
        var reply = await client.SendAsync(servers, request with { Application = application }, cancellation);
        if (reply.Status is 400 or 413 && entries.Count > LinePuts.ShortBatch)
            return
            [
                .. await CompareInBatchAsync([.. entries.Take(entries.Count / 2)], cancellation),
                .. await CompareInBatchAsync([.. entries.Skip(entries.Count / 2)], cancellation),
            ];
        if (!reply.Succeeded) return new Stored?[entries.Count];
        using var answer = BatchResults.Parse(reply.Body);
        return [.. entries.Zip(BatchResults.ResultsIn(answer), (entry, result) =>
            result.GetProperty("status").GetInt32() switch
            {
                404 => Stored.Nothing,
                // A difference proves nothing: a batch drops the white space around JSON.
                200 when Compare(entry, ValueJson.Read(result)!) == Stored.Same => Stored.Same,
                _ => default(Stored?),
            })];
    }

    private async Task<Stored> CompareAloneAsync((string Key, Value Value) entry, CancellationToken cancellation) =>
        await GetAsync(entry.Key, cancellation) is var (value, _) ? Compare(entry, value) : Stored.Nothing;

    private async Task<(Value Value, DateTimeOffset? ExpiresAt)?> GetAsync(string key, CancellationToken cancellation)
    {
        var get = KeyRequests.Get(Key.Existing(key), raw: true) with { Application = application };
        var reply = await client.SendAsync(servers, get, cancellation);
        if (reply.Status is 401 or >= 500) throw StoreClient.FailureOf(reply);
        return reply.Succeeded ? (new(reply.Body, reply.ContentType ?? Value.Binary), reply.ExpiresAt) : null;
    }
}
