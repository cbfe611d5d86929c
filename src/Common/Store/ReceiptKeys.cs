namespace OrleansKv;

/// <summary>
/// The keys whose tombstones hold the results of requests, for their repeats (rule R180). They never have a value, and
/// lie in the reserved range, where no client can write.
/// </summary>
internal static class ReceiptKeys
{
    private const string Prefix = Key.SystemPrefix + "receipts/";

    /// <summary>
    /// Names the receipt key of a request. It belongs to the same application as the request's keys, because a
    /// transaction stays within one clear epoch (rule R90).
    /// </summary>
    /// <param name="keys">The stored names of the request's keys. Requests on other keys may use the same id.</param>
    public static Key Of(OperationId id, IReadOnlyList<Key> keys)
    {
        var name = Key.Existing(Prefix + IdempotencyKeys.ToOperationId(keys[0], $"{id}\0{string.Join('\0', keys)}"));
        return Applications.NameOf(keys[0]) is { } application ? Applications.Stored(application, name) : name;
    }

    /// <summary>Whether a stored key is a receipt key.</summary>
    public static bool Contain(Key stored) =>
        stored.Text.Contains(Prefix, StringComparison.Ordinal)
        && Applications.Plain(stored).Text.StartsWith(Prefix, StringComparison.Ordinal);
}
