using System.Text;
using Orleans.Storage;

namespace OrleansKv.Providers.Tests.Support;

/// <summary>Stores a string as its bytes.</summary>
internal sealed class Verbatim : IGrainStorageSerializer
{
    public BinaryData Serialize<T>(T? input) => new((string)(object)input!);

    public T? Deserialize<T>(BinaryData input) => (T)(object)Encoding.UTF8.GetString(input);
}
