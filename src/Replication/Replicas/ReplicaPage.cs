using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Replicas;

/// <summary>Reads a page of rows with their ballots, from a replica (rule R88) or a snapshot (rule R82).</summary>
internal sealed class ReplicaPage(IRows source, PeerRequest.Page request)
{
    /// <summary>
    /// The most seeks for one answer. Without a limit, a scan could skip many runs of deleted keys without ever filling
    /// its page.
    /// </summary>
    private const int MaxSeeks = 512;

    private readonly List<PageRow> _rows = new(request.Values);
    private readonly ReplicaState _state = source.State;
    private KeySpan _rest = request.Keys.Span;
    private long _highest;
    private long _bytes;
    private int _values;
    private bool _hasStopped;

    private bool Descending => request.Keys.Descending;

    private bool IsFull => _rows.Count == Limits.PageKeys || _values == request.Values || _bytes >= request.Bytes;

    /// <summary>Reads a page, and reads it again if a clear happened meanwhile.</summary>
    /// <param name="runs">Deleted keys to leave out (rule R64); null for a snapshot (rule R84).</param>
    public static PeerReply.Page Read(IRows source, DeletedRuns? runs, PeerRequest.Page request)
    {
        while (true)
        {
            var page = new ReplicaPage(source, request).Read(runs);
            if (source.State.Epoch == page.Epoch) return page;
        }
    }

    private PeerReply.Page Read(DeletedRuns? runs)
    {
        for (var seeks = 0; seeks < MaxSeeks && !IsFull; seeks++)
        {
            var gap = runs?.FirstGap(_rest, Descending, request.SkipsHistories) ?? _rest;
            if (gap.IsEmpty) return Answer(null);
            _hasStopped = false;
            source.Visit(gap, Descending, Add);
            if (_hasStopped) continue;
            if ((Descending ? gap.From : gap.To) is not { } end) return Answer(null);
            _rest = _rest.Beyond(end, Descending);
        }
        return Answer(_rest.IsEmpty ? null : Descending ? _rest.To : _rest.From);
    }

    private PeerReply.Page Answer(string? end) =>
        new(_state.Epoch, _rows, end, Math.Max(_highest, _state.Floor.Revision)) { Reconciled = _state.Reconciled };

    private bool Add(Key key, Register row)
    {
        if (!request.Keys.ShowsSystem && key.IsSystem) return Skip(key); // rule R51
        _highest = Math.Max(_highest, row.Entry?.HighestRevision ?? 0);
        _bytes += (3 * key.Text.Length) + (row.Entry?.Bytes ?? 0);
        var entry = row.Entry?.Epoch == ClearEpochs.Of(key, _state.Epoch) ? row.Entry : null;
        var hasValue = entry is { IsVacant: false } && !(request.SkipsHistories && entry.IsOnlyHistory); // R64, R98
        _rows.Add(new(
            key, entry is null ? Ballot.None : row.Accepted, hasValue, hasValue && request.WithEntries ? entry : null));
        if (hasValue) _values++;
        return !IsFull || Stop(_rest.After(key.Text, Descending));
    }

    /// <summary>
    /// Skips a hidden system key and the rest of its folder in one seek, because applications may have millions of
    /// keys.
    /// </summary>
    private bool Skip(Key hidden)
    {
        var slash = hidden.Text.IndexOf('/', Key.SystemPrefix.Length);
        if (slash < 0) return true;
        var range = KeySpan.OfPrefix(hidden.Text[..(slash + 1)]);
        return Stop(_rest.Beyond(Descending ? range.From : range.To!, Descending));
    }

    private bool Stop(KeySpan rest)
    {
        _rest = rest;
        _hasStopped = true;
        return false;
    }
}
