using System.Buffers;
using System.Buffers.Binary;
using System.IO.Compression;

namespace OrleansKv;

/// <summary>
/// The value stored under a grain state's key if the state exceeds the value limit: either the compressed state, or a
/// reference to its chunks. docs/internals/providers.md describes the format.
/// </summary>
/// <param name="Length">The length of the serialized state.</param>
/// <param name="Checksum">CRC-32C of the serialized state.</param>
/// <param name="Generation">Names the chunks; empty if there are none.</param>
/// <param name="Inline">The compressed state, if there are no chunks.</param>
internal sealed record StateHead(int Length, uint Checksum, Guid Generation, int Chunks, ReadOnlyMemory<byte> Inline)
{
    /// <summary>
    /// The media type of an encoded <see cref="StateHead"/>. No serializer uses it, so such a value is never mistaken
    /// for a plain state.
    /// </summary>
    public const string MediaType = "application/vnd.orleanskv.state";

    /// <summary>
    /// The media type of an empty record, which stands for an absent journal or transactional state and gives it a
    /// revision. Its bytes are a serialized new state, which is how older providers read it.
    /// </summary>
    public const string EmptyMediaType = "application/vnd.orleanskv.empty-state";

    /// <summary>
    /// The largest state size that a <see cref="StateHead"/> may declare, in bytes. Bounds what a reader allocates.
    /// </summary>
    public const int LongestState = 256 * 1024 * 1024;

    /// <summary>The size of a chunk: half the value limit, so that other writes do not wait long behind one.</summary>
    private const int ChunkBytes = Limits.ValueBytes / 2;

    private const int FixedBytes = 36;

    /// <summary>Brotli's fast mode, with its default window.</summary>
    private const int Quality = 1, Window = 22;

    /// <summary>
    /// The time to live of a placeholder, in case its writer dies. Longer than any write that makes progress.
    /// </summary>
    public static readonly TimeSpan PlaceholderLife = TimeSpan.FromMinutes(10);

    /// <summary>
    /// An empty <see cref="StateHead"/> that reserves the key during the first write of a state. Readers treat it as no
    /// state.
    /// </summary>
    public static Value Placeholder { get; } = new StateHead(0, 0, Guid.Empty, 0, default).ToValue();

    /// <summary>
    /// The first bytes of an encoded <see cref="StateHead"/>. Neither JSON nor Orleans' binary format begins like this,
    /// so an older provider fails instead of misreading the value.
    /// </summary>
    private static ReadOnlySpan<byte> Magic => [0xFF, 0xFF, 0x4F, 0x4B, 0x56, 0x53, 0x54, 0x31];

    public static string ChunksOf(Guid generation) => $"_chunks/{generation:N}/";

    public static string ChunkKey(Guid generation, int number) => $"{ChunksOf(generation)}{number:d3}";

    public static string RecordKey(Guid generation) => $"{Applications.Generations}{generation:N}";

    public static bool IsPlaceholder(Value value) => value.Equals(Placeholder);

    /// <summary>Whether a value stands for an absent state: a placeholder or an empty record.</summary>
    public static bool IsNoState(Value value) => value.ContentType == EmptyMediaType || IsPlaceholder(value);

    /// <summary>Decodes a <see cref="StateHead"/> from the value under a grain state's key.</summary>
    /// <param name="value">A value whose type is <see cref="MediaType"/>.</param>
    /// <returns>Null if its format is unknown.</returns>
    public static StateHead? Of(Value value)
    {
        var bytes = value.Bytes.Span;
        if (bytes.Length >= FixedBytes && bytes.StartsWith(Magic)
            && BinaryPrimitives.ReadInt32LittleEndian(bytes[8..]) is >= 0 and <= LongestState and var length
            && BinaryPrimitives.ReadInt32LittleEndian(bytes[32..]) is >= 0 and var chunks
            && chunks <= 2 + (length / ChunkBytes))
            return new(
                length, BinaryPrimitives.ReadUInt32LittleEndian(bytes[12..]), new(bytes[16..32]), chunks,
                value.Bytes[FixedBytes..]);
        return null;
    }

    /// <summary>Compresses a state and splits it into chunks. A single chunk is stored inside the head.</summary>
    /// <returns>The head and the chunks. If there are any, the caller must set the <see cref="Generation"/>.</returns>
    public static (StateHead Head, IReadOnlyList<ReadOnlyMemory<byte>> Chunks) Pack(ReadOnlySpan<byte> state)
    {
        var head = new StateHead(state.Length, Crc32C.Of(state), Guid.Empty, 0, default);
        using var encoder = new BrotliEncoder(Quality, Window);
        // An array for each chunk: an embedded store caches values, and a slice would keep the whole state alive.
        var (chunks, chunk, filled) = (new List<ReadOnlyMemory<byte>>(), NewChunk(), 0);
        while (true)
        {
            var status = encoder.Compress(state, chunk.AsSpan(filled), out var read, out var written, true);
            state = state[read..];
            filled += written;
            if (status == OperationStatus.Done) break;
            if (status == OperationStatus.InvalidData) throw new InvalidOperationException("The compression failed.");
            if (filled < ChunkBytes) continue;
            chunks.Add(chunk);
            (chunk, filled) = (NewChunk(), 0);
        }
        if (filled > 0) chunks.Add(chunk.AsMemory(0, filled));
        return chunks is [var only] ? (head with { Inline = only }, []) : (head with { Chunks = chunks.Count }, chunks);

        static byte[] NewChunk() => GC.AllocateUninitializedArray<byte>(ChunkBytes);
    }

    /// <returns>The serialized state; null if the chunks are not those that were written.</returns>
    public ReadOnlyMemory<byte>? Unpack(IEnumerable<ReadOnlyMemory<byte>> chunks)
    {
        using var decoder = new BrotliDecoder();
        // One byte more: without room, the decoder would not read a last chunk that holds only the end.
        var (state, filled, status) = (new byte[Length + 1], 0, OperationStatus.NeedMoreData);
        foreach (var chunk in Chunks == 0 ? [Inline] : chunks)
        {
            if (status != OperationStatus.NeedMoreData) return null;
            status = decoder.Decompress(chunk.Span, state.AsSpan(filled), out _, out var written);
            filled += written;
        }
        var whole = state.AsMemory(0, filled);
        if (status != OperationStatus.Done || filled != Length || Crc32C.Of(whole.Span) != Checksum) return null;
        return whole;
    }

    public Value ToValue()
    {
        var bytes = new byte[FixedBytes + Inline.Length];
        Magic.CopyTo(bytes);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(8), Length);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(12), Checksum);
        Generation.TryWriteBytes(bytes.AsSpan(16));
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(32), Chunks);
        Inline.Span.CopyTo(bytes.AsSpan(FixedBytes));
        return new(bytes, MediaType);
    }
}
