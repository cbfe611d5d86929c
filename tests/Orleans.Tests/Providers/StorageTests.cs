using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;
using Orleans.Serialization;
using Orleans.Storage;
using OrleansKv.Providers.States;

namespace OrleansKv.Providers.Tests;

/// <summary>What Orleans' test kit for grain storage demands, and what this provider promises beyond it.</summary>
public sealed class StorageTests(StoreCluster cluster) : ProviderTest(cluster)
{
    private const string Name = "balance";

    private static readonly TimeSpan Short = TimeSpan.FromSeconds(1);

    private KeyValueGrainStorage Subject => field ??= Storage();

    [Fact]
    public async Task A_state_that_does_not_exist_is_read_as_a_new_one_without_an_etag()
    {
        var state = State(5, "7");
        state.RecordExists = true;
        await Subject.ReadStateAsync(Name, Grain(), state);
        AssertEmpty(state);
    }

    [Fact]
    public async Task States_are_read_as_written_under_string_integer_and_Cyrillic_keys()
    {
        const string cyrillic = "\u0441\u0447\u0451\u0442";
        GrainId[] grains =
            [Grain(), Grain(cyrillic), new(GrainType.Create("account"), GrainIdKeyExtensions.CreateIntegerKey(-7))];
        foreach (var grain in grains)
        {
            var state = new GrainState<Balance>(new() { Amount = long.MaxValue, Note = cyrillic + grain });
            await Subject.WriteStateAsync(Name, grain, state);
            Assert.True(state.RecordExists);
            var read = await ReadAsync(grain);
            Assert.Equal((state.State, state.ETag, true), (read.State, read.ETag, read.RecordExists));
        }
    }

    [Fact]
    public async Task The_etag_is_the_revision_and_changes_with_every_write_even_of_the_same_value()
    {
        var (state, etags) = (State(1), new HashSet<string?> { null });
        for (var i = 0; i < 3; i++)
        {
            await Subject.WriteStateAsync(Name, Grain(), state);
            Assert.True(etags.Add(state.ETag));
        }
        Assert.Equal(state.ETag, $"{Assert.Single(await KeysAsync()).Revision}");
    }

    [Theory]
    [InlineData("none")]
    [InlineData("stale")]
    [InlineData("foreign")]
    public async Task A_write_or_clear_without_the_current_etag_fails_and_changes_nothing(string kind)
    {
        var state = await WriteAsync(1);
        var etag = kind switch { "none" => null, "stale" => state.ETag, _ => "W/\"x\"" };
        await Subject.WriteStateAsync(Name, Grain(), state);
        var error = await ConflictAsync(Subject.WriteStateAsync(Name, Grain(), State(2, etag)));
        Assert.Contains("state 'balance' of grain account/one", error.Message);
        await ConflictAsync(Subject.ClearStateAsync(Name, Grain(), State(2, etag)));
        var read = await ReadAsync();
        Assert.Equal((1, state.ETag), (read.State!.Amount, read.ETag));
    }

    [Fact]
    public async Task A_clear_deletes_the_key_resets_the_state_and_can_be_repeated_and_followed_by_a_write()
    {
        var state = await WriteAsync(1);
        var first = state.ETag;
        for (var i = 0; i < 2; i++)
        {
            await Subject.ClearStateAsync(Name, Grain(), state);
            AssertEmpty(state);
            AssertEmpty(await ReadAsync());
        }
        Assert.Empty(await KeysAsync());
        await Subject.WriteStateAsync(Name, Grain(), state);
        Assert.NotEqual(first, state.ETag);
        var read = await ReadAsync();
        Assert.Equal((new Balance(), state.ETag, true), (read.State, read.ETag, read.RecordExists));
    }

    [Fact]
    public async Task A_clear_before_the_first_write_resets_the_state()
    {
        var state = State(5);
        state.RecordExists = true;
        await Subject.ClearStateAsync(Name, Grain(), state);
        AssertEmpty(state);
    }

    [Fact]
    public async Task The_etag_of_a_deleted_state_is_refused_also_after_the_state_was_written_again()
    {
        var state = await WriteAsync(1);
        var old = state.ETag;
        await Subject.ClearStateAsync(Name, Grain(), state);
        await ConflictAsync(Subject.WriteStateAsync(Name, Grain(), State(2, old)));
        await ConflictAsync(Subject.ClearStateAsync(Name, Grain(), State(2, old)));
        AssertEmpty(await ReadAsync());
        await WriteAsync(3);
        await ConflictAsync(Subject.WriteStateAsync(Name, Grain(), State(2, old)));
    }

