using System.Text.Json;
using System.Text.Json.Serialization;
using OrleansKv.Client;

namespace OrleansKv.Providers.States;

/// <summary>
/// The record of the chunks of one write of a large state. It is stored before the chunks and deleted after them, so a
/// sweep can find everything that a crashed writer left.
/// </summary>
/// <param name="State">The key of the state.</param>
/// <param name="Base">
/// The only revision of that key at which the write can take effect. Revisions never repeat, so once the key has
/// another one and does not name the generation, it never will.
/// </param>
internal sealed record Generation(Guid Id, string State, long Base, int Chunks)
{
    /// <summary>How many chunks are read or written concurrently.</summary>
    public const int Window = 4;

    private const int DeleteWindow = 32;

    [JsonIgnore]
    public string Key => StateHead.RecordKey(Id);

    /// <returns>The record in the entry; null if the entry holds other data, written by the application.</returns>
    public static Generation? Of(KeyEntry entry)
    {
        try
        {
            return JsonSerializer.Deserialize<Generation>(entry.Value!.Bytes.Span, JsonSerializerOptions.Web) is
            { State: not null, Chunks: > 0 } generation && generation.Key == entry.Key ? generation : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>
    /// Deletes a generation's chunks, then its record. The caller must know that no state refers to it or ever will.
    /// Any silo may call this, even repeatedly.
    /// </summary>
    public static async Task DeleteAsync(ProviderStore store, Guid id, int chunks, CancellationToken cancellation)
    {
        foreach (var numbers in Enumerable.Range(0, chunks).Chunk(DeleteWindow))
            await Task.WhenAll(
                numbers.Select(number => store.DeleteAsync(StateHead.ChunkKey(id, number), null, cancellation)));
        await store.DeleteAsync(StateHead.RecordKey(id), null, cancellation);
    }

    public Value ToValue() => new(JsonSerializer.SerializeToUtf8Bytes(this, JsonSerializerOptions.Web), Value.Json);

    /// <summary>
    /// Whether the stored state may refer to this generation's chunks. True for a large state in an unknown format, to
    /// be safe.
    /// </summary>
    /// <param name="current">What the key of the state holds; null: nothing.</param>
    public bool MayBeNamedBy(ReadResult.Found? current) =>
        current is { Value.ContentType: StateHead.MediaType } && (StateHead.Of(current.Value)?.Generation ?? Id) == Id;
}
