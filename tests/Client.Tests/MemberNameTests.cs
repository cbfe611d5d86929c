using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using OrleansKv.TestingHost;

namespace OrleansKv.Client.Tests;

/// <remarks>docs/client.md, What a typed call stores.</remarks>
public sealed partial class MemberNameTests
{
    private static readonly Flag Ada = new(true, 25, "ada");

    private static readonly Everything All = new([Ada], new() { ["Key"] = [Ada], ["key"] = [] }, new Point(1, 2))
    {
        Shape = new Circle(3, new Square(4)),
        Pair = new("a", Ada),
        Frozen = [Ada],
        Größe = 5,
    };

    [Fact]
    public async Task Every_typed_read_with_a_plain_context_sees_what_the_client_wrote()
    {
        await using var store = await InMemoryKeyValueClient.StartAsync();
        var type = Plain.Default.Flag;
        await store.SetAsync("k", Ada);
        await store.PushAsync("queue/", Value.FromJson(Ada));
        var batch = (BatchResult.Read)(await store.BatchAsync([new BatchOperation.Get("k")]))[0];
        Flag?[] read =
        [
            await store.GetAsync("k", type),
            (await store.FindAsync("k", type))!.Value,
            (await store.GetManyAsync(["k"], type))[0]!.Value,
            (await store.ListAsync("k", type).SingleAsync()).Value,
            (await store.GetHistoryAsync("k", type)).Revisions[0].Value,
            ((StoreEvent.Put<Flag>)await store.WatchAsync("k", type, new() { Snapshot = true }).FirstAsync()).Value,
            await store.UpdateManyAsync(["k"], draft => draft.Get("k", type)),
            batch.Result.OrThrow()!.Value.ToObject(type),
            (await store.TakeAsync(new() { Prefix = "queue/" }))!.Value!.ToObject(type),
        ];
        Assert.All(read, flag => Assert.Equal(Ada, flag));

        await store.UpdateAsync("k", flag => flag! with { Percent = flag.Percent + 1 }, type);
        Assert.Equal("""{"on":true,"percent":26,"user":"ada"}""", await store.GetStringAsync("k"));
        Assert.Equal(Ada with { Percent = 26 }, await store.GetAsync("k", CamelCase.Default.Flag));
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task Calls_with_and_without_a_snake_case_context_see_what_the_other_wrote(bool isWrittenWithContext)
    {
        var json = new JsonSerializerOptions(JsonSerializerOptions.Web) { TypeInfoResolver = SnakeCase.Default };
        await using var store = await InMemoryKeyValueClient.StartAsync(json);
        var (account, type) = (new Account("ada", 5, new("bob", 7, null)), SnakeCase.Default.Account);
        await (isWrittenWithContext ? store.SetAsync("k", account, type) : store.SetAsync("k", account));
        Assert.Contains(isWrittenWithContext ? "user_name" : "userName", await store.GetStringAsync("k"));

        var updated = isWrittenWithContext
            ? await store.UpdateAsync<Account>("k", Deposit)
            : await store.UpdateAsync("k", Deposit, type);
        Assert.Equal(account with { TotalCents = 6 }, updated.Value);

        static Account Deposit(Account? old) => old! with { TotalCents = old.TotalCents + 1 };
    }

    [Theory]
    [InlineData(JsonSerializerDefaults.General), InlineData(JsonSerializerDefaults.Web)]
    public void Word_separators_are_ignored_unless_there_is_a_better_match(JsonSerializerDefaults defaults)
    {
        var kebab = Info<Account[]>(new(defaults) { PropertyNamingPolicy = JsonNamingPolicy.KebabCaseUpper });
        Assert.Equal("ada", NameIn("""[{"userName":"ada"}]""", kebab));
        Assert.Equal("ada", NameIn("""[{"user_name":"ada"}]""", kebab));
        Assert.Equal("ada", NameIn("""[{"user-name":"ada","userName":"bob"}]""", kebab));
        Assert.Null(NameIn("""[{"_userName":"ada"}]""", kebab));
        Assert.Equal("ada", NameIn("""[{"user_name":"ada"}]""", Info<Account[]>(new(defaults))));

        static string? NameIn(string json, JsonTypeInfo<Account[]> type) => Json(json).ToObject(type)![0].UserName;
    }

    [Theory]
    [InlineData("User-Agent"), InlineData("useragent"), InlineData("user__agent")]
    public void Extension_data_with_the_letters_of_an_omitted_member_stays_extension_data(string name)
    {
        var type = Info<Request>(new(SnakeCase.Default.Options)
        {
            DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        });
        var written = Value.FromJson(new Request(null) { Rest = new() { [name] = "curl" } }, type);
        var read = written.ToObject(type)!;
        Assert.Null(read.UserAgent);
        Assert.Equal(written, Value.FromJson(read, type));
    }

    [Fact]
    public void A_type_with_extension_data_is_read_both_in_camel_case_and_in_snake_case()
    {
        var web = Info<Request>(new(JsonSerializerOptions.Web) { TypeInfoResolver = SnakeCase.Default });
        Assert.Equal(new("curl"), Json("""{"user_agent":"curl"}""").ToObject(web));
        Assert.Equal(new("curl"), Json("""{"userAgent":"curl"}""").ToObject(SnakeCase.Default.Request));
    }

    [Fact]
    public void Members_that_differ_only_by_case_are_read_through_a_converter()
    {
        var type = Info<Boxed<Twins>>(new() { Converters = { new BoxConverter<Twins>() } });
        var boxed = new Boxed<Twins>(new(1, 2, null));
        Assert.Equal(boxed, Value.FromJson(boxed, type).ToObject(type));
    }

    [Fact]
    public void Names_in_any_case_are_read_at_every_depth_with_every_kind_of_contract()
    {
        JsonTypeInfo<Everything>[] types =
        [
            Plain.Default.Everything, CamelCase.Default.Everything, Info<Everything>(new()),
            Info<Everything>(new(JsonSerializerDefaults.Web)), Info<Everything>(new(JsonSerializerDefaults.Strict)),
            (JsonTypeInfo<Everything>)new DefaultJsonTypeInfoResolver()
                .GetTypeInfo(typeof(Everything), JsonSerializerOptions.Default),
        ];
        var random = new Random(1);
        foreach (var type in types)
            for (var i = 0; i < 20; i++)
            {
                var json = Recased(JsonNode.Parse(JsonSerializer.Serialize(All, type)))!.ToJsonString();
                Assert.Equal(JsonSerializer.Serialize(All), JsonSerializer.Serialize(Json(json).ToObject(type)));
            }

        JsonNode? Recased(JsonNode? node) => node switch
        {
            JsonObject members => new JsonObject(
                members.Select(member => KeyValuePair.Create(Name(members, member.Key), Recased(member.Value)))),
            JsonArray items => new JsonArray([.. items.Select(Recased)]),
            _ => node?.DeepClone(),
        };

        string Name(JsonObject members, string name) =>
            name[0] == '$' || (members.ContainsKey("Key") && members.ContainsKey("key"))
                ? name
                : string.Concat(name.Select(c => random.Next(2) == 0 ? char.ToUpperInvariant(c) : c));
    }

    [Fact]
    public void A_derived_type_is_read_as_itself_and_through_a_converter()
    {
        Assert.Equal(new Square(4), Value.FromJson(new Square(4)).ToObject(Plain.Default.Square));
        Assert.Equal([new Square(4)], Value.FromJson(new[] { new Square(4) }).ToObject(Info<Square[]>(new()))!);
        Assert.Equal(Ada, Value.FromJson(new Wrapper(Ada)).ToObject(Info<Wrapper>(new()))!.Flag);
    }

    [Fact]
    public void The_items_of_a_collection_with_preserved_references_are_read()
    {
        var type = Info<List<Point>>(new() { ReferenceHandler = ReferenceHandler.Preserve });
        Assert.Equal([new(1, 2)], Json("""{"$id":"1","$values":[{"x":1,"y":2}]}""").ToObject(type)!);
    }

    [Fact]
    public void Unknown_missing_and_exactly_matching_members_are_read_as_by_the_serializer()
    {
        var type = Plain.Default.Flag;
        Assert.Equal(new(false, 1, null!), Json("""{"percent":1,"other":{"on":true}}""").ToObject(type));
        Assert.Equal(1, Json("""{"percent":2,"Percent":1,"PERCENT":3}""").ToObject(type)!.Percent);
        Assert.Throws<JsonException>(() => Json("""{"other":1}""").ToObject(Info<Flag>(JsonSerializerOptions.Strict)));

        var open = Json("""{"count":1,"raw":{ "a":1, "A":2 },"more":3}""").ToObject(Info<Open>(new()))!;
        Assert.Equal((1, """{ "a":1, "A":2 }"""), (open.Count, open.Raw.GetRawText()));
        Assert.Equal(["more"], open.Rest!.Keys);
    }

    [Fact]
    public void A_converter_elsewhere_in_the_value_does_not_mix_up_names_that_differ_by_case()
    {
        var type = Info<Mixed>(new());
        Assert.Equal(5, Json("""{"Count":5,"count":1,"Wrapped":{"On":true}}""").ToObject(type)!.Count);
        Assert.Equal(2, Json("""{"Node":{"a":1,"A":2},"Wrapped":{"On":true}}""").ToObject(type)!.Node!.Count);
    }

    [Fact]
    public void Members_that_differ_only_by_case_need_their_exact_names()
    {
        var type = Info<Twins>(new());
        var twins = Json("""{"Id":1,"ID":2,"flag":{"percent":3}}""").ToObject(type)!;
        Assert.Equal((1, 2, 3), (twins.One, twins.Other, twins.Flag!.Percent));
        var e = Assert.Throws<JsonException>(() => Json("""{"id":1}""").ToObject(type));
        Assert.Contains("[JsonPropertyName]", e.Message);
    }

    [Fact]
    public async Task A_failed_read_of_text_or_bytes_names_the_call_that_reads_them()
    {
        await using var store = await InMemoryKeyValueClient.StartAsync();
        await store.SetStringAsync("text", "hello");
        await store.SetStringAsync("number", "42");
        await store.SetBytesAsync("bytes", new byte[] { 255 });
        await store.SetAsync("json", """{"on":true}""");
        await FailsAsync<string>("text", "GetStringAsync");
        await FailsAsync<string>("number", "GetStringAsync");
        await FailsAsync<byte[]>("bytes", "GetBytesAsync");
        await FailsAsync<Flag>("json", "GetAsync<string>");
        Assert.Equal(42, await store.GetAsync<int>("number"));

        async Task FailsAsync<T>(string key, string advice)
        {
            Assert.Contains(advice, (await Assert.ThrowsAsync<JsonException>(() => store.GetAsync<T>(key))).Message);
            Assert.Contains(advice, (await store.ListAsync<T>(key).SingleAsync()).Error);
            var revision = (await store.GetHistoryAsync<T>(key)).Revisions[0];
            Assert.Contains(advice, Assert.Throws<JsonException>(() => revision.Value).Message);
            Assert.Contains(advice, revision.ToString());
        }
    }

    private static Value Json(string json) => new(Encoding.UTF8.GetBytes(json), Value.Json);

    private static JsonTypeInfo<T> Info<T>(JsonSerializerOptions options)
    {
        options.MakeReadOnly(populateMissingResolver: true);
        return options.GetTypeInfo<T>();
    }

    internal sealed record Flag(bool On, int Percent, string User);

    internal sealed record Account(string UserName, int TotalCents, Account? PaidBy);

    internal sealed record Request(string? UserAgent)
    {
        [JsonExtensionData]
        public Dictionary<string, object>? Rest { get; set; }
    }

    internal readonly record struct Point(int X, int Y);

    internal sealed record Everything(List<Flag> Flags, Dictionary<string, Flag[]> ByName, Point? Where)
    {
        public required Shape Shape { get; init; }

        public KeyValuePair<string, Flag> Pair { get; set; }

        public ImmutableArray<Flag> Frozen { get; set; }

        public int Größe { get; set; }
    }

    [JsonPolymorphic(TypeDiscriminatorPropertyName = "kind")]
    [JsonDerivedType(typeof(Circle), "circle"), JsonDerivedType(typeof(Square), 4)]
    internal record Shape;

    internal sealed record Circle(int Radius, Shape Inner) : Shape;

    internal sealed record Square(int Side) : Shape;

    private sealed record Twins(
        [property: JsonPropertyName("Id")] int One, [property: JsonPropertyName("ID")] int Other, Flag? Flag);

    private sealed record Open(int Count, JsonElement Raw)
    {
        [JsonExtensionData]
        public Dictionary<string, JsonElement>? Rest { get; set; }
    }

    private sealed record Mixed(int Count, JsonObject? Node, Wrapper Wrapped);

    [JsonConverter(typeof(WrapperConverter))]
    private sealed record Wrapper(Flag Flag);

    private sealed class WrapperConverter : JsonConverter<Wrapper>
    {
        public override Wrapper Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            new(JsonSerializer.Deserialize<Flag>(ref reader, options)!);

        public override void Write(Utf8JsonWriter writer, Wrapper value, JsonSerializerOptions options) =>
            JsonSerializer.Serialize(writer, value.Flag, options);
    }

    private sealed record Boxed<T>(T Content);

    private sealed class BoxConverter<T> : JsonConverter<Boxed<T>>
    {
        public override Boxed<T> Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            new(JsonSerializer.Deserialize<T>(ref reader, options)!);

        public override void Write(Utf8JsonWriter writer, Boxed<T> value, JsonSerializerOptions options) =>
            JsonSerializer.Serialize(writer, value.Content, options);
    }

    [JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower)]
    [JsonSerializable(typeof(Account)), JsonSerializable(typeof(Request)), JsonSerializable(typeof(JsonElement))]
    internal sealed partial class SnakeCase : JsonSerializerContext;

    [JsonSerializable(typeof(Everything))]
    internal sealed partial class Plain : JsonSerializerContext;

    [JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
    [JsonSerializable(typeof(Everything))]
    internal sealed partial class CamelCase : JsonSerializerContext;
}
