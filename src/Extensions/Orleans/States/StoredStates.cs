using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Unicode;
using OrleansKv.Client;

namespace OrleansKv.Providers.States;

/// <summary>
/// Serialized states of any size, each under one key. A state that fits is the value of that key. A larger one is
/// compressed and, if need be, written as chunks first; either way one compare-and-set of the key decides the write.
/// </summary>
internal sealed class StoredStates(ProviderStore store, TimeSpan? timeToLive)
{
    /// <summary>
    /// The most attempts of a change. It is retried only if the revision changed but the state did not, because of a
    /// placeholder or a sweep's fence, which is rare.
    /// </summary>
    private const int Attempts = 4;

    /// <summary>
    /// The largest state that is stored as is in one transaction with its migration marker: the value limit, less room
    /// for the keys.
    /// </summary>
    private const int BytesBesideMarker = Limits.ValueBytes - (4 * Limits.KeyBytes);

    private static readonly WriteOptions ForPlaceholder =
        WriteOptions.IfAbsent with { TimeToLive = StateHead.PlaceholderLife };

    /// <summary>
    /// How often the writer of a large state renews the record of its chunks, so that <see cref="ChunkSweep"/> does not
    /// consider them abandoned.
    /// </summary>
    private static readonly TimeSpan Renewal = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Maps each ETag, by string identity, to the chunks of its state, so that a write can delete the old chunks
    /// without a read. If a grain passes a copy of the string, the background sweep deletes them instead.
    /// </summary>
    private readonly ConditionalWeakTable<string, Replaced> _chunks = [];

    /// <summary>
    /// The value of a key that marks a state as migrated. It is empty, since only the key's existence matters.
    /// </summary>
    public static Value Marker { get; } = Value.FromText("");

    /// <returns>Null if there is neither a state nor an empty record.</returns>
    public async Task<StoredState?> ReadAsync(string key, CancellationToken cancellation) =>
        await OpenAsync(key, await store.GetAsync(key, cancellation), cancellation);

    /// <summary>Turns a key's value into the serialized state, reading its chunks if it has any.</summary>
    /// <param name="found">What the key held when it was read or listed.</param>
    /// <returns>The state that was found, or a later one if it has been replaced; null if there is none.</returns>
    public async ValueTask<StoredState?> OpenAsync(string key, ReadResult.Found? found, CancellationToken cancellation)
    {
        while (found is not null && !StateHead.IsPlaceholder(found.Value))
        {
            if (found.Value.ContentType != StateHead.MediaType)
                return new(found.Value.Bytes, ProviderKeys.ETag(found.Revision), found);
            var head = StateHead.Of(found.Value) ?? throw new OrleansException(
                $"The large state '{key}' has an unknown format: it was changed, or written by a newer OrleansKv.");
            if (await ReadChunksAsync(head, cancellation) is { } chunks && head.Unpack(chunks) is { } state)
                return new(state, ETagOf(key, found.Revision, head), found);
            var again = await store.GetAsync(key, cancellation);
            found = again?.Revision != found.Revision
                ? again
                : throw new OrleansException(
                    $"Chunks of the state '{key}' are missing or were changed. Restore it from a backup, or delete "
                    + "that key to start the grain without a state.");
        }
        return null;
    }

    /// <summary>Writes or deletes a state by compare-and-set.</summary>
    /// <param name="etag">
    /// The ETag that the caller last saw; <paramref name="expected"/> is the matching condition.
    /// </param>
    /// <param name="state">The serialized state; null deletes it.</param>
    /// <param name="marker">A key that must be absent, and is created together with the state; null: none.</param>
    /// <param name="isEmpty">Whether to store the state as an empty record, unless it is a large one.</param>
    /// <returns>Committed with the new ETag, ConditionFailed or Unknown.</returns>
    /// <exception cref="OrleansException">The state was definitely not changed.</exception>
    public async Task<(WriteResult Result, string? ETag)> ChangeAsync(
        string key, string? etag, Condition expected, ReadOnlyMemory<byte>? state, string? marker,
        CancellationToken cancellation, bool isEmpty = false)
    {
        var room = marker is null ? Limits.ValueBytes : BytesBesideMarker;
        var (head, chunks) = state?.Length > room ? StateHead.Pack(state.Value.Span) : default;
        for (var attempt = 1; ; attempt++)
        {
            WriteResult result;
            if (head is { Chunks: > 0 })
            {
                head = head with { Generation = NewGeneration() };
                (result, expected) = await WriteChunkedAsync(key, expected, head, chunks, marker, cancellation);
            }
            else
            {
                var value = head?.ToValue() ?? (state is { } small ? ValueOf(small, isEmpty) : null);
                result = await SwapAsync(key, expected, value, marker, cancellation);
            }
            if (result is WriteResult.Committed committed)
            {
                if (etag is not null && _chunks.TryGetValue(etag, out var old) && old.Key == key)
                    await TryDeleteAsync(old.Generation, old.Chunks, cancellation);
                return (result, ETagOf(key, committed.Revision, head));
            }
            if (result is not WriteResult.ConditionFailed failed || attempt == Attempts) return (result, null);
            if (await SameStateAsync(key, etag, expected, failed, cancellation) is not { } next) return (result, null);
            expected = next;
        }
    }

