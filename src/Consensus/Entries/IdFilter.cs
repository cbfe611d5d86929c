namespace OrleansKv.Consensus;

/// <summary>
/// A blocked Bloom filter (F. Putze, P. Sanders and J. Singler, 2007) of the ids that clients chose. All bits of an id
/// are in one word, so a question reads memory once. With 48,000 ids, it admits about one other id in 5,000.
/// </summary>
internal sealed class IdFilter
{
    private const int Words = 32 * 1024;
    private const int BitsOfId = 6;

    /// <summary>The filter's bits; null until a client's id is added. Ids that nodes assign are left out.</summary>
    private ulong[]? _words;

    public void Add(OperationId id)
    {
        if (id.IsFromClient) (_words ??= new ulong[Words])[id.High % Words] |= BitsOf(id);
    }

    public bool MayHave(OperationId id) => _words is { } words && (~words[id.High % Words] & BitsOf(id)) == 0;

    /// <summary>The bits that an id sets in its word. They come from the id itself, which is already a hash.</summary>
    private static ulong BitsOf(OperationId id)
    {
        var bits = 0UL;
        for (var i = 0; i < BitsOfId; i++) bits |= 1UL << (int)((id.Low >> (6 * i)) & 63);
        return bits;
    }
}
