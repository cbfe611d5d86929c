using System.Globalization;

namespace OrleansKv.Client;

/// <summary>The rules for restoring a key to an earlier revision, shared by the client and 'kv revert'.</summary>
/// <remarks>
/// A revert is a read and a compare-and-set, so the nodes need no rule for it, and a retry still has the value if its
/// revision has left the history. It keeps the old time of expiry, so that a session does not come back.
/// </remarks>
internal static class Reverts
{
    /// <summary>
    /// How much two lifetimes may differ and still count as equal. A revision's timestamp and its expiry come from
    /// separate clock readings.
    /// </summary>
    private static readonly TimeSpan LifetimeSlack = TimeSpan.FromSeconds(1);

    private static readonly (RevertFate, string) OfLock =
        (RevertFate.Refused, "The key belongs to a lock, which a revert neither takes away nor gives back.");

    /// <summary>
    /// Finds the newest revision that differs from the current one, skipping repeats of the same write.
    /// </summary>
    /// <returns>Null if the history has none.</returns>
    public static KeyRevision? LastDifferent(KeyHistory history) =>
        history.Revisions.FirstOrDefault(old => !IsSameWrite(old, history.Revisions[0]));

    /// <summary>Explains why a history that is not empty lacks a revision.</summary>
    public static string WhyMissing(string key, KeyHistory history, long revision)
    {
        var (newest, oldest) = (history.Revisions[0].Revision, history.Revisions[^1].Revision);
        return revision < oldest && history.Cut != HistoryCut.None
            ? $"Revision {revision} of '{key}' is not kept; the oldest is {oldest}. {history.Cut.Detail()}"
            : $"'{key}' has had no revision {revision}; its newest is {newest}.";
    }

    /// <summary>Decides what a revert does to a key.</summary>
    /// <param name="old">The revision to restore, or null if the key did not exist then.</param>
    /// <returns>The effect on the key, and a reason if the revert is impossible.</returns>
    public static (RevertFate Fate, string? Why) Compare(
        Key key, KeyRevision current, KeyRevision? old, DateTimeOffset now)
    {
        if (old?.Value is not { } value)
        {
            if (current.Value is null) return (RevertFate.Same, null);
            return IsLockClaim(key, current) ? OfLock : (RevertFate.Deleted, null);
        }
        if (value.Equals(current.Value) && old.ExpiresAt == current.ExpiresAt) return (RevertFate.Same, null);
        if (IsLockClaim(key, current)) return OfLock;
        // A session must not come back after its time.
        if (old.ExpiresAt is { } expiry && expiry <= now)
            return (RevertFate.Expired, string.Create(
                CultureInfo.InvariantCulture,
                $"Revision {old.Revision} expired at {expiry.UtcDateTime:yyyy-MM-dd'T'HH:mm:ss.fff'Z'}."));
        if (IsLockClaim(key, old)) return OfLock;
        if (WhyUnwritable(key, value) is { } why) return (RevertFate.Refused, why);
        return (current.Value is null ? RevertFate.Created : RevertFate.Replaced, null);
    }

    /// <summary>
    /// Whether a value from an HTTP history response must be fetched again as raw bytes. That response encodes a JSON
    /// string in the same way as invalid JSON that was stored with a JSON media type.
    /// </summary>
    public static bool IsAmbiguous(Value? value) => value is { ContentType: Value.Json, Bytes.Span: [(byte)'"', ..] };

    /// <summary>
    /// Builds the operation that restores the old state, on condition that the key is still as it was read.
    /// </summary>
    public static BatchOperation Change(Key key, KeyRevision current, KeyRevision? old)
    {
        var unchanged = current.Value is null ? WriteOptions.IfAbsent : WriteOptions.IfRevision(current.Revision);
        return old?.Value is { } value
            ? new BatchOperation.Set(key.Text, value, unchanged with { ExpiresAt = old.ExpiresAt })
            : new BatchOperation.Delete(key.Text, unchanged);
    }

    private static bool IsLockClaim(Key key, KeyRevision revision) =>
        LockClaims.IsClaim(key.Text, revision.Value, expires: revision.ExpiresAt is not null);

    private static bool IsSameWrite(KeyRevision one, KeyRevision other) => Equals(one.Value, other.Value)
        && (one.Value is null || one.ExpiresAt == other.ExpiresAt
            || (one.ExpiresAt - one.Time - (other.ExpiresAt - other.Time))?.Duration() < LifetimeSlack);

    private static string? WhyUnwritable(Key key, Value value)
    {
        if (key.IsLegacy) return KeyError.Reserved.Message();
        if (value.ContentType == StateHead.MediaType && StateHead.Of(value) is not { Chunks: 0 })
            return "It was a large grain state, whose chunks are other keys: use 'kv restore --key' with a backup.";
        return value.ContentType.Length == 0 || value.ContentType.AsSpan().ContainsAnyExceptInRange(' ', '~')
            ? "Its media type cannot be sent over HTTP."
            : null;
    }
}

/// <summary>What a revert does to a key. <see cref="Unknown"/> and all later members are failures.</summary>
internal enum RevertFate
{
    Created,
    Replaced,
    Deleted,
    Same,

    /// <summary>The key's history does not go back far enough.</summary>
    Unknown,

    /// <summary>The earlier value would have expired by now.</summary>
    Expired,

    /// <summary>A client wrote the key after its history was read.</summary>
    Conflict,
    Refused,
}
