namespace OrleansKv.Client;

/// <summary>A typed value with its expiry and its revision, which a compare-and-set needs.</summary>
/// <param name="Value">The value.</param>
/// <param name="Revision">
/// The revision of the key when it was read or stored; 0 in the result of an update that left the key absent.
/// </param>
/// <param name="ExpiresAt">
/// When the key expires, by the nodes' clocks. Null if it never expires, and also in the result of an update that set a
/// new time to live.
/// </param>
public sealed record Entry<T>(T Value, long Revision, DateTimeOffset? ExpiresAt);
