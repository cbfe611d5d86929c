namespace OrleansKv;

/// <summary>
/// Recognizes the keys by which a running process holds a lock or waits for one. They are not data: a restore, an
/// import or a revert must neither bring one back nor replace one (rule R178).
/// </summary>
/// <remarks>The prefix of locks is not reserved, so a key that only has such a name is ordinary data.</remarks>
internal static class LockClaims
{
    public const string Prefix = "locks/";
    public const string HolderSuffix = "/holder";
    public const string WaiterInfix = "/waiter-";
    public const int TicketDigits = 19;

    /// <summary>Whether a key with this value is a lock's holder or one of its waiters.</summary>
    /// <param name="value">Null if the key has none.</param>
    public static bool IsClaim(string key, Value? value, bool expires) =>
        expires && value is not null
        && (IsWaiterKey(key) || (IsHolderKey(key) && LockRecord.Read(value).Id is not null));

    /// <summary>Whether the key has the name of a holder or a waiter, whatever its value.</summary>
    public static bool MayBeClaim(string key) => IsHolderKey(key) || IsWaiterKey(key);

    public static bool IsHolderKey(string key) => HasNameBefore(key, HolderSuffix);

    private static bool IsWaiterKey(string key) =>
        key.Length > TicketDigits && HasNameBefore(key.AsSpan(..^TicketDigits), WaiterInfix)
        && !key.AsSpan(^TicketDigits..).ContainsAnyExceptInRange('0', '9');

    private static bool HasNameBefore(ReadOnlySpan<char> key, string suffix) =>
        key.Length > Prefix.Length + suffix.Length && key.StartsWith(Prefix) && key.EndsWith(suffix);
}
