namespace OrleansKv.Client;

/// <summary>A value with the revision that a compare and set needs.</summary>
/// <param name="Value">The value.</param>
/// <param name="Revision">The revision of the key when it was read or stored.</param>
/// <param name="ExpiresAt">Time of expiry, on the clock of the nodes; null: never, or unknown after an update.</param>
public sealed record Entry<T>(T Value, long Revision, DateTimeOffset? ExpiresAt);
