using OrleansKv.Grains;

namespace OrleansKv.Client;

/// <summary>Creates changes from the caller's arguments; all attempts of a change carry its id.</summary>
/// <remarks>The options have already been validated.</remarks>
internal static class KeyChangeFactory
{
    /// <summary>
    /// The bytes are copied: the change may be sent later, or again, when the caller has changed its array.
    /// </summary>
    public static KeyChange Set(Key key, Value value, WriteOptions options) =>
        Make(key, new(value.Bytes.ToArray(), value.ContentType), options.TimeToLive, ChangeKind.Write, 0, options);

    public static KeyChange Delete(Key key, WriteOptions options) =>
        Make(key, null, null, ChangeKind.Write, 0, options);

    public static KeyChange Increment(Key key, long by, WriteOptions options) =>
        Make(key, null, options.TimeToLive, ChangeKind.Increment, by, options);

    public static KeyChange Touch(Key key, TimeSpan? timeToLive, WriteOptions options) =>
        Make(key, null, timeToLive, ChangeKind.Touch, 0, options);

    private static KeyChange Make(
        Key key, Value? value, TimeSpan? timeToLive, ChangeKind kind, long by, WriteOptions options)
    {
        var ttl = timeToLive is { } span ? (long)Math.Ceiling(span.TotalMilliseconds) : 0;
        var fingerprint = IdempotencyKeys.Fingerprint(options.Condition, value, ttl, kind, by);
        var id = IdempotencyKeys.ToOperationId(key, options.IdempotencyKeyOrNew());
        return KeyChange.From(new(id, value, options.Condition, 0, fingerprint, kind, by) { Ttl = ttl });
    }
}
