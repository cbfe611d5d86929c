using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Serialization;
using Orleans.Storage;
using Orleans.Transactions;
using Orleans.Transactions.Abstractions;
using OrleansKv.Providers.States;

namespace OrleansKv.Providers.Tests;

/// <summary>States that do not fit into one value: docs/large-states.md.</summary>
[Tier(2)]
public sealed class LargeStateTests(StoreCluster cluster) : ProviderTest(cluster)
{
    private const string Name = "log";
    private const string StateKey = "state/account/one/log";

    /// <summary>The state's own key, the record of the generation, and two chunks.</summary>
    private const int KeysOfLarge = 4;

    private KeyValueGrainStorage Subject => field ??= Storage(serializer: new Verbatim());

    private ChunkSweep Sweep => field ??= new(Store(), NullLogger<ChunkSweep>.Instance);

    [Fact]
    public async Task A_state_grows_and_shrinks_through_all_forms_and_leaves_nothing_behind()
    {
        var state = new GrainState<object>();
        (string Text, int Keys)[] steps =
        [
            (Large(1), KeysOfLarge), (Large(2), KeysOfLarge), (new('x', Limits.ValueBytes + 1), 1),
            (Large(3), KeysOfLarge), ("small", 1), (Large(4), KeysOfLarge),
        ];
        foreach (var (text, keys) in steps)
        {
            state.State = text;
            await Subject.WriteStateAsync(Name, Grain(), state);
            var stored = await KeysAsync();
            Assert.Equal(keys, stored.Count);
            Assert.Equal(state.ETag, $"{stored.Single(entry => entry.Key == StateKey).Revision}");
            Assert.Equal((text, state.ETag), await ReadAsync());
        }
        await Subject.ReadStateAsync(Name, Grain(), state);
        await Subject.ClearStateAsync(Name, Grain(), state);
        Assert.Empty(await KeysAsync());
    }

    [Fact]
    public async Task A_state_that_fits_into_a_value_is_stored_as_it_is_by_one_request()
    {
        var state = await WriteAsync(new('x', Limits.ValueBytes));
        await Subject.WriteStateAsync(Name, Grain(), state);
        Assert.Equal(["PUT", "PUT"], Cluster.Requests.Where(r => r.Target.Contains(Service)).Select(r => r.Method));
        Assert.Equal(state.State, Encoding.UTF8.GetString(Assert.Single(await KeysAsync()).Value!.Bytes.Span));
    }

    [Fact]
    public async Task A_large_write_without_the_current_etag_changes_nothing_and_removes_its_chunks()
    {
        var state = await WriteAsync("first");
        var stale = state.ETag;
        await Subject.WriteStateAsync(Name, Grain(), state);
        foreach (var etag in new[] { null, stale })
            await Assert.ThrowsAsync<InconsistentStateException>(
                () => Subject.WriteStateAsync(Name, Grain(), new GrainState<object>(Large(1), etag)));
        Assert.Equal(("first", state.ETag), await ReadAsync());
        Assert.Single(await KeysAsync());
    }

    [Fact]
    public async Task A_reader_whose_chunks_are_replaced_gets_the_new_state_whole()
    {
        var state = await WriteAsync(Large(1));
        var held = Hold("GET", "/001");
        var reading = ReadAsync();
        await held.Arrived.Task.Soon();
        state.State = Large(2);
        await Subject.WriteStateAsync(Name, Grain(), state);
        held.Released.SetResult();
        Assert.Equal((state.State, state.ETag), await reading.Soon());
    }

    /// <summary>To everyone else, a writer that is held looks like one that has died.</summary>
    [Theory]
    [InlineData(null)]
    [InlineData("small")]
    public async Task The_chunks_of_a_silent_writer_are_removed_and_it_writes_again_if_it_returns(string? before)
    {
        var state = before is null ? new() : await WriteAsync(before);
        var (held, writing) = await BeginWriteAsync(state, Large(1));
        await Sweep.SweepAsync(default);
        Assert.Equal(KeysOfLarge, (await KeysAsync()).Count);
        await Sweep.SweepAsync(default);
        Assert.Equal(before is null ? 0 : 1, (await KeysAsync()).Count);
        Assert.Equal(before, (await ReadAsync()).State);

        held.Released.SetResult();
        await writing.Soon();
        Assert.Equal((Large(1), state.ETag), await ReadAsync());
        Assert.Equal(KeysOfLarge, (await KeysAsync()).Count);
    }

