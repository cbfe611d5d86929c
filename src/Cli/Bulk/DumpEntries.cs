namespace OrleansKv.Cli.Bulk;

/// <summary>
/// Gives each JSON entry the origin that its neighbors show. Alone, an entry of Consul without flags looks like one of
/// ours, and an empty value of etcd like one that --keys-only has left out. Only arrays are read ahead: lines may come
/// from a slow input.
/// </summary>
internal sealed class DumpEntries(JsonEntries entries) : IEntryReader
{
    /// <summary>Bounds the memory for entries whose origin is still unknown.</summary>
    private const int AheadBytes = 4 * 1024 * 1024;

    private const int EntryOverhead = 128;

    private readonly Queue<(RawEntry Entry, Group Group)> _ahead = [];
    private Group _group = new(0);

    public async ValueTask<RawEntry?> NextAsync(CancellationToken cancellation)
    {
        if (_ahead.Count == 0) await ReadAheadAsync(cancellation);
        return _ahead.TryDequeue(out var next) ? next.Entry with { Origin = next.Group.Origin } : null;
    }

    private async ValueTask ReadAheadAsync(CancellationToken cancellation)
    {
        for (var bytes = 0; bytes < AheadBytes && await entries.NextAsync(cancellation) is { } entry;)
        {
            if (entries.ArrayNumber != _group.ArrayNumber) _group = new(entries.ArrayNumber);
            if (MayShowOrigin(entry.Json.Span) && DumpEntry.OriginOf(entry.Json) is not DumpOrigin.Unknown and var seen)
                _group.Origin = seen;
            _ahead.Enqueue((_group.IsOpen ? entry with { Json = entry.Json.ToArray() } : entry, _group));
            if (!_group.IsOpen) return;
            bytes += entry.Json.Length + EntryOverhead;
        }
    }

    /// <summary>Saves parsing most entries twice.</summary>
    private bool MayShowOrigin(ReadOnlySpan<byte> json) => _group.Origin is DumpOrigin.Unknown or DumpOrigin.Other
        && (_group.IsOpen || json.IndexOf("\"flags\""u8) >= 0 || json.IndexOf("_revision\""u8) >= 0);

    /// <summary>The entries of one array, or those between arrays.</summary>
    private sealed record Group(long ArrayNumber)
    {
        public DumpOrigin Origin { get; set; }

        public bool IsOpen => ArrayNumber > 0 && Origin == DumpOrigin.Unknown;
    }
}

internal enum DumpOrigin
{
    Unknown,
    Consul,
    EtcdWithValues,
    Other,
}
