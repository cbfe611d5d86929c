using System.Globalization;
using System.Text;

namespace OrleansKv.Client;

/// <summary>
/// The keys of one lock (docs/locks.md). The last segment of a key says what it is, so a name may contain slashes.
/// Clients of all versions must agree on these keys and on <see cref="LockRecord"/>.
/// </summary>
internal sealed class LockKeys
{
    public const string Prefix = LockClaims.Prefix;

    /// <summary>
    /// The maximum length of a lock name: half the key limit, which leaves room for the prefix and suffix.
    /// </summary>
    private const int NameBytes = 512;

    private const int TicketDigits = LockClaims.TicketDigits;

    /// <exception cref="ArgumentException">The text is not the name of a lock.</exception>
    public LockKeys(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        if (!IsName(name))
            throw new ArgumentException(
                $"The name of a lock must be valid Unicode of 1 to {NameBytes} bytes in UTF-8.", nameof(name));
        Name = name;
    }

    public string Name { get; }

    /// <summary>The key that exists while the lock is held. This key alone decides who holds the lock.</summary>
    public string Holder => Prefix + Name + LockClaims.HolderSuffix;

    /// <summary>
    /// The key that orders waiters. Each writes it once, and uses the new revision as its ticket number.
    /// </summary>
    public string Ticket => $"{Prefix}{Name}/ticket";

    /// <summary>The prefix of the waiters' keys, which sort by ticket number.</summary>
    public string Queue => Prefix + Name + LockClaims.WaiterInfix;

    public static bool IsName(string name) =>
        Encoding.UTF8.GetByteCount(name) is > 0 and <= NameBytes && Key.TryCreate(Prefix + name, out _, out _);

    /// <returns>The lock that a key below <see cref="Prefix"/> would belong to; null if it has no valid name.</returns>
    public static LockKeys? Containing(string key) =>
        key.LastIndexOf('/') is var end && end > Prefix.Length && IsName(key[Prefix.Length..end])
            ? new(key[Prefix.Length..end])
            : null;

    public string Place(long ticket) => Queue + ticket.ToString($"D{TicketDigits}", CultureInfo.InvariantCulture);

    /// <summary>
    /// Whether a key is a waiter's key of this lock. The prefix alone does not tell, because another lock may be named
    /// "NAME/waiter-...".
    /// </summary>
    public bool IsWaiterKey(string key) =>
        key.Length == Queue.Length + TicketDigits && key.StartsWith(Queue, StringComparison.Ordinal)
        && !key.AsSpan(Queue.Length).ContainsAnyExceptInRange('0', '9');
}
