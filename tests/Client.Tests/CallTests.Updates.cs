using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;

namespace OrleansKv.Client.Tests;

/// <remarks>docs/client.md, Calls, Options and Updates.</remarks>
public abstract partial class CallTests
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    [Fact]
    public async Task An_update_honors_the_condition_of_its_write_options()
    {
        await Assert.ThrowsAsync<ConditionFailedException>(() => AddAsync(WriteOptions.IfExists));
        Assert.Null(await Client.FindAsync<long>("n"));
        var first = await AddAsync(WriteOptions.IfAbsent);
        await AddAsync(WriteOptions.IfRevision(first.Revision));
        await Assert.ThrowsAsync<ConditionFailedException>(() => AddAsync(WriteOptions.IfRevision(first.Revision)));
        Assert.Equal(2, await Client.GetAsync<long>("n"));

        Task<Entry<long>> AddAsync(WriteOptions options) => Client.UpdateAsync<long>("n", n => n + 1, options);
    }

    [Fact]
    public async Task An_option_without_an_effect_is_rejected_and_nothing_changes()
    {
        var revision = await Client.SetAsync("k", 1);
        var (expiring, hurried) = (new WriteOptions { TimeToLive = Hour }, new WriteOptions { Deadline = Hour });
        var add = new BatchOperation.Increment("k", 1, hurried);
        var delete = new BatchOperation.Delete("k", expiring);
        (string Named, Func<Task> Call)[] calls =
        [
            ("idempotency key", () => Client.UpdateAsync<long>("k", n => n + 1, new() { IdempotencyKey = "a" })),
            ("TimeToLive", () => Client.DeleteAsync("k", expiring)),
            ("TimeToLive", () => Client.GetAndDeleteAsync("k", expiring)),
            ("TimeToLive", () => Client.TouchAsync("k", null, expiring)),
            ("TimeToLive", () => Client.BatchAsync([delete])),
            ("TimeToLive", () => Client.TransactAsync(new Transaction().Then(delete))),
            ("Deadline", () => Client.BatchAsync([add])),
            ("Deadline", () => Client.TransactAsync(new Transaction().Else(add))),
            ("Local", () => Client.GetManyAsync(["k"], new ReadOptions { Consistency = Consistency.Local })),
            ("consistency", () => Client.TryGetAsync("k", new() { Consistency = (Consistency)9 })),
            ("values", () => Client.ListPageAsync(new("k", null, 1) { Mode = ListMode.Count }, values: true)),
            ("Prefix", () => Client.TakeAsync(new())),
        ];
        foreach (var (named, call) in calls)
            Assert.Contains(named, (await Assert.ThrowsAsync<ArgumentException>(call)).Message);
        Assert.Equal(new(1, revision, null), await Client.FindAsync<int>("k"));
    }

    [Fact]
    public async Task An_update_keeps_the_media_type_and_the_expiry_unless_it_has_a_time_to_live()
    {
        await Client.SetStringAsync("n", "1", new() { TimeToLive = Hour });
        var expiry = Assert.NotNull((await Client.FindAsync<long>("n"))!.ExpiresAt);

        await Client.UpdateAsync<long>("n", n => n + 1);
        await Client.UpdateAsync<long>("n", n => n + 1, new UpdateOptions { Condition = Condition.Exists });
        await Client.UpdateManyAsync(["n"], keys => keys.Set("n", keys.Get<long>("n") + 1));
        var kept = (await Client.TryGetAsync("n")).OrThrow()!;
        Assert.Equal((Value.FromText("4"), expiry), (kept.Value, kept.ExpiresAt));

        await Client.UpdateAsync<long>("n", n => n, new() { TimeToLive = 3 * Hour });
        Assert.True((await Client.FindAsync<long>("n"))!.ExpiresAt > expiry + Hour);
        await Client.UpdateManyAsync(["n"], keys =>
        {
            keys.Delete("n");
            keys.Set("n", 0);
        });
        Assert.Null((await Client.FindAsync<long>("n"))!.ExpiresAt);
    }

    [Theory]
    [InlineData("""{"display_name":"Ada","balance_cents":5}""", """{"display_name":"Ada","balance_cents":6}""")]
    [InlineData("""{"BalanceCents":5,"tier":[1.10]}""", """{"displayName":null,"BalanceCents":6,"tier":[1.10]}""")]
    [InlineData(
        """{"displayName":"Ada","balanceCents":5,"rate":0.12345678901234567890,"partner":{"balanceCents":1,"x":2}}""",
        """{"displayName":"Ada","balanceCents":6,"rate":0.12345678901234567890,"partner":"""
        + """{"displayName":null,"balanceCents":1,"x":2}}""")]
    public async Task An_update_keeps_the_stored_members_and_their_names(string stored, string expected)
    {
        await Client.SetAsync("one", JsonOf(stored));
        await Client.SetAsync("many", JsonOf(stored));

        await Client.UpdateAsync<Account>("one", Deposit);
        await Client.UpdateManyAsync(["many"], keys => keys.Set("many", Deposit(keys.Get<Account>("many"))));

        foreach (var key in new[] { "one", "many" })
            Assert.Equal(expected, await Client.GetStringAsync(key));

        static Account Deposit(Account? old) => old! with { BalanceCents = old.BalanceCents + 1 };
    }

    [Fact]
    public async Task Items_keep_their_unknown_members_or_the_update_fails()
    {
        const string Ada = """{"owner":"ada","items":1,"note":"a"}""", Bob = """{"owner":"bob","items":2,"note":"b"}""";
        await Client.SetAsync("k", JsonOf($"[{Ada},{Bob}]"));

        var e = await Assert.ThrowsAsync<JsonException>(
            () => Client.UpdateAsync<Cart[]>("k", old => [old![0], old[1] with { Items = 3 }]));
        Assert.Contains("JsonExtensionData", e.Message);
        await Client.UpdateAsync<Cart[]>("k", old => [new("eve", 0), old![1], old[0]]);
        await Client.UpdateAsync<Cart[]>("k", old => [.. old!.SkipLast(1)]);

        Assert.Equal($$"""[{"owner":"eve","items":0},{{Bob}}]""", await Client.GetStringAsync("k"));
    }

    [Fact]
    public async Task An_update_removes_what_its_function_has_seen_and_removed()
    {
        await Client.SetAsync("k", JsonOf("""{"a":{"owner":"ada","items":1,"note":"a"},"b":{"note":"b"}}"""));
        await Client.UpdateAsync<Dictionary<string, Cart>>("k", old => new() { ["a"] = old!["a"] });
        Assert.Equal("""{"a":{"owner":"ada","items":1,"note":"a"}}""", await Client.GetStringAsync("k"));

        await Client.UpdateAsync<JsonNode>("k", old => old!["a"]!.AsObject().Remove("note") ? old : null!);
        Assert.Equal("""{"a":{"owner":"ada","items":1}}""", await Client.GetStringAsync("k"));
    }

    [Fact]
    public async Task An_update_that_a_kept_member_would_undo_fails()
    {
        await Client.SetAsync("k", JsonOf("""{"login":"ada"}"""));
        await Assert.ThrowsAsync<JsonException>(() => Client.UpdateAsync<Renamed>("k", _ => new() { Name = "bob" }));
        Assert.Equal("""{"login":"ada"}""", await Client.GetStringAsync("k"));
    }

    [Fact]
    public async Task A_value_that_cannot_be_read_is_never_a_default()
    {
        await Client.SetStringAsync("k", "many");
        var entry = await Client.ListAsync<long>("k").SingleAsync();
        Assert.Contains(entry.Error!, Assert.Throws<JsonException>(() => entry.Value).Message);
        Assert.Contains(entry.Error!, entry.ToString());

        await Client.SetBytesAsync("k", new byte[] { 255, 0, 1 });
        await Assert.ThrowsAsync<InvalidDataException>(() => Client.GetStringAsync("k"));
    }

    private static Value JsonOf(string json) => new(Encoding.UTF8.GetBytes(json), Value.Json);

    private sealed record Account(string? DisplayName, long BalanceCents)
    {
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public double Rate { get; init; }

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public Account? Partner { get; init; }
    }

    private sealed class Renamed
    {
        public string? Name { get; set; }

        public string Login
        {
            set => Name = value;
        }
    }
}