    [Fact]
    public async Task States_of_other_names_and_grains_are_independent_whatever_their_characters_and_length()
    {
        var (huge, type) = (new string('\u20ac', 2000), GrainType.Create("a"));
        (GrainId Grain, string Name)[] rows =
        [
            (Grain(), "a"), (Grain(), "b"), (Grain("x/y"), "z"), (Grain("x"), "y/z"), (Grain("x%2Fy"), "z"),
            (Grain(".."), ".."), (Grain("\0 ?#+"), ""), (new(type, new([0xff])), "a"), (new(type, new([0xfe])), "a"),
            (GrainId.Create(huge, huge + 1), huge), (GrainId.Create(huge, huge + 2), huge),
        ];
        foreach (var (i, row) in rows.Index()) await Subject.WriteStateAsync(row.Name, row.Grain, State(i));
        foreach (var (i, row) in rows.Index()) Assert.Equal(i, (await ReadAsync(row.Grain, row.Name)).State!.Amount);
    }

    [Fact]
    public async Task A_state_belongs_to_its_service_in_every_cluster_and_survives_a_clear_of_the_store()
    {
        string[] services = [Service, $"{Service}/state", $"{Service} state", $"{Service}state", "\u20ac"];
        foreach (var (i, service) in services.Index())
            await Storage(Store("blue", service)).WriteStateAsync(Name, Grain(), State(i));
        await Cluster.ClearAsync();
        foreach (var (i, service) in services.Index())
        {
            var state = State(-1);
            await Storage(Store("green", service)).ReadStateAsync(Name, Grain(), state);
            Assert.Equal((i, true), (state.State!.Amount, state.RecordExists));
        }
    }

    [Fact]
    public Task Many_grains_write_in_parallel() => Task.WhenAll(Enumerable.Range(0, 20).Select(async grain =>
    {
        var state = State(0);
        for (; state.State!.Amount < 3; state.State.Amount++)
        {
            await Subject.WriteStateAsync(Name, Grain($"{grain}"), state);
            var read = await ReadAsync(Grain($"{grain}"));
            Assert.Equal((state.State, state.ETag), (read.State, read.ETag));
        }
    }));

    [Fact]
    public async Task Activations_that_race_lose_no_update_and_repeat_none()
    {
        await Task.WhenAll(Enumerable.Range(0, 3).Select(async _ =>
        {
            var (storage, state) = (Storage(), State(0));
            for (var done = 0; done < 5;)
            {
                await storage.ReadStateAsync(Name, Grain(), state);
                state.State!.Amount++;
                var error = await Record.ExceptionAsync(() => storage.WriteStateAsync(Name, Grain(), state));
                if (error is null) done++;
                else Assert.Contains("another writer", Assert.IsType<InconsistentStateException>(error).Message);
            }
        }));
        Assert.Equal(15, (await ReadAsync()).State!.Amount);
    }

    [Fact]
    public async Task A_write_whose_answer_was_lost_is_repeated_under_its_id_and_applied_once()
    {
        var state = await WriteAsync(1);
        var (before, losses) = (long.Parse(state.ETag!), 2);
        Cluster.Requests.Clear();
        Cluster.Fault = (context, next) => losses-- > 0 ? StoreCluster.LoseAnswerAsync(context, next) : next();
        await Subject.WriteStateAsync(Name, Grain(), state);
        Assert.Equal($"{before + 1}", state.ETag);
        var puts = Cluster.Requests.Where(request => request.Method == "PUT").ToList();
        Assert.True(puts.Count >= 2);
        Assert.NotEmpty(Assert.Single(puts.Select(put => put.Id).Distinct()));
    }

    [Fact, Tier(2)]
    public async Task A_write_or_clear_that_stays_unknown_is_an_inconsistent_state()
    {
        var (state, storage) = (await WriteAsync(1), Storage(Store(deadline: 10 * Short)));
        Cluster.Fault = StoreCluster.LoseAnswerAsync;
        var errors = await Task.WhenAll(
            ConflictAsync(storage.WriteStateAsync(Name, Grain("other"), State(1))),
            ConflictAsync(storage.ClearStateAsync(Name, Grain(), state)));
        Assert.All(errors, error => Assert.Contains("may or may not", error.Message));
    }

    [Fact]
    public async Task An_outage_is_neither_an_absent_state_nor_a_conflict()
    {
        var (state, storage) = (await WriteAsync(1), Storage(Store(deadline: Short)));
        Cluster.Fault = StoreCluster.RefuseAsync;
        var error = await Assert.ThrowsAsync<OrleansException>(() => storage.ReadStateAsync(Name, Grain(), state));
        Assert.Null(error.InnerException);
        await Assert.ThrowsAnyAsync<OrleansException>(() => storage.WriteStateAsync(Name, Grain(), state));
        Cluster.Fault = null;
        await Subject.WriteStateAsync(Name, Grain(), state);
    }

