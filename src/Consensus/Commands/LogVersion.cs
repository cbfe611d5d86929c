namespace OrleansKv.Consensus;

/// <summary>
/// The version of a copy of the retry log, which lists recently retried changes so that a late first attempt is
/// recognized (docs/internals/protocol/retries.md).
/// </summary>
/// <param name="Revision">The revision of the key that stores the log; 0 if it has no value yet.</param>
/// <param name="Epoch">A clear epoch that a majority had entered before this version was written.</param>
/// <param name="ClearedBy">
/// A time by which that majority had entered the epoch; none if the store was never cleared.
/// </param>
internal sealed record LogVersion(long Revision, long Epoch, UnixTime ClearedBy);
