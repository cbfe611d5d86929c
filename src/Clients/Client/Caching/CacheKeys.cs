using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text;

namespace OrleansKv.Client.Caching;

/// <summary>
/// Maps cache keys to names, the keys of their entries in the store. Callers build cache keys from URLs and queries and
/// may truncate them mid-character, so any string must map to a distinct, valid name. All client versions must use the
/// same mapping.
/// </summary>
/// <remarks>
/// A name is normally the prefix plus the cache key. If that exceeds the store's key limit, it is truncated and a hash
/// is appended. If it is invalid for another reason, such as an application's lower limit, a short hashed form is used.
/// </remarks>
internal sealed class CacheKeys(string prefix)
{
    private const string CutMark = "~sha256-";
    private const string HashedMark = "~utf16-sha256-";
    private const int HashDigits = 64;
    private const int LongestCharacter = 4;

    /// <summary>
    /// How many characters of a cache key stay readable in its hashed name, for people who list entries.
    /// </summary>
    private const int Hint = 48;

    /// <summary>The length of the shortest name that the store has refused as too long.</summary>
    private volatile int _refusedBytes = int.MaxValue;

    /// <summary>
    /// Runs a call with the store key for a cache key, and repeats it with a hashed key if the first is too long. The
    /// limit is not known in advance, because the client, even a wrapped one, may be scoped to an application.
    /// </summary>
    public async Task<T> CallAsync<T>(string key, Func<string, Task<T>> call)
    {
        if (NameOf(prefix + key) is { } name && Encoding.UTF8.GetByteCount(name) is var bytes && bytes < _refusedBytes)
        {
            try
            {
                return await call(name).ConfigureAwait(false);
            }
            catch (Exception e) when (
                e is RequestRefusedException { Type: "key-too-long" }
                || (e is ArgumentException && bytes > Applications.KeyBytes))
            {
                _refusedBytes = bytes;
            }
        }
        return await call(Hashed(key)).ConfigureAwait(false);
    }

    /// <returns>The store key for the text, truncated if necessary; null if the hashed form must be used.</returns>
    private static string? NameOf(string text)
    {
        // A key that already looks hashed or truncated is hashed or truncated too, so that it cannot collide with the
        // name of another key.
        if (!Key.TryCreate(text, out _, out var error) && error != KeyError.TooLong) return null;
        if (error == KeyError.None && EndsWithHash(text, HashedMark)) return null;
        if (error == KeyError.None && !IsCut(text)) return text;
        var bytes = Encoding.UTF8.GetBytes(text);
        var room = Limits.KeyBytes - CutMark.Length - HashDigits;
        while ((bytes[room] & 0b1100_0000) == 0b1000_0000) room--; // not inside a character
        var name = Encoding.UTF8.GetString(bytes, 0, room) + CutMark + Hash(bytes);
        return Key.TryCreate(name, out _, out _) ? name : null;
    }

    /// <summary>
    /// Shortens a key with a hash of its UTF-16, because UTF-8 has the same bytes for all unpaired surrogates.
    /// </summary>
    private string Hashed(string key)
    {
        var end = HashedMark + Hash(MemoryMarshal.AsBytes((prefix + key).AsSpan()));
        var name = prefix + string.Concat(key.EnumerateRunes().Take(Hint)) + end;
        return Key.TryCreate(name, out _, out _) ? name : prefix + end; // the hint may begin with "_/"
    }

    private static bool IsCut(string text) =>
        EndsWithHash(text, CutMark) && Encoding.UTF8.GetByteCount(text) > Limits.KeyBytes - LongestCharacter;

    private static bool EndsWithHash(string text, string mark) =>
        text.Length > HashDigits && text.AsSpan(..^HashDigits).EndsWith(mark, StringComparison.Ordinal);

    private static string Hash(ReadOnlySpan<byte> bytes) => Convert.ToHexStringLower(SHA256.HashData(bytes));
}
