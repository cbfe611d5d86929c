namespace OrleansKv;

/// <summary>A job that has used up its attempts. Its queue keeps it until it is retried or deleted.</summary>
/// <param name="Id">Identifies the dead letter within its queue, to retry or delete it.</param>
/// <param name="Key">The key that the job's push returned.</param>
/// <param name="Value">The value that was pushed.</param>
/// <param name="Attempts">How many times the job was claimed.</param>
/// <param name="DiedAt">When its last attempt ended.</param>
public sealed record DeadLetter(string Id, string Key, Value Value, int Attempts, DateTimeOffset DiedAt);

/// <summary>One page of a queue's dead letters, oldest first.</summary>
/// <param name="Cursor">Where the next page starts; null if this is the last page.</param>
internal sealed record DeadLetterPage(IReadOnlyList<DeadLetter> Letters, string? Cursor);