    /// <summary>
    /// Writes a state's key back as it was read, with its expiry and without its chunks. Every pending write of the
    /// state then fails for good, whereas its writer would retry after a <see cref="FenceAsync"/>.
    /// </summary>
    /// <returns>Committed with the new ETag, ConditionFailed or Unknown.</returns>
    public async Task<(WriteResult Result, string? ETag)> WriteBackAsync(
        string key, ReadResult.Found entry, CancellationToken cancellation)
    {
        var unchanged = WriteOptions.IfRevision(entry.Revision) with { ExpiresAt = entry.ExpiresAt };
        var result = await store.TryChangeAsync(key, entry.Value, unchanged, cancellation);
        var head = entry.Value.ContentType == StateHead.MediaType ? StateHead.Of(entry.Value) : null;
        return (result, result is WriteResult.Committed committed ? ETagOf(key, committed.Revision, head) : null);
    }

    /// <summary>
    /// Raises the key's revision without changing the state, so that pending writes that expect the given revision
    /// fail. The idempotency key depends only on that revision, so calling this again reveals whether the next revision
    /// was a fence or a real write.
    /// </summary>
    /// <returns>Committed if the next revision is the fence.</returns>
    public static Task<WriteResult> FenceAsync(
        ProviderStore store, string key, long revision, CancellationToken stop) =>
        store.TouchAsync(
            key, WriteOptions.IfRevision(revision) with { IdempotencyKey = $"fence {revision}", NeedsNoReceipt = true },
            stop);

    /// <summary>
    /// Whether a state can be stored as JSON. It must be an object or array without surrounding whitespace, which every
    /// interface of the store returns byte for byte.
    /// </summary>
    private static bool IsJson(ReadOnlySpan<byte> bytes)
    {
        if (bytes is not ([(byte)'{', .., (byte)'}'] or [(byte)'[', .., (byte)']']) || !Utf8.IsValid(bytes))
            return false;
        try
        {
            var reader = new Utf8JsonReader(bytes);
            return reader.Read() && reader.TrySkip() && reader.BytesConsumed == bytes.Length;
        }
        catch (JsonException)
        {
            return false;
        }
    }

    private static Value ValueOf(ReadOnlyMemory<byte> state, bool isEmpty) =>
        new(state, isEmpty ? StateHead.EmptyMediaType : IsJson(state.Span) ? Value.Json : Value.Binary);

#pragma warning disable RS0030 // it must differ from those of all other silos
    private static Guid NewGeneration() => Guid.NewGuid();
#pragma warning restore RS0030

    private Task<WriteResult> SwapAsync(
        string key, Condition expected, Value? value, string? marker, CancellationToken cancellation)
    {
        var options = new WriteOptions { Condition = expected, TimeToLive = value is null ? null : timeToLive };
        return marker is null
            ? store.TryChangeAsync(key, value, options, cancellation)
            : store.SetBothAsync(new(key, value!, options), new(marker, Marker, WriteOptions.IfAbsent), cancellation);
    }

    /// <summary>
    /// Checks whether a condition failed only because of a fence or a placeholder, which leave the state unchanged.
    /// </summary>
    /// <returns>The condition to retry with; null if the state has really changed.</returns>
    private async Task<Condition?> SameStateAsync(
        string key, string? etag, Condition expected, WriteResult.ConditionFailed failed, CancellationToken stop)
    {
        if (string.IsNullOrEmpty(etag))
            return await store.GetAsync(key, stop) is not { } found ? Condition.Absent
                : StateHead.IsPlaceholder(found.Value) ? Condition.At(found.Revision)
                : null;
        return failed.Revision == expected.Revision + 1
            && await FenceAsync(store, key, expected.Revision, stop) is WriteResult.Committed
                ? Condition.At(expected.Revision + 1)
                : null;
    }

