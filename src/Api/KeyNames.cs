using System.Text;
using Microsoft.Extensions.Options;

namespace OrleansKv.Api;

/// <summary>Decides which names are valid keys.</summary>
internal sealed record KeyNames
{
    public KeyNames(IOptions<ApiOptions> options) => MaxBytes = options.Value.MaxKeyBytes;

    public int MaxBytes { get; init; }

    public Parsed<Key> Parse(string name)
    {
        if (!Key.TryCreate(name, out var key, out var error))
            return error == KeyError.Reserved ? Problems.Reserved(name) : Problems.NotAKey(error);
        return MaxBytes < Limits.KeyBytes && Encoding.UTF8.GetByteCount(name) > MaxBytes
            ? Problems.KeyTooLong(MaxBytes)
            : key;
    }
}
