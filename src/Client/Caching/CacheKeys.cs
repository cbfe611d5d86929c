using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text;

namespace OrleansKv.Client.Caching;

/// <summary>
/// The names of cached entries in the store. Callers build cache keys from URLs and queries, and cut them anywhere, so
/// every string needs a name of its own. Clients of all versions must agree on these names.
/// </summary>
/// <remarks>
/// A name is the prefix and the key. If that is longer than any key of the store, it is cut. If the store cannot take
/// it for another reason, such as the lower limit of an application, it is hashed.
/// </remarks>
internal sealed class CacheKeys(string prefix)
{
    private const string CutMark = "~sha256-";
    private const string HashedMark = "~utf16-sha256-";
    private const int HashDigits = 64;
    private const int LongestCharacter = 4;

    /// <summary>What a hashed name shows of its key, in characters: a hint for those who list the entries.</summary>
    private const int Hint = 48;

    /// <summary>The length of the shortest name that the store has refused as too long.</summary>
    private volatile int _refusedBytes = int.MaxValue;

    /// <summary>
    /// Calls the store with the name of a key. Only the store knows its limit: the client may be an application's,
    /// also behind a wrapper.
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

    /// <returns>Null if the text must be hashed.</returns>
    private static string? NameOf(string text)
    {
        // A key that looks like the name of another one gets the same treatment, so that it cannot name that entry.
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
