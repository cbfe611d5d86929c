namespace OrleansKv.Cli.Bulk;

/// <summary>
/// Labels each JSON entry with the store that exported it, as inferred from neighboring entries. On its own, a Consul
/// entry without flags looks like one of ours, and an empty etcd value like one omitted by --keys-only. Lines are read
/// ahead only as far as they have arrived, because the input may be slow.
/// </summary>
internal sealed class DumpEntries(JsonEntries entries, ImportNotes notes) : IEntryReader
{
    /// <summary>Bounds the memory for entries whose origin is still unknown.</summary>
    private const int AheadBytes = 4 * 1024 * 1024;

    private const int EntryOverhead = 128;

    private readonly Queue<(RawEntry Entry, Group Group)> _ahead = [];
    private Group _group = new(0);

    public async ValueTask<RawEntry?> NextAsync(CancellationToken cancellation)
    {
        if (_ahead.Count == 0) await ReadAheadAsync(cancellation);
        if (!_ahead.TryDequeue(out var next)) return null;
        if (!next.Entry.Json.IsEmpty) next.Group.LastPassed = next.Entry.Line;
        return next.Entry with { Origin = next.Group.Origin, IsInArray = next.Group.ArrayNumber != 0 };
    }

    private async ValueTask ReadAheadAsync(CancellationToken cancellation)
    {
        for (var bytes = 0; bytes < AheadBytes && await entries.NextAsync(cancellation) is { } entry;)
        {
            if (entries.ArrayNumber != _group.ArrayNumber) _group = new(entries.ArrayNumber);
            if (MayShowOrigin(entry.Json.Span) && DumpEntry.OriginOf(entry.Json) is not DumpOrigin.Unknown and var seen)
                Learn(seen, entry.Line);
            _ahead.Enqueue((_group.IsOpen ? entry with { Json = entry.Json.ToArray() } : entry, _group));
            if (!_group.IsOpen || (_group.ArrayNumber == 0 && !entries.HasMore)) return;
            bytes += entry.Json.Length + EntryOverhead;
        }
    }

    private void Learn(DumpOrigin origin, long line)
    {
        _group.Origin = origin;
        if (origin == DumpOrigin.Consul && _group.ArrayNumber == 0 && _group.LastPassed is { } passed)
            notes.Warn(
                $"Line {line} is from Consul, but the entries up to line {passed} have no \"flags\" and were not "
                + "decoded from base64. If they are from Consul too, add \"flags\": 0 and import them again.");
    }

    /// <summary>
    /// A cheap test of whether an entry could reveal which store exported it. This avoids parsing most entries twice.
    /// </summary>
    private bool MayShowOrigin(ReadOnlySpan<byte> json) => _group.IsOpen ? !json.IsEmpty
        : _group.Origin == DumpOrigin.Other && (json.IndexOf("lags\""u8) >= 0 || json.IndexOf("_revision\""u8) >= 0);

    /// <summary>
    /// Entries that are assumed to come from the same store: those of one JSON array, or those between arrays.
    /// </summary>
    private sealed record Group(long ArrayNumber)
    {
        public DumpOrigin Origin { get; set; }

        /// <summary>
        /// The line number of the group's last entry that was returned to the caller; null if none was.
        /// </summary>
        public long? LastPassed { get; set; }

        public bool IsOpen => Origin == DumpOrigin.Unknown;
    }
}

internal enum DumpOrigin
{
    Unknown,
    Consul,
    EtcdWithValues,
    Other,
}