    [Fact]
    public async Task The_activation_after_a_dead_writer_does_not_notice_the_sweep()
    {
        var (held, writing) = await BeginWriteAsync(await WriteAsync(Large(1)), Large(2));
        var next = new GrainState<object>();
        await Subject.ReadStateAsync(Name, Grain(), next);
        await Sweep.SweepAsync(default);
        await Sweep.SweepAsync(default);
        Assert.Equal((Large(1), KeysOfLarge), ((await ReadAsync()).State, (await KeysAsync()).Count));

        next.State = "next";
        await Subject.WriteStateAsync(Name, Grain(), next);
        held.Released.SetResult();
        await Assert.ThrowsAsync<InconsistentStateException>(() => writing.Soon());
        Assert.Equal(("next", next.ETag), await ReadAsync());
        Assert.Single(await KeysAsync());
    }

    [Fact]
    public async Task A_first_write_that_is_under_way_is_no_state_and_loses_against_another()
    {
        var (held, writing) = await BeginWriteAsync(new(), Large(1));
        Assert.Equal((null, null), await ReadAsync());
        Assert.Empty(await new StoredGrains(Store(), Subject, NullLogger<StoredGrains>.Instance)
            .ListAsync(Grain().Type, default).ToListAsync());
        await Subject.ClearStateAsync(Name, Grain(), new GrainState<object>());
        var other = await WriteAsync("other");
        held.Released.SetResult();
        await Assert.ThrowsAsync<InconsistentStateException>(() => writing.Soon());
        Assert.Equal(("other", other.ETag), await ReadAsync());
    }

