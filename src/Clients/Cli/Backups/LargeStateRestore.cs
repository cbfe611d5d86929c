using System.Text;
using System.Text.Json.Nodes;
using OrleansKv.Backups;
using OrleansKv.Cli.Bulk;
using OrleansKv.Cli.Http;

namespace OrleansKv.Cli.Backups;

/// <summary>
/// Restores a grain state that is split into chunks, in the same steps in which a silo writes it
/// (docs/large-states.md). The chunks get a new generation id, because a silo may still be deleting those of the saved
/// generation.
/// </summary>
internal sealed class LargeStateRestore(StoreClient client, ServerChoice servers)
{
    /// <returns>The value parsed as the head record of a chunked grain state; null for any other value.</returns>
    public static StateHead? HeadOf(Value value) =>
        value.ContentType == StateHead.MediaType && StateHead.Of(value) is { Chunks: > 0 } head ? head : null;

    /// <summary>
    /// Collects the chunks of the given grain states from a backup, one state at a time. Skips a state with a missing
    /// chunk.
    /// </summary>
    /// <param name="entries">The entries of one application, in order, without its prefix.</param>
    public static IEnumerable<(Guid Generation, List<Value> Chunks)> ChunksIn(
        IEnumerable<BackupItem.Entry> entries, IEnumerable<StateHead> heads)
    {
        var byFirstChunk = heads.ToLookup(head => StateHead.ChunkKey(head.Generation, 0));
        var (open, chunks) = ((StateHead?)null, new List<Value>());
        foreach (var entry in entries)
        {
            if (byFirstChunk[entry.Key.Text].FirstOrDefault() is { } next) (open, chunks) = (next, []);
            if (open is null || entry.Key.Text != StateHead.ChunkKey(open.Generation, chunks.Count)) continue;
            chunks.Add(entry.Value);
            if (chunks.Count < open.Chunks) continue;
            yield return (open.Generation, chunks);
            open = null;
        }
    }

    /// <summary>Whether the cluster has all chunks of the large grain state that this head record describes.</summary>
    public async Task<bool> IsWholeAsync(StateHead head, CancellationToken cancellation)
    {
        var query = new ListQuery(StateHead.ChunksOf(head.Generation), null, 1) { Mode = ListMode.Count };
        var pages = client.PagesAsync(servers, query, values: false, cancellation);
        return await pages.Select(KeyListing.CountOf).SumAsync(cancellation) == head.Chunks;
    }

    /// <summary>
    /// Stores the chunks of a state, but not the head record that refers to them. If the caller never writes the head,
    /// the silos remove the chunks.
    /// </summary>
    /// <param name="state">The saved head, with the condition that its key is unchanged.</param>
    /// <returns>The new head with its condition; null if a client has created the key.</returns>
    public async Task<BulkEntry?> PrepareAsync(BulkEntry state, List<Value> chunks, CancellationToken cancellation)
    {
        var placeholder = WriteOptions.IfAbsent with { TimeToLive = StateHead.PlaceholderLife };
        var basis = state.Condition == Condition.Absent
            ? await PutAsync(state.Key, StateHead.Placeholder, placeholder)
            : state.Condition.Revision;
        if (basis is not { } revision) return null;
#pragma warning disable RS0030 // it must differ from those of all silos
        var head = HeadOf(state.Value)! with { Generation = Guid.NewGuid() };
#pragma warning restore RS0030
        var (recordKey, record) = (StateHead.RecordKey(head.Generation), RecordOf(head, state.Key, revision));
        await PutAsync(recordKey, record);
        foreach (var (number, chunk) in chunks.Index())
        {
            await PutAsync(StateHead.ChunkKey(head.Generation, number), chunk);
            await PutAsync(recordKey, record); // shows the silos that the writer is alive
        }
        return state with { Value = head.ToValue(), Condition = Condition.At(revision) };

        async Task<long?> PutAsync(string key, Value value, WriteOptions? how = null)
        {
            var put = KeyRequests.Change(new BatchOperation.Set(key, value, how).Prepare());
            var reply = await client.SendAsync(servers, put, cancellation);
            return reply.Succeeded ? reply.Revision : reply.Status == 412 ? null : throw StoreClient.FailureOf(reply);
        }
    }

    private static Value RecordOf(StateHead head, string key, long revision)
    {
        var record = new JsonObject
        {
            ["id"] = head.Generation,
            ["state"] = key,
            ["base"] = revision,
            ["chunks"] = head.Chunks,
        };
        return new(Encoding.UTF8.GetBytes(record.ToJsonString()), Value.Json);
    }
}
