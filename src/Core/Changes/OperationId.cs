namespace OrleansKv;

/// <summary>
/// The unique id of a change, by which retries are recognized. A node generates it, or it is the hash of a client's
/// idempotency key. The highest bit tells the two kinds apart, so they never collide.
/// </summary>
internal readonly record struct OperationId(ulong High, ulong Low)
{
    private const ulong FromClient = 1UL << 63;

    /// <summary>Whether the id comes from a client, which may use it again in a retry.</summary>
    internal bool IsFromClient => (High & FromClient) != 0;

    /// <summary>
    /// Creates an id from a node's name, a random number that identifies its process, and a counter of that process.
    /// </summary>
    /// <param name="start">55 random bits that identify the process.</param>
    public static OperationId FromNode(NodeId node, long start, long counter) =>
        new(((ulong)start << 8 | node.Number) & ~FromClient, (ulong)counter);

    /// <summary>The id of an idempotency key: 127 bits of its SHA-256.</summary>
    public static OperationId FromHash(ReadOnlySpan<byte> sha256) => new(
        System.Buffers.Binary.BinaryPrimitives.ReadUInt64BigEndian(sha256) | FromClient,
        System.Buffers.Binary.BinaryPrimitives.ReadUInt64BigEndian(sha256[8..]));

    /// <returns>Both halves in hexadecimal.</returns>
    public override string ToString() => $"{High:x}-{Low:x}";
}