    /// <summary>Writes the chunks of a large state, then points the state's key at them by compare-and-set.</summary>
    /// <returns>The result, and the condition used: for a new state, the revision of its placeholder.</returns>
    private async Task<(WriteResult, Condition)> WriteChunkedAsync(
        string key, Condition expected, StateHead head, IReadOnlyList<ReadOnlyMemory<byte>> chunks, string? marker,
        CancellationToken cancellation)
    {
        // Write a placeholder to get a revision to depend on. A key can become absent again, so a sweep could never be
        // sure that a write conditional on absence will not commit later.
        if (expected == Condition.Absent)
        {
            if (await store.SetAsync(key, StateHead.Placeholder, ForPlaceholder, cancellation) is not { } taken)
                return (await ConflictAsync(), expected);
            expected = Condition.At(taken);
        }
        var generation = new Generation(head.Generation, key, expected.Revision, chunks.Count);
        var result = await WriteChunksAsync(generation, chunks, cancellation)
            ? await SwapAsync(key, expected, head.ToValue(), marker, cancellation)
            : await ConflictAsync();
        if (result is WriteResult.ConditionFailed) await TryDeleteAsync(generation.Id, generation.Chunks, cancellation);
        return (result, expected);

        async Task<WriteResult> ConflictAsync() =>
            new WriteResult.ConditionFailed((await store.GetAsync(key, cancellation))?.Revision);
    }

    /// <returns>
    /// False if a sweep has removed the generation, because the state's key no longer has the expected revision.
    /// </returns>
    private async Task<bool> WriteChunksAsync(
        Generation generation, IReadOnlyList<ReadOnlyMemory<byte>> chunks, CancellationToken cancellation)
    {
        try
        {
            var renewed = RealTime.Clock.GetTimestamp();
            await store.SetAsync(generation.Key, generation.ToValue(), null, cancellation);
            foreach (var window in chunks.Index().Chunk(Generation.Window))
            {
                if (RealTime.Clock.GetElapsedTime(renewed) > Renewal)
                {
                    renewed = RealTime.Clock.GetTimestamp();
                    var touched = await store.TouchAsync(generation.Key, null, cancellation);
                    if (touched is WriteResult.ConditionFailed) return false;
                }
                await Task.WhenAll(window.Select(chunk => store.SetAsync(
                    StateHead.ChunkKey(generation.Id, chunk.Index), new(chunk.Item, Value.Binary), null,
                    cancellation)));
            }
            return true;
        }
        catch (Exception e) when (e is OrleansException or OperationCanceledException)
        {
            // Delete the chunks in the background, since the store may be down. If it is full, this frees space.
            store.Stop.RunUntilStop(stop => TryDeleteAsync(generation.Id, generation.Chunks, stop));
            throw;
        }
    }

    /// <returns>The chunks in order; null if one is missing.</returns>
    private async Task<List<ReadOnlyMemory<byte>>?> ReadChunksAsync(StateHead head, CancellationToken cancellation)
    {
        var chunks = new List<ReadOnlyMemory<byte>>(head.Chunks);
        foreach (var window in Enumerable.Range(0, head.Chunks).Chunk(Generation.Window))
        {
            var reads = window.Select(number => StateHead.ChunkKey(head.Generation, number))
                .Select(chunk => store.GetAsync(chunk, cancellation));
            foreach (var found in await Task.WhenAll(reads))
                if (found is null) return null;
                else chunks.Add(found.Value.Bytes);
        }
        return chunks;
    }

    private async Task TryDeleteAsync(Guid generation, int chunks, CancellationToken cancellation)
    {
        try
        {
            await Generation.DeleteAsync(store, generation, chunks, cancellation);
        }
        catch (Exception e) when (e is OrleansException or OperationCanceledException)
        {
            // Cleanup does not affect the write's outcome, and the sweep removes the remaining chunks.
        }
    }

    private string ETagOf(string key, long revision, StateHead? head)
    {
        if (head is not { Chunks: > 0 }) return ProviderKeys.ETag(revision);
        var etag = new string(ProviderKeys.ETag(revision).AsSpan()); // the texts of small numbers are shared
        _chunks.Add(etag, new(key, head.Generation, head.Chunks));
        return etag;
    }

    private sealed record Replaced(string Key, Guid Generation, int Chunks);
}

/// <summary>A serialized grain state with its ETag.</summary>
/// <param name="Bytes">The serializer's output, uncompressed.</param>
/// <param name="Entry">What the state's key holds.</param>
internal readonly record struct StoredState(ReadOnlyMemory<byte> Bytes, string ETag, ReadResult.Found Entry)
{
    /// <summary>False for an empty record, which only gives an absent state an ETag.</summary>
    public bool Exists => !StateHead.IsNoState(Entry.Value);
}
