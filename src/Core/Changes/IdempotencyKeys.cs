using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;

namespace OrleansKv;

/// <summary>
/// Derives the operation id and fingerprint by which a client's retry is recognized. All attempts have the same id,
/// whether they arrive over HTTP or Orleans.
/// </summary>
internal static class IdempotencyKeys
{
    /// <summary>The longest idempotency key, in characters.</summary>
    public const int MaxLength = 255;

    /// <summary>Whether a text is an idempotency key: 1 to 255 printable ASCII characters.</summary>
    public static bool IsValid(string text) =>
        text.Length is >= 1 and <= MaxLength && !text.AsSpan().ContainsAnyExceptInRange(' ', '~');

    /// <summary>
    /// Derives an operation id from a key and an idempotency key. The id is the same at every node and at any time.
    /// </summary>
    public static OperationId ToOperationId(Key key, string idempotencyKey)
    {
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(Encoding.UTF8.GetBytes(key.Text + '\0' + idempotencyKey), hash);
        return OperationId.FromHash(hash);
    }

    /// <summary>
    /// Hashes the parts of a request that must be identical in a retry, so that a different request with the same id
    /// can be rejected. Never 0. It covers the time to live rather than the expiry, which differs between attempts.
    /// </summary>
    /// <param name="ttl">Milliseconds; 0 never expires.</param>
    public static uint Fingerprint(Condition condition, Value? value, long ttl, ChangeKind kind, long by)
    {
        Span<byte> parts = stackalloc byte[34];
        parts.Clear();
        parts[0] = (byte)(((byte)kind << 1) | (value is null ? 0 : 1));
        parts[1] = (byte)condition.Kind;
        BinaryPrimitives.WriteInt64LittleEndian(
            parts[2..], condition.Tag is { } tag ? Crc32C.Of(Encoding.UTF8.GetBytes(tag)) : condition.Revision);
        BinaryPrimitives.WriteInt64LittleEndian(parts[10..], ttl);
        BinaryPrimitives.WriteInt64LittleEndian(parts[18..], by);
        if (value is not null)
        {
            var type = Encoding.UTF8.GetBytes(value.ContentType);
            BinaryPrimitives.WriteUInt32LittleEndian(parts[26..], Crc32C.Of(type));
            BinaryPrimitives.WriteUInt32LittleEndian(parts[30..], Crc32C.Of(value.Bytes.Span));
        }
        return Math.Max(Crc32C.Of(parts), 1);
    }
}
