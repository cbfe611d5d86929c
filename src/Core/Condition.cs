using System.Buffers;
using System.Net;
using System.Security.Cryptography;
using System.Text;

namespace OrleansKv;

/// <summary>What must be true of the current entry for a change to apply.</summary>
public readonly record struct Condition(ConditionKind Kind, long Revision = 0)
{
    /// <summary>Ends the message about a malformed condition.</summary>
    internal const string TagForms =
        ", or the expected value: \"value:<percent-encoded text>\" or \"sha256:<64 hexadecimal digits>\".";

    private const string ByDigest = "sha256:";
    private const string ByText = "value:";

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
    /// <remarks>Only their SHA-256 is sent, so it costs the same for every length.</remarks>
    public static Condition ValueEquals(ReadOnlySpan<byte> bytes) =>
        new(ConditionKind.Value) { Tag = ByDigest + Convert.ToHexStringLower(SHA256.HashData(bytes)) };

    /// <summary>Holds when the value is this text in UTF-8. A JSON string includes its quotes.</summary>
    /// <exception cref="ArgumentException">No value can be this text.</exception>
    public static Condition ValueEquals(string text) => ValueEquals(Value.FromText(text).Bytes.Span);

    /// <summary>
    /// The text form of a condition, as sent to peers, to grains and in If-Match; a node refuses a tag that it does not
    /// know. Null for conditions on existence or the revision.
    /// </summary>
    internal string? Tag { get; private init; }

    /// <summary>The condition that a message describes.</summary>
    /// <returns>Null if this program does not know it.</returns>
    internal static Condition? From(ConditionKind kind, long revision, string? tag) =>
        kind <= ConditionKind.Revision && tag is null ? new(kind, revision)
        : tag is not null && FromTag(tag) is { } tagged && tagged.Kind == kind ? tagged
        : null;

    /// <returns>Null if it is not the tag of a condition.</returns>
    internal static Condition? FromTag(string tag)
    {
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
        _ => throw new InvalidOperationException($"Condition {Kind} is unknown."),
    };

    private static bool IsHex(ReadOnlySpan<char> text, int digits) =>
        text.Length == digits && !text.ContainsAnyExcept(HexDigits);
}

/// <summary>What a condition requires. The numbers are part of the wire format.</summary>
public enum ConditionKind : byte
{
    /// <summary>Nothing.</summary>
    Always = 0,

    /// <summary>If-Match: *</summary>
    Exists = 1,

    /// <summary>If-None-Match: *</summary>
    Absent = 2,

    /// <summary>If-Match: "revision"</summary>
    Revision = 3,

    /// <summary>If-Match: "value:text" or "sha256:digest"</summary>
    Value = 4,
}
