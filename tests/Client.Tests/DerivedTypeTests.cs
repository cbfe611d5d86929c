using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using OrleansKv.Client.Tests.Support;

namespace OrleansKv.Client.Tests;

/// <remarks>docs/client.md, What a typed call stores.</remarks>
public sealed partial class DerivedTypeTests
{
    private static readonly Vip Ada = new("Adé", 5);

    [Fact]
    public async Task Every_typed_write_of_a_derived_object_can_be_read_as_its_base()
    {
        await using var cluster = await KvCluster.StartAsync();
        var store = cluster.Client();
        Func<string, Task>[] writes =
        [
            key => store.SetAsync(key, Ada),
            key => store.SetAsync<object>(key, Ada),
            key => store.SetAsync(key, Ada, OnlyDerived.Default.Vip),
            key => store.SetAsync(key, Ada, NoMetadata.Default.Vip),
            key => store.TrySetAsync(key, Ada),
            key => store.UpdateAsync<Vip>(key, _ => Ada),
            key => store.UpdateManyAsync([key], draft => draft.Set(key, Ada)),
            key => store.BatchAsync([new BatchOperation.Set(key, Value.FromJson(Ada, store.Json))]),
        ];
        foreach (var (i, write) in writes.Index())
        {
            await write($"{i}");
            await store.UpdateAsync<Guest>($"{i}", guest => guest!);
            Assert.Equal(Ada, await store.GetAsync<Guest>($"{i}"));
            Assert.Equal(Ada, await store.GetAsync($"{i}", OnlyDerived.Default.Vip));
        }
    }

    [Fact]
    public void A_derived_type_has_the_JSON_of_its_base_and_comes_back_under_strict_options()
    {
        Same<Vip, Guest>(Ada);
        Same<Vip, Guest>(new Gold("bob", 1, 2));
        Same<Vip?[], IEnumerable<Guest?>>([Ada, null]);
        Same<Square, IShape>(new(2));
        Assert.Equal(
            Value.FromJson(new Dictionary<string, Guest[]> { ["k"] = [Ada] }),
            Value.FromJson(new Dictionary<string, List<Vip>> { ["k"] = [Ada] }));

        static void Same<T, TBase>(T value) where T : TBase
        {
            var options = JsonSerializerOptions.Strict;
            var stored = Value.FromJson(value, options);
            Assert.Equal(JsonSerializer.Serialize<TBase>(value, options), Encoding.UTF8.GetString(stored.Bytes.Span));
            Assert.Equal(value, Read<T>(stored, options));
        }
    }

    [Fact]
    public void Preserved_references_and_values_without_a_discriminator_are_read()
    {
        var preserving = new JsonSerializerOptions { ReferenceHandler = ReferenceHandler.Preserve };
        var stored = Value.FromJson(Ada, preserving);
        Assert.Equal(Ada, Read<Guest>(stored, preserving));
        Assert.Equal(Ada, Read<Vip>(stored, preserving));
        Assert.Equal(Ada, Read<Vip>(Value.FromJson(new { Ada.Name, Ada.Credit }), JsonSerializerOptions.Web));
        Assert.Null(Read<Vip?>(Value.FromJson<Vip?>(null), JsonSerializerOptions.Web));
        Assert.Throws<JsonException>(() => Read<Vip>(Value.FromText("no JSON"), JsonSerializerOptions.Web));
    }

    private static T Read<T>(Value stored, JsonSerializerOptions options) =>
        TypedCalls.Decode("k", stored, options.GetTypeInfo<T>());

    [JsonDerivedType(typeof(Vip), "vip"), JsonDerivedType(typeof(Gold), "gold")]
    private record Guest(string Name);

    private record Vip(string Name, int Credit) : Guest(Name);

    private sealed record Gold(string Name, int Credit, int Stars) : Vip(Name, Credit);

    [JsonPolymorphic(TypeDiscriminatorPropertyName = "kind"), JsonDerivedType(typeof(Square), 4)]
    private interface IShape;

    private readonly record struct Square(int Side) : IShape;

    [JsonSerializable(typeof(Vip)), JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
    private sealed partial class OnlyDerived : JsonSerializerContext;

    [JsonSerializable(typeof(Vip), GenerationMode = JsonSourceGenerationMode.Serialization)]
    private sealed partial class NoMetadata : JsonSerializerContext;
}
