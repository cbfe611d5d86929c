using System.Buffers;
using System.Text;

namespace OrleansKv.Storage;

/// <summary>A half-open range of keys, in <see cref="KeyOrder"/>.</summary>
/// <param name="From">Included.</param>
/// <param name="To">Excluded; null: there is no end.</param>
internal readonly record struct KeySpan(string From, string? To)
{
    /// <summary>The longest bound, in bytes: <see cref="Above"/> adds one byte to a key.</summary>
    public const int BoundBytes = Limits.KeyBytes + 1;

    public static readonly KeySpan All = new("", null);

    public static readonly KeySpan None = new("", "");

    public bool IsEmpty => !IsBelow(From, To);

    /// <summary>Returns the smallest string that sorts after a key.</summary>
    public static string Above(string key) => key + '\0';

    /// <summary>
    /// An approximate predecessor of a text: it sorts lower, fits the key limit, and leaves hardly any key in between.
    /// </summary>
    public static string JustBelow(string text)
    {
        Rune.DecodeLastFromUtf16(text, out var last, out var length);
        var below = Rune.IsValid(last.Value - 1) ? $"{text[..^length]}{new Rune(last.Value - 1)}\U0010FFFF" : null;
        return below is not null && Encoding.UTF8.GetByteCount(below) <= Limits.KeyBytes ? below : text[..^length];
    }

    /// <summary>The range of all keys above the given one, or of all keys if that is null.</summary>
    public static KeySpan AllAfter(string? key) => key is null ? All : new(Above(key), null);

    /// <summary>Whether a text sorts before a bound. A null bound is above every text.</summary>
    public static bool IsBelow(string text, string? bound) =>
        bound is null || KeyOrder.Instance.Compare(text, bound) < 0;

    public static KeySpan OfPrefix(string prefix)
    {
        for (var rest = prefix.AsSpan(); Rune.DecodeLastFromUtf16(rest, out var last, out var length) is
            OperationStatus.Done; rest = rest[..^length])
        {
            var next = last.Value == 0xD7FF ? 0xE000 : last.Value + 1; // surrogates are not characters
            if (Rune.IsValid(next)) return new(prefix, $"{rest[..^length]}{new Rune(next)}");
        }
        return new(prefix, null);
    }

    public static KeySpan Of(ListQuery query)
    {
        var span = OfPrefix(query.Prefix).Within(new(query.From ?? "", query.To));
        return query.After is null ? span : span.After(query.After, query.Descending);
    }

    public bool Contains(string key) => !IsBelow(key, From) && IsBelow(key, To);

    public KeySpan Within(KeySpan other) =>
        new(IsBelow(From, other.From) ? other.From : From, To is not null && IsBelow(To, other.To) ? To : other.To);

    /// <summary>Returns the part of this range that remains after a scan has passed the given key.</summary>
    public KeySpan After(string key, bool descending) => Beyond(descending ? key : Above(key), descending);

    /// <summary>Returns the part of this range that remains when a scan has reached the given bound.</summary>
    public KeySpan Beyond(string bound, bool descending) => Within(descending ? new("", bound) : new(bound, null));

    /// <summary>
    /// Returns the part of this range that a scan has covered on reaching the given bound; the whole range if the bound
    /// is null.
    /// </summary>
    public KeySpan UpTo(string? bound, bool descending) => bound is null ? this : Beyond(bound, !descending);
}
