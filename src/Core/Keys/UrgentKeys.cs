namespace OrleansKv;

/// <summary>
/// Recognizes the calls that keep a lock or a silo alive. Clients and nodes reserve room for them, because a late one
/// turns overload into a failure. They are recognized by their keys, so that older clients benefit too.
/// </summary>
internal static class UrgentKeys
{
    /// <summary>Whether a read or a change of one key is urgent.</summary>
    /// <param name="key">The key as its client names it, without the prefix of its application.</param>
    /// <param name="creates">Whether the call requires an absent key. Taking a new lock can wait.</param>
    public static bool IsUrgent(ReadOnlySpan<char> key, bool creates = false)
    {
        if (key.StartsWith("locks/")) return !creates && key.EndsWith("/holder");
        if (!key.StartsWith(Applications.Transient)) return false;

        // cluster/ID/members is the membership table, and cluster/ID/leases/SILO shows that a silo runs.
        var cluster = key[Applications.Transient.Length..];
        var rest = cluster[(cluster.IndexOf('/') + 1)..];
        return rest is "members" || rest.StartsWith("leases/");
    }
}
