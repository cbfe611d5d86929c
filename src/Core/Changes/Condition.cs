using System.Buffers;
using System.Globalization;
using System.Net;
using System.Security.Cryptography;
using System.Text;

namespace OrleansKv;

/// <summary>What must be true of the current entry for a change to apply.</summary>
public readonly record struct Condition(ConditionKind Kind, long Revision = 0)
{
    /// <summary>The end of the error message for a malformed condition, which lists the accepted forms.</summary>
    internal const string TagForms =
        ", or the expected value: \"value:<percent-encoded text>\" or \"sha256:<64 hexadecimal digits>\". "
        + "A bound on an integer is \"atLeast:30\" or \"atMost:30\".";

    private const string ByDigest = "sha256:";
    private const string ByText = "value:";
    private const string Lowest = "atLeast:";
    private const string Highest = "atMost:";

    private static readonly SearchValues<char> HexDigits = SearchValues.Create("0123456789abcdefABCDEF");

    /// <summary>Always holds; the default.</summary>
    public static readonly Condition Always;

    /// <summary>Holds when the key exists.</summary>
    public static readonly Condition Exists = new(ConditionKind.Exists);

    /// <summary>Holds when the key does not exist.</summary>
    public static readonly Condition Absent = new(ConditionKind.Absent);

    /// <summary>Holds when the key exists at this revision: compare and set.</summary>
    public static Condition At(long revision) => new(ConditionKind.Revision, revision);

    /// <summary>Holds when the key exists and its value has exactly these bytes, whatever its media type.</summary>
    /// <remarks>Only the SHA-256 of the bytes is sent, so the request has the same size for any value.</remarks>
    public static Condition ValueEquals(ReadOnlySpan<byte> bytes) =>
        new(ConditionKind.Value) { Tag = ByDigest + Convert.ToHexStringLower(SHA256.HashData(bytes)) };

    /// <summary>Holds when the value is this text in UTF-8. A JSON string includes its quotes.</summary>
    /// <exception cref="ArgumentException">The text cannot be stored as a value.</exception>
    public static Condition ValueEquals(string text) => ValueEquals(Value.FromText(text).Bytes.Span);

    /// <summary>Holds when the value is an integer that is not below the bound.</summary>
    /// <remarks>An absent key counts as 0, as it does for an increment.</remarks>
    public static Condition AtLeast(long bound) => Bounded(ConditionKind.AtLeast, Lowest, bound);

    /// <summary>Holds when the value is an integer that is not above the bound.</summary>
    /// <remarks>An absent key counts as 0, as it does for an increment.</remarks>
    public static Condition AtMost(long bound) => Bounded(ConditionKind.AtMost, Highest, bound);

    internal bool IsBound => Kind is ConditionKind.AtLeast or ConditionKind.AtMost;

    /// <summary>
    /// The text form of a condition, as sent to peers, to grains and in If-Match; a node refuses a tag that it does not
    /// know. Null for conditions on existence or the revision.
    /// </summary>
    internal string? Tag { get; private init; }

    /// <summary>Rebuilds a condition from the fields in which it was sent.</summary>
    /// <returns>Null if this release does not know the condition.</returns>
    internal static Condition? From(ConditionKind kind, long revision, string? tag) =>
        kind <= ConditionKind.Revision && tag is null ? new(kind, revision)
        : tag is not null && FromTag(tag) is { } tagged && tagged.Kind == kind ? tagged
        : null;

    /// <returns>Null if it is not the tag of a condition.</returns>
    internal static Condition? FromTag(string tag)
    {
        if (BoundIn(tag, Lowest) is { } least) return AtLeast(least);
        if (BoundIn(tag, Highest) is { } most) return AtMost(most);
        if (tag.StartsWith(ByDigest, StringComparison.Ordinal))
            return IsHex(tag.AsSpan(ByDigest.Length), 2 * SHA256.HashSizeInBytes)
                ? new(ConditionKind.Value) { Tag = tag.ToLowerInvariant() }
                : null;
        if (!tag.StartsWith(ByText, StringComparison.Ordinal) || tag.Contains('"')) return null;
        if (tag.Split('%').Skip(1).Any(escape => !IsHex(escape.AsSpan(0, Math.Min(2, escape.Length)), 2))) return null;
        var encoded = Encoding.UTF8.GetBytes(tag[ByText.Length..].Replace("+", "%2B", StringComparison.Ordinal));
        return ValueEquals(WebUtility.UrlDecodeToBytes(encoded, 0, encoded.Length));
    }

    /// <param name="value">The current value of the key; null if it has none.</param>
    internal bool HoldsFor(Value? value, long revision) => Kind switch
    {
        ConditionKind.Always => true,
        ConditionKind.Exists => value is not null,
        ConditionKind.Absent => value is null,
        ConditionKind.Revision => value is not null && revision == Revision,
        ConditionKind.Value => value is not null && ValueEquals(value.Bytes.Span).Tag == Tag,
        ConditionKind.AtLeast => NumberIn(value) >= BoundIn(Tag, Lowest),
        ConditionKind.AtMost => NumberIn(value) <= BoundIn(Tag, Highest),
        _ => throw new InvalidOperationException($"Condition {Kind} is unknown."),
    };

    /// <summary>Whether this is an AtLeast or AtMost condition and the value is not an integer.</summary>
    internal bool CannotCompare(Value? value) => IsBound && NumberIn(value) is null;

    private static long? NumberIn(Value? value) =>
        value is null ? 0 : IntegerValue.TryRead(value, out var number) ? number : null;

    private static Condition Bounded(ConditionKind kind, string form, long bound) =>
        new(kind) { Tag = form + bound.ToString(CultureInfo.InvariantCulture) };

    private static long? BoundIn(ReadOnlySpan<char> tag, string form) =>
        tag.StartsWith(form, StringComparison.Ordinal)
        && long.TryParse(tag[form.Length..], NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var bound)
            ? bound
            : null;

    private static bool IsHex(ReadOnlySpan<char> text, int digits) =>
        text.Length == digits && !text.ContainsAnyExcept(HexDigits);
}

/// <summary>What a condition requires. The numbers are part of the wire format.</summary>
public enum ConditionKind : byte
{
    /// <summary>The change applies unconditionally.</summary>
    Always = 0,

    /// <summary>The key must exist. Over HTTP: <c>If-Match: *</c>.</summary>
    Exists = 1,

    /// <summary>The key must not exist. Over HTTP: <c>If-None-Match: *</c>.</summary>
    Absent = 2,

    /// <summary>The key must exist at a given revision. Over HTTP: <c>If-Match: "revision"</c>.</summary>
    Revision = 3,

    /// <summary>
    /// The key must have a given value. Over HTTP: <c>If-Match: "value:text"</c> or <c>"sha256:digest"</c>.
    /// </summary>
    Value = 4,

    /// <summary>
    /// The value must be an integer at or above a bound. Over HTTP: <c>If-Match: "atLeast:number"</c>.
    /// </summary>
    AtLeast = 5,

    /// <summary>
    /// The value must be an integer at or below a bound. Over HTTP: <c>If-Match: "atMost:number"</c>.
    /// </summary>
    AtMost = 6,
}
