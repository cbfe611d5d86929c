namespace OrleansKv;

/// <summary>How recent a copy of the retry log is (docs/internals/protocol/retries.md).</summary>
/// <param name="Revision">Of the log's key; 0: it has no value yet.</param>
/// <param name="Epoch">A clear epoch that a majority had entered before this version was written.</param>
/// <param name="ClearedBy">They had entered it by this time; none: the store was never cleared.</param>
internal sealed record LogVersion(long Revision, long Epoch, UnixTime ClearedBy);
