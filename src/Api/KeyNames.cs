using System.Text;
using Microsoft.Extensions.Options;

namespace OrleansKv.Api;

/// <summary>Decides which names are valid keys.</summary>
internal sealed record KeyNames
{
    public KeyNames(IOptions<ApiOptions> options) => MaxBytes = options.Value.MaxKeyBytes;

    public int MaxBytes { get; init; }

    /// <summary>False for an application, which never had any.</summary>
    public bool HasLegacyKeys { get; init; } = true;

    /// <param name="mustExist">The request reads or deletes: it may name a legacy key.</param>
    public Parsed<Key> Parse(string name, bool mustExist)
    {
        if (mustExist && HasLegacyKeys && Key.TryCreateExisting(name, out var old, out _) && old.IsLegacy) return old;
        if (!Key.TryCreate(name, out var key, out var error))
            return error == KeyError.Reserved ? Problems.Reserved(name) : Problems.NotAKey(error);
        return MaxBytes < Limits.KeyBytes && Encoding.UTF8.GetByteCount(name) > MaxBytes
            ? Problems.KeyTooLong(MaxBytes)
            : key;
    }
}