    [Fact]
    public async Task A_state_expires_and_is_not_written_over_afterwards()
    {
        var state = State(1);
        await Storage(timeToLive: TimeSpan.FromMilliseconds(50)).WriteStateAsync(Name, Grain(), state);
        await Poll.UntilAsync("the state expires", async () => !(await ReadAsync()).RecordExists);
        Assert.Contains("expired", (await ConflictAsync(Subject.WriteStateAsync(Name, Grain(), state))).Message);
    }

    [Fact]
    public async Task A_state_at_the_limit_is_stored_and_one_above_it_is_refused_with_grain_and_size()
    {
        var storage = Storage(serializer: new Verbatim());
        var state = new GrainState<string>(new('x', KeyValueGrainStorage.StateBytes));
        await storage.WriteStateAsync(Name, Grain(), state);
        state.State += " ";
        var error = await Assert.ThrowsAsync<OrleansException>(() => storage.WriteStateAsync(Name, Grain(), state));
        Assert.StartsWith("The state 'balance' of grain account/one has 67108865 bytes", error.Message);
    }

    /// <summary>As Orleans' event sourcing does, which swallows the exception.</summary>
    [Fact]
    public async Task A_refusal_is_logged_once_and_a_grain_that_repeats_it_without_a_pause_is_slowed_down()
    {
        var (time, storage) = (new FakeTimeProvider(), Storage(serializer: new Verbatim()));
        var state = new GrainState<string>(new('x', KeyValueGrainStorage.StateBytes + 1));
        for (var i = 0; i < 2; i++)
            await Assert.ThrowsAsync<OrleansException>(() => storage.WriteStateAsync(Name, Grain(), state));
        Assert.Matches("^Warning: .*state/account/one/balance.* has 67108865 bytes", Assert.Single(Log.Lines));

        var failures = new StorageFailures(Log, time);
        Assert.Equal([0, 50, 100, 200, 400, 800, 1600, 3200, 5000, 5000], [.. Enumerable.Range(0, 10).Select(Fail)]);
        Assert.Contains("since the last such line: 9)", Log.Lines.Last());
        time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(0, Fail(0));

        int Fail(int _)
        {
            var pause = failures.Note("key", new OrleansException("refused"));
            time.Advance(pause);
            return (int)pause.TotalMilliseconds;
        }
    }

    [Fact]
    public async Task The_default_serializer_stores_readable_JSON_and_a_binary_one_bytes()
    {
        await WriteAsync(42);
        var stored = Assert.Single(await KeysAsync());
        Assert.Equal(("state/account/one/balance", Value.Json), (stored.Key, stored.Value!.ContentType));
        Assert.Contains("\"Amount\":42", Encoding.UTF8.GetString(stored.Value.Bytes.Span));

        var serializer = new OrleansGrainStorageSerializer(Serializers.GetRequiredService<Serializer>());
        var binary = Storage(serializer: serializer);
        var read = State(0);
        await binary.WriteStateAsync("binary", Grain(), State(43));
        await binary.ReadStateAsync("binary", Grain(), read);
        Assert.Equal(43, read.State!.Amount);
    }

    [Fact]
    public async Task Bytes_that_resemble_JSON_come_back_unchanged()
    {
        var storage = Storage(serializer: new Verbatim());
        var deep = new string('[', 2000) + new string(']', 2000);
        string[] texts = ["", " 1", "{} ", "{}{}", "{]}", "{ \"a\" : 1.0, \"a\":\"\\ud800\" }", deep];
        foreach (var (i, text) in texts.Index())
        {
            var read = new GrainState<string>();
            await storage.WriteStateAsync($"{i}", Grain(), new GrainState<string>(text));
            await storage.ReadStateAsync($"{i}", Grain(), read);
            Assert.Equal((text, true), (read.State, read.RecordExists));
        }
    }

    private static GrainState<Balance> State(long amount, string? etag = null) => new(new() { Amount = amount }, etag);

    private static void AssertEmpty(GrainState<Balance> state) =>
        Assert.Equal((new Balance(), null, false), (state.State, state.ETag, state.RecordExists));

    private static Task<InconsistentStateException> ConflictAsync(Task change) =>
        Assert.ThrowsAsync<InconsistentStateException>(() => change);

    private async Task<GrainState<Balance>> WriteAsync(long amount)
    {
        var state = State(amount);
        await Subject.WriteStateAsync(Name, Grain(), state);
        return state;
    }

    private async Task<GrainState<Balance>> ReadAsync(GrainId? grain = null, string name = Name)
    {
        var state = State(-1);
        await Subject.ReadStateAsync(name, grain ?? Grain(), state);
        return state;
    }
}
