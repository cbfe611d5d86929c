using System.Collections;
using System.Collections.Immutable;
using System.Collections.Specialized;
using System.Numerics;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using System.Xml;
using Newtonsoft.Json.Linq;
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
        Refused(new Undo([1, 2]), "use a list");
        Refused(new Stack(new List<int> { 1, 2 }), "use a list");
        Refused<IImmutableStack<int>>(ImmutableStack.Create(1, 2), "use a list");
        Refused(JObject.Parse("""{"name":"Ada","age":36}"""), "JsonNode.Parse");
        Refused(new JArray(11, 22), "JsonNode.Parse");
        Refused<object>(new JValue(1), "JsonNode.Parse");
        Refused(new XmlDocument().CreateElement("a"), "OuterXml");
        Refused(new NameValueCollection { ["color"] = "blue" }, "use a dictionary");
        Refused(Enumerable.Range(1, 3).GroupBy(n => n % 2), "key of a group");
        Refused<object>(Enumerable.Range(1, 3).ToLookup(n => n % 2), "key of a group");
        Refused(new Page { Total = 7 }, "drops its member Total");
        Refused<List<int>>(new Page { Total = 7 }, "drops its member Total");
        Refused(new Headers { Source = "web" }, "drops its member Source");
        Refused("half \ud800", "surrogate");
        Refused(new Dictionary<string, int> { ["half \ud800"] = 1 }, "surrogate");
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
        Kept(new Page { 1, 2 });
        Kept(new Bag([1, 2]));
        Kept<IEnumerable<int>>(new Undo([1, 2]));
        Kept<IEnumerable<int>>(Enumerable.Range(1, 3).GroupBy(n => n % 2).First());
        Kept<object>(Twice(1));
        Kept(new Box<ImmutableArray<int>?>([1]));
        Kept(new Dictionary<string, string> { ["\ufffd"] = "\ufffd \ud83d\ude00" });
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

        static IEnumerable<int> Twice(int number)
        {
            yield return number;
            yield return number;
        }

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

    /// <summary>A file-based app has such an empty resolver, because it is built without reflection.</summary>
    [Fact]
    public async Task A_type_without_metadata_fails_with_both_remedies()
    {
        var json = new JsonSerializerOptions { TypeInfoResolver = JsonTypeInfoResolver.Combine() };
        using var store = new HttpKeyValueClient(new OrleansKvHttpOptions { Nodes = { "127.0.0.1:1" }, Json = json });
        var e = await Assert.ThrowsAsync<NotSupportedException>(() => store.SetAsync("n", 5));
        Assert.Contains("#:property PublishAot=false", e.Message);
        Assert.Contains("JsonSerializerContext", e.Message);
        Assert.Equal(e.Message, Assert.Throws<NotSupportedException>(() => Value.FromJson(5, json)).Message);
    }

    private sealed record Box<T>(T Content);

    private sealed class Undo(IEnumerable<int> steps) : Stack<int>(steps);

    private sealed class Page : List<int>
    {
        public int Total { get; set; }
    }

    private sealed class Headers : Dictionary<string, string>
    {
        public string? Source { get; set; }
    }

    private sealed class Bag(List<int> items) : IEnumerable<int>
    {
        public List<int> Items { get; } = items;

        public IEnumerator<int> GetEnumerator() => Items.GetEnumerator();

        IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
    }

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
