using OrleansKv.Replication.Peers;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Reads;

/// <summary>Walks the pages of several replicas in key order, up to the last key that all of them cover.</summary>
internal sealed class PageMerge(IReadOnlyList<PeerReply.Page> pages, KeySelection keys)
{
    private readonly int[] _next = new int[pages.Count];

    private readonly KeySpan _covered =
        pages.Aggregate(keys.Span, (span, page) => span.UpTo(page.End, keys.Descending));

    /// <summary>The part of the range that lies beyond the pages; null if they cover all of it.</summary>
    public KeySelection? Rest => keys.Beyond(_covered);

    public Key Key { get; private set; }

    /// <summary>Each replica's row for the current <see cref="Key"/>. Overwritten by <see cref="MoveNext"/>.</summary>
    public PageRow[] Rows { get; } = new PageRow[pages.Count];

    /// <summary>Steps to the next key that any page names.</summary>
    public bool MoveNext()
    {
        Key first = default;
        for (var i = 0; i < Rows.Length; i++)
        {
            Rows[i] = _next[i] < pages[i].Keys.Count ? pages[i].Keys[_next[i]] : default;
            if (Rows[i].Key.Text is { } text && (first.Text is null || Precedes(text, first.Text))) first = Rows[i].Key;
        }
        if (first.Text is null || !_covered.Contains(first.Text)) return false;
        for (var i = 0; i < Rows.Length; i++)
            if (Rows[i].Key == first) _next[i]++;
            else Rows[i] = default;
        Key = first;
        return true;
    }

    private bool Precedes(string a, string b) => KeyOrder.Instance.Compare(a, b) * (keys.Descending ? -1 : 1) < 0;
}
