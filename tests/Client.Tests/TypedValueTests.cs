using System.Numerics;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using OrleansKv.Client.Tests.Support;

namespace OrleansKv.Client.Tests;

/// <remarks>docs/client.md, What a typed call stores.</remarks>
public sealed partial class TypedValueTests
{
    [Fact]
    public void A_value_that_would_lose_content_is_refused_with_advice_wherever_it_is_nested()
    {
        Refused((1, "a"), "use a record");
        Refused<(int, int)?>((1, 2), "use a record");
        Refused(Task.FromResult(1), "await");
        Refused(new TaskCompletionSource<int>().Task, "await");
        Refused(Task.FromResult(1).ConfigureAwait(true), "await");
        Refused(new ValueTask<int>(1), "await");
        Refused(new Vector2(1, 2), "the field Vector2.X");
        Refused(new WithField { Count = 2 }, "the field WithField.Count");
        Refused(new PrivateSetter().Add(), "PrivateSetter.Balance would not be read back");
        Refused(new ReadOnlyList { Items = { "tea" } }, "ReadOnlyList.Items would not be read back");
        Refused(new Opaque(1), "no public properties");
        Refused<Animal>(new Dog("Rex", 3), "loses Tricks");
        Refused(new BigInteger(5), "JsonConverter for BigInteger");
        Refused(new StringBuilder("text"), "pass a string");
        Refused(new MemoryStream([1]), "SetBytesAsync");
        Refused(new Stack<int>([1, 2]), "use a list");
        Assert.Throws<ArgumentNullException>(() => Value.FromJson<Value?>(null));
        Refused<Func<int>>(() => 1, "plain data");
        Assert.Throws<ArgumentException>(() => Value.FromJson(new() { Count = 2 }, WithMetadata.Default.WithField));

        static void Refused<T>(T value, string advice)
        {
            Func<Value>[] places =
            [
                () => Value.FromJson(value),
                () => Value.FromJson(new Box<T>(value)),
                () => Value.FromJson<object>(new Dictionary<string, List<T>> { ["k"] = [value] }),
            ];
            Assert.All(places, place => Assert.Contains(advice, Assert.Throws<ArgumentException>(place).Message));
        }
    }

    [Fact]
    public void A_value_that_comes_back_has_the_bytes_of_the_serializer()
    {
        Kept(new Dog("Rex", 3));
        Kept<object>(new Dog("Rex", 3));
        Kept<Shape>(new Circle(2));
        Kept(new { Name = "ada", Scores = Enumerable.Range(1, 2).Select(i => new { i }) });
        Kept(Tuple.Create(1, "a"));
        Kept<KeyValuePair<string, int>?>(new("a", 1));
        Kept(new Cached { Name = "ada", Secret = "x" });
        Kept(new WithField());
        Kept(new object());
        Kept(new Box<Task?>(null));
        Kept(new Box<Value>(Value.FromText("inside")));
        Kept(JsonNode.Parse("""{"a":[1]}"""));
        Kept(JsonSerializer.SerializeToElement(new PrivateSetter().Add()));
        Kept(((1, "a"), new Vector2(1, 2)), new() { IncludeFields = true });
        Kept(
            new ReadOnlyList { Items = { "tea" } },
            new() { PreferredObjectCreationHandling = JsonObjectCreationHandling.Populate });
        foreach (var type in new[] { WithMetadata.Default.Dog, OnlyWritten.Default.Dog })
            Assert.Equal(
                JsonSerializer.SerializeToUtf8Bytes(new("Rex", 3), type), Value.FromJson(new("Rex", 3), type).Bytes);

        static void Kept<T>(T value, JsonSerializerOptions? options = null) => Assert.Equal(
            JsonSerializer.Serialize(value, options ?? JsonSerializerOptions.Web),
            Encoding.UTF8.GetString(Value.FromJson(value, options).Bytes.Span));
    }

    [Fact]
    public async Task A_Value_is_read_unchanged_without_reflection_also_if_an_earlier_release_has_wrapped_it()
    {
        await using var cluster = await KvCluster.StartAsync();
        var store = cluster.Client(o => o.Json.TypeInfoResolver = WithMetadata.Default);
        var text = Value.FromText("text");
        var wrapped = new Value(JsonSerializer.SerializeToUtf8Bytes(text, JsonSerializerOptions.Web), Value.Json);
        var similar = Value.FromJson(new { Bytes = 12 });
        foreach (var (stored, read) in new[] { (text, text), (wrapped, text), (similar, similar) })
        {
            await store.SetAsync("k", stored);
            Assert.Equal(read, await store.GetAsync<Value>("k"));
            Assert.Equal(read, (await store.ListAsync<Value>("k").SingleAsync()).Value);
        }
    }

    private sealed record Box<T>(T Content);

    private record Animal(string Name);

    private sealed record Dog(string Name, int Tricks) : Animal(Name);

    [JsonDerivedType(typeof(Circle), "circle")]
    private abstract record Shape;

    private sealed record Circle(int Radius) : Shape;

    private sealed class WithField
    {
        public int Count = 1;
    }

    private sealed class PrivateSetter
    {
        public int Balance { get; private set; }

        public PrivateSetter Add() => new() { Balance = Balance + 1 };
    }

    private sealed class ReadOnlyList
    {
        public List<string> Items { get; } = [];
    }

    private sealed class Opaque(int number)
    {
        public override string ToString() => $"{number}";
    }

    private sealed class Cached
    {
        private string? _shouted;

        public string Name { get; set; } = "";

        public string Upper => _shouted ??= Name.ToUpperInvariant();

        public string Kind { get; } = "constant";

        [JsonIgnore]
        public string? Secret { get; set; }
    }

    [JsonSerializable(typeof(Dog)), JsonSerializable(typeof(WithField))]
    private sealed partial class WithMetadata : JsonSerializerContext;

    [JsonSerializable(typeof(Dog), GenerationMode = JsonSourceGenerationMode.Serialization)]
    private sealed partial class OnlyWritten : JsonSerializerContext;
}
