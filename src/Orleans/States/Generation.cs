using System.Text.Json;
using System.Text.Json.Serialization;
using OrleansKv.Client;

namespace OrleansKv.Providers.States;

/// <summary>
/// The chunks of one write of a state. Its record is written before them and deleted after them, so whoever finds the
/// record can remove all that a dead writer has left.
/// </summary>
/// <param name="State">The key of the state.</param>
/// <param name="Base">
/// The only revision of that key at which the write can take effect. Revisions never repeat, so once the key has
/// another one and does not name the generation, it never will.
/// </param>
internal sealed record Generation(Guid Id, string State, long Base, int Chunks)
{
    /// <summary>Chunks that are read or written at a time.</summary>
    public const int Window = 4;

    private const int DeleteWindow = 32;

    [JsonIgnore]
    public string Key => StateHead.RecordKey(Id);

    /// <returns>Null if the key is the application's own.</returns>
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

    /// <summary>Only for a generation that no head names, now or later. Anyone may do it, and more than once.</summary>
    public static async Task DeleteAsync(ProviderStore store, Guid id, int chunks, CancellationToken cancellation)
    {
        foreach (var numbers in Enumerable.Range(0, chunks).Chunk(DeleteWindow))
            await Task.WhenAll(
                numbers.Select(number => store.DeleteAsync(StateHead.ChunkKey(id, number), null, cancellation)));
        await store.DeleteAsync(StateHead.RecordKey(id), null, cancellation);
    }

    public Value ToValue() => new(JsonSerializer.SerializeToUtf8Bytes(this, JsonSerializerOptions.Web), Value.Json);

    /// <summary>A head of an unknown format may name any generation.</summary>
    /// <param name="current">What the key of the state holds; null: nothing.</param>
    public bool MayBeNamedBy(ReadResult.Found? current) =>
        current is { Value.ContentType: StateHead.MediaType } && (StateHead.Of(current.Value)?.Generation ?? Id) == Id;
}