    [Fact]
    public async Task A_write_whose_outcome_is_unknown_keeps_its_chunks()
    {
        var (state, stop) = (await WriteAsync("small"), Own(new CancellationTokenSource()));
        Cluster.Fault = async (context, next) =>
        {
            if (!Is(context, "PUT", StateKey)) await next();
            else await StoreCluster.LoseAnswerAsync(context, () => next().ContinueWith(
                _ => stop.Cancel(), TaskScheduler.Default));
        };
        state.State = Large(1);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            () => Subject.WriteStateAsync(Name, Grain(), state, stop.Token));
        await Sweep.SweepAsync(default);
        await Sweep.SweepAsync(default);
        Assert.Equal(Large(1), (await ReadAsync()).State);
    }

    [Fact]
    public async Task A_chunk_that_is_refused_leaves_the_state_and_its_etag_and_no_chunk()
    {
        var state = await WriteAsync("small");
        Cluster.Fault = (context, next) => Is(context, "PUT", "/001") ? RefuseAsFullAsync(context) : next();
        state.State = Large(1);
        await Assert.ThrowsAsync<OrleansException>(() => Subject.WriteStateAsync(Name, Grain(), state));
        Assert.Equal(("small", state.ETag), await ReadAsync());
        await Poll.UntilAsync("its chunks are removed", async () => (await KeysAsync()).Count == 1);

        static Task RefuseAsFullAsync(HttpContext context)
        {
            (context.Response.StatusCode, context.Response.ContentType) = (507, "application/problem+json");
            return context.Response.WriteAsync("""{"type":"urn:orleanskv:insufficient-storage","detail":"full"}""");
        }
    }

    [Fact]
    public async Task A_large_state_expires_whole_and_the_sweep_removes_only_its_chunks()
    {
        await Store().SetAsync("~generations/mine", Value.FromText("kept"), null, default);
        await Storage(serializer: new Verbatim(), timeToLive: TimeSpan.FromMilliseconds(50))
            .WriteStateAsync(Name, Grain(), new GrainState<object>(Large(1)));
        await Poll.UntilAsync("it expires", async () => (await ReadAsync()).ETag is null);
        await Sweep.SweepAsync(default);
        Assert.EndsWith("mine", Assert.Single(await KeysAsync()).Key);
    }

    [Fact]
    public async Task A_chunk_that_was_changed_or_deleted_is_an_error_that_names_the_state()
    {
        await WriteAsync(Large(1));
        var chunk = (await KeysAsync("_chunks/"))[0];
        var changed = chunk.Value!.Bytes.ToArray();
        changed[^1000] ^= 1;
        foreach (var value in new Value?[] { new(changed, Value.Binary), null })
        {
            await Store().TryChangeAsync(chunk.Key, value, null, default);
            Assert.Contains(StateKey, (await Assert.ThrowsAsync<OrleansException>(ReadAsync)).Message);
        }
    }

    [Fact]
    public async Task A_transactional_state_can_be_large_while_it_is_prepared_and_committed()
    {
        var states = new TransactionalStates(Storage());
        var storage = states.Create<Balance>(Name, Grain());
        var etag = (await storage.Load()).ETag;
        foreach (var number in new[] { 1, 2 })
        {
            var state = new Balance { Note = Large(number) };
            PendingTransactionState<Balance> next = new() { SequenceId = number, State = state };
            etag = await storage.Store(etag, new(), [next], commitUpTo: number - 1, abortAfter: null);
        }
        var loaded = await states.Create<Balance>(Name, Grain()).Load();
        Assert.Equal((Large(1), Large(2)), (loaded.CommittedState.Note, loaded.PendingStates.Single().State.Note));
        Assert.Single(await KeysAsync("~generations/"));
    }

    /// <summary>Older providers pass the value to the serializer as it is.</summary>
    [Fact]
    public void Providers_of_older_releases_fail_on_a_head_and_do_not_read_it_as_a_state()
    {
        IGrainStorageSerializer[] serializers =
        [
            Serializers.GetRequiredService<IGrainStorageSerializer>(),
            new OrleansGrainStorageSerializer(Serializers.GetRequiredService<Serializer>()),
        ];
        Value[] heads = [StateHead.Placeholder, StateHead.Pack(new byte[2 * Limits.ValueBytes]).Head.ToValue()];
        foreach (var serializer in serializers)
            foreach (var bytes in heads.Select(head => new BinaryData(head.Bytes)))
            {
                Assert.ThrowsAny<Exception>(() => serializer.Deserialize<Balance>(bytes));
                Assert.ThrowsAny<Exception>(() => serializer.Deserialize<List<string>>(bytes));
                Assert.ThrowsAny<Exception>(() => serializer.Deserialize<string>(bytes));
                Assert.ThrowsAny<Exception>(() => serializer.Deserialize<TransactionalStateRecord<Balance>>(bytes));
            }
    }

    [Fact]
    public void Any_state_comes_back_from_its_head_and_a_changed_head_never_gives_another()
    {
        var random = new Random(1);
        foreach (var length in Enumerable.Range(-20, 24).Select(near => Limits.ValueBytes + near))
        {
            // Random bytes do not shrink, so some of these end exactly with a chunk.
            var state = new byte[length];
            random.NextBytes(state.AsSpan(0, length % 5 == 0 ? 1000 : length));
            var (head, chunks) = StateHead.Pack(state);
            var bytes = head.ToValue().Bytes.ToArray();
            Assert.True(Unpack()!.Value.Span.SequenceEqual(state));
            bytes[random.Next(bytes.Length)] ^= 1;
            Assert.True(Unpack() is not { } other || other.Span.SequenceEqual(state));

            ReadOnlyMemory<byte>? Unpack() => StateHead.Of(new(bytes, StateHead.MediaType))?.Unpack(chunks);
        }
    }

    /// <summary>Just over the limit of a value, and three quarters of that after the compression.</summary>
    private static string Large(int seed)
    {
        var bytes = new byte[800_000];
        new Random(seed).NextBytes(bytes);
        return Convert.ToBase64String(bytes);
    }

    private static bool Is(HttpContext context, string method, string end) => context.Request.Method == method
        && Uri.UnescapeDataString(context.Request.Path.Value!).EndsWith(end, StringComparison.Ordinal);

    /// <summary>Keeps one request from reaching the store until it is released.</summary>
    private Held Hold(string method, string end, Func<bool>? isDue = null)
    {
        var held = new Held();
        Cluster.Fault = async (context, next) =>
        {
            if (Is(context, method, end) && isDue?.Invoke() != false && held.Arrived.TrySetResult())
                await held.Released.Task;
            await next();
        };
        return held;
    }

    /// <returns>When all chunks are stored, and the change of the head is held.</returns>
    private async Task<(Held, Task)> BeginWriteAsync(GrainState<object> state, string text)
    {
        Cluster.Requests.Clear();
        var held = Hold("PUT", StateKey, () => Cluster.Requests.Any(request => request.Target.Contains("_chunks")));
        state.State = text;
        var writing = Subject.WriteStateAsync(Name, Grain(), state);
        await held.Arrived.Task.Soon();
        return (held, writing);
    }

    private async Task<GrainState<object>> WriteAsync(string text)
    {
        var state = new GrainState<object>(text);
        await Subject.WriteStateAsync(Name, Grain(), state);
        return state;
    }

    private async Task<(object? State, string? ETag)> ReadAsync()
    {
        var state = new GrainState<object>();
        await Storage(serializer: new Verbatim()).ReadStateAsync(Name, Grain(), state);
        return (state.RecordExists ? state.State : null, state.ETag);
    }

    private sealed class Held
    {
        public TaskCompletionSource Arrived { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Released { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
