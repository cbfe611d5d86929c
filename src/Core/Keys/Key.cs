using System.Text;

namespace OrleansKv;

/// <summary>
/// A key: non-empty, valid Unicode, at most <see cref="Limits.KeyBytes"/> bytes of UTF-8. Keys that begin with "_/" are
/// reserved for the store itself, and clients cannot create them.
/// </summary>
internal readonly record struct Key
{
    /// <summary>What every system key begins with (rules R50 and R51).</summary>
    internal const string SystemPrefix = "_/";

    private static readonly UTF8Encoding Strict = new(false, throwOnInvalidBytes: true);

    private Key(string text) => Text = text;

    /// <summary>The text of the key; null for <c>default(Key)</c>, which is not a valid key.</summary>
    public string Text { get; }

    /// <summary>Whether the key belongs to the store itself: no clear and no client touches it.</summary>
    internal bool IsSystem => IsOfSystem(Text);

    /// <summary>
    /// Whether the key begins with the reserved "_/" but is not a system key. The first release let Orleans clients
    /// write such keys. They are ordinary keys that can only be read, deleted and restored.
    /// </summary>
    internal bool IsLegacy => Text.StartsWith(SystemPrefix, StringComparison.Ordinal) && !IsSystem;

    /// <summary>Whether this is a system key that belongs to an application (rule R61).</summary>
    internal bool IsOfApplication => Applications.Contain(Text);

    /// <summary>
    /// Whether this is one of the few system keys on which the cluster itself depends, as opposed to an application's
    /// key (rule R111).
    /// </summary>
    internal bool IsClusterMetadata => IsSystem && !IsOfApplication;

    /// <summary>Checks the text and creates a key from it.</summary>
    /// <param name="error">Why the text is not a key.</param>
    public static bool TryCreate(string? text, out Key key, out KeyError error)
    {
        if (!TryCreateExisting(text, out key, out error) || !key.IsLegacy) return error == KeyError.None;
        (key, error) = (default, KeyError.Reserved);
        return false;
    }

    /// <summary>
    /// Like <see cref="TryCreate"/>, but also accepts the keys that the first release let clients write under "_/". For
    /// reads, deletes, and positions in a listing.
    /// </summary>
    internal static bool TryCreateExisting(string? text, out Key key, out KeyError error)
    {
        if (!TryCreateAny(text, out key, out error) || !key.IsSystem) return error == KeyError.None;
        (key, error) = (default, KeyError.Reserved);
        return false;
    }

    /// <inheritdoc cref="TryCreateExisting"/>
    /// <exception cref="ArgumentException">The text is not a key; the message says why.</exception>
    internal static Key Existing(string text, string paramName = "key") =>
        TryCreateExisting(text, out var key, out _) ? key : From(text, paramName);

    /// <summary>
    /// Whether a key or a prefix lies in a range of system keys. Adding a range hides any keys that clients of the
    /// first release wrote there, and needs a new feature level.
    /// </summary>
    internal static bool IsOfSystem(string text) =>
        text.StartsWith(SystemPrefix, StringComparison.Ordinal)
        && (text == SystemPrefix + "tokens" || text.StartsWith(SystemPrefix + "membership/", StringComparison.Ordinal)
            || Applications.Contain(text));

    /// <summary>Creates any key, including a system key: for messages between nodes and for the disk.</summary>
    internal static bool TryCreateAny(string? text, out Key key, out KeyError error)
    {
        key = default;
        error = Check(text);
        if (error != KeyError.None) return false;
        key = new(text!);
        return true;
    }

    /// <summary>Validates the text and creates a key from it.</summary>
    /// <exception cref="ArgumentException">The text is not a key; the message says why.</exception>
    public static Key From(string text) => From(text, nameof(text));

    /// <summary>Validates the text and creates a key from it.</summary>
    /// <param name="paramName">The parameter name to report in an exception.</param>
    /// <exception cref="ArgumentNullException">The text is null.</exception>
    /// <exception cref="ArgumentException">The text is not a key; the message says why.</exception>
    public static Key From(string text, string paramName)
    {
        ArgumentNullException.ThrowIfNull(text, paramName);
        return TryCreate(text, out var key, out var error)
            ? key
            : throw new ArgumentException(error.Message(), paramName);
    }

    /// <summary>Validates a key prefix for a listing or a watch. It may be empty.</summary>
    /// <param name="paramName">The parameter name to report in an exception.</param>
    /// <returns>The prefix, unchanged.</returns>
    /// <exception cref="ArgumentNullException">The prefix is null.</exception>
    /// <exception cref="ArgumentException">No key can start with the prefix; the message says why.</exception>
    public static string CheckPrefix(string prefix, string paramName = "prefix")
    {
        ArgumentNullException.ThrowIfNull(prefix, paramName);
        return prefix.Length == 0 ? prefix : Existing(prefix, paramName).Text;
    }

    /// <returns>The text of the key.</returns>
    public override string ToString() => Text;

    private static KeyError Check(string? text)
    {
        if (string.IsNullOrEmpty(text)) return KeyError.Empty;
        try
        {
            return Strict.GetByteCount(text) > Limits.KeyBytes ? KeyError.TooLong : KeyError.None;
        }
        catch (EncoderFallbackException)
        {
            return KeyError.NotUnicode;
        }
    }
}

/// <summary>Why a text is not a key.</summary>
internal enum KeyError
{
    /// <summary>The text is a key.</summary>
    None,

    /// <summary>The key is empty, or null.</summary>
    Empty,

    /// <summary>The text is longer than <see cref="Limits.KeyBytes"/> bytes of UTF-8.</summary>
    TooLong,

    /// <summary>The text contains an unpaired surrogate, which UTF-8 cannot encode.</summary>
    NotUnicode,

    /// <summary>The text begins with "_/", which is reserved for the store itself.</summary>
    Reserved,
}

/// <summary>The messages of <see cref="KeyError"/>.</summary>
internal static class KeyErrors
{
    /// <summary>Describes the error.</summary>
    /// <returns>A sentence for the user; empty for <see cref="KeyError.None"/>.</returns>
    public static string Message(this KeyError error) => error switch
    {
        KeyError.Empty => $"The key is empty: a key is any text of 1 to {Limits.KeyBytes} bytes of UTF-8.",
        KeyError.TooLong => $"The key is longer than {Limits.KeyBytes} bytes of UTF-8.",
        KeyError.NotUnicode => "The key is not valid UTF-8.",
        KeyError.Reserved => "Keys that begin with '_/' belong to the store itself: choose another name.",
        _ => "",
    };
}
