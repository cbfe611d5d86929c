using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Orleans.Storage;

namespace OrleansKv.Streaming;

/// <summary>
/// Serializes stream subscriptions in a silo that uses System.Text.Json, and still reads the older format.
/// </summary>
/// <param name="former">Orleans' default serializer, for states written before the silo switched.</param>
internal sealed class PubSubSerializer(IGrainStorageSerializer json, IGrainStorageSerializer former)
    : IGrainStorageSerializer
{
    /// <summary>Lets System.Text.Json read Orleans' PubSubPublisherState, which has no usable constructor.</summary>
    public static void MakeReadable(JsonSerializerOptions options) => options.TypeInfoResolver =
        (options.TypeInfoResolver ?? new DefaultJsonTypeInfoResolver()).WithAddedModifier(type =>
        {
            if (type is { Kind: JsonTypeInfoKind.Object, Type.FullName: "Orleans.Streams.PubSubPublisherState" })
                type.CreateObject = () => RuntimeHelpers.GetUninitializedObject(type.Type);
        });

    public BinaryData Serialize<T>(T? input) => json.Serialize(input);

    public T? Deserialize<T>(BinaryData input) =>
        (input.ToMemory().Span.IndexOf("\"Orleans.Streams.PubSubGrainState,"u8) < 0 ? json : former)
        .Deserialize<T>(input);
}
