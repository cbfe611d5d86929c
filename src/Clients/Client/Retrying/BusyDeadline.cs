namespace OrleansKv.Client.Retrying;

/// <summary>
/// A longer deadline that applies while the store is merely busy. Orleans providers use it, because a grain cannot
/// choose the deadline of its storage calls. During an outage, the deadline of the retry policy still applies.
/// </summary>
/// <param name="Limit">The time limit of a call, including all waits and retries.</param>
/// <param name="IsRevoked">Whether calls must no longer wait that long, as after a silo's shutdown timeout.</param>
internal sealed record BusyDeadline(TimeSpan Limit, Func<bool> IsRevoked);
