using Microsoft.Extensions.DependencyInjection;
using Orleans.Storage;
using Orleans.Transactions;
using Orleans.Transactions.Abstractions;
using OrleansKv.Providers.States;

namespace OrleansKv.Providers.Tests;

/// <summary>What Orleans' test kit for transactional state storage demands.</summary>
public sealed class TransactionalStateTests(StoreCluster cluster) : ProviderTest(cluster)
{
    private static readonly DateTime Now = new DateTime(2025, 1, 2, 3, 4, 5, DateTimeKind.Utc).AddTicks(1);

    [Fact]
    public async Task The_first_load_is_empty_and_a_store_without_states_keeps_the_commit_records()
    {
        var storage = Open();
        var empty = await storage.Load();
        Assert.Equal((null, "0=0"), (empty.ETag, Show(empty)));
        var first = await storage.Store(null, empty.Metadata, null, null, null);
        Assert.Equal(first, (await Open().Load()).ETag);
        var grain = (GrainReference)Serializers.GetRequiredService<IGrainFactory>().GetGrain<ILedgerGrain>("one");
        ParticipantId[] writers = [new("a", grain, ParticipantId.Role.Manager), new("b", null!, default)];
        var record = new CommitRecord { Timestamp = Now, WriteParticipants = [.. writers] };
        var metadata = new TransactionalStateMetaData { TimeStamp = Now };
        metadata.CommitRecords[Guid.NewGuid()] = record;
        var second = await storage.Store(first, metadata, [], null, null);
        var loaded = await Open().Load();
        Assert.Equal((second, Now), (loaded.ETag, loaded.Metadata.TimeStamp));
        Assert.Equal(metadata.CommitRecords.Keys, loaded.Metadata.CommitRecords.Keys);
        Assert.Equal(writers, loaded.Metadata.CommitRecords.Values.Single().WriteParticipants);
    }

    [Fact]
    public async Task Concurrent_loads_share_one_result()
    {
        var (storage, bothStarted) = (Open(), new TaskCompletionSource());
        Cluster.Fault = async (_, next) =>
        {
            await bothStarted.Task;
            await next();
        };
        var (first, second) = (storage.Load(), storage.Load());
        bothStarted.SetResult();
        Assert.Same(await first, await second);
        Assert.NotSame(await first, await storage.Load());
    }

    [Fact]
    public async Task A_wrong_or_stale_etag_is_refused_and_changes_nothing()
    {
        var (storage, duplicate) = (Open(), Open());
        await Task.WhenAll(storage.Load(), duplicate.Load());
        await RefusedAsync(storage, "wrong");
        var etag = await storage.Store(null, new(), [Pending(1, 1)], null, null);
        await RefusedAsync(storage, null);
        await RefusedAsync(duplicate, null);
        await RefusedAsync(duplicate, etag);
        await Assert.ThrowsAsync<InvalidOperationException>(() => storage.Store(etag, new(), [], 2, null));
        var loaded = await Open().Load();
        Assert.Equal((etag, "0=0 1=1"), (loaded.ETag, Show(loaded)));

        static Task RefusedAsync(ITransactionalStateStorage<Balance> storage, string? etag) =>
            Assert.ThrowsAsync<InconsistentStateException>(() => storage.Store(etag, new(), [Pending(1, 9)], 1, null));
    }

    /// <param name="steps">
    /// Stores, separated by '|'. In each, "1=5" prepares the amount 5 as number 1, "c1" commits up to 1 and "a1" aborts
    /// after 1.
    /// </param>
    /// <param name="expected">The committed state, then the pending ones.</param>
    [Theory]
    [InlineData("1=5", "0=0 1=5")]
    [InlineData("1=5 c1", "1=5")]
    [InlineData("1=5|c1", "1=5")]
    [InlineData("1=5|a0", "0=0")]
    [InlineData("1=5|1=6", "0=0 1=6")]
    [InlineData("1=5 2=6|c1 a1", "1=5")]
    [InlineData("1=5 2=6|c1|a1", "1=5")]
    [InlineData("1=5 2=6|a1|c1", "1=5")]
    [InlineData("1=5 2=6|a0 1=7 2=8", "0=0 1=7 2=8")]
    [InlineData("1=5 2=6 c2|c1", "2=6")]
    [InlineData("1=1 2=2 3=9 4=9|3=3 4=4 5=5 6=6 7=7 8=8 c6", "6=6 7=7 8=8")]
    [InlineData("1=1 2=2 3=9 4=9 5=5 6=6|3=3 4=4 c3 a4", "3=3 4=4")]
    public async Task States_are_prepared_replaced_committed_and_aborted(string steps, string expected)
    {
        var storage = Open();
        var etag = (await storage.Load()).ETag;
        foreach (var words in steps.Split('|').Select(step => step.Split(' ')))
        {
            var states = words.Select(word => word.Split('=')).Where(pair => pair.Length == 2)
                .Select(pair => Pending(long.Parse(pair[0]), long.Parse(pair[1])));
            etag = await storage.Store(etag, new(), [.. states], Number('c'), Number('a'));

            long? Number(char kind) => words.SingleOrDefault(w => w[0] == kind) is { } w ? long.Parse(w[1..]) : null;
        }
        Assert.Equal(expected, Show(await Open().Load()));
    }

    [Theory]
    [InlineData(200, null, 200)]
    [InlineData(null, 0, 0)]
    public async Task Many_states_are_prepared_replaced_and_then_committed_or_aborted(int? commit, int? abort, int last)
    {
        var storage = Open();
        var etag = (await storage.Load()).ETag;
        foreach (var factor in new[] { 1, 2 })
        {
            var states = Enumerable.Range(1, 200).Select(i => Pending(i, factor * i)).ToList();
            etag = await storage.Store(etag, new(), states, null, null);
            Assert.Equal(states.Select(Fields), (await Open().Load()).PendingStates.Select(Fields));
        }
        await storage.Store(etag, new(), null, commit, abort);
        Assert.Equal($"{last}={2 * last}", Show(await Open().Load()));

        static object Fields(PendingTransactionState<Balance> p) =>
            (p.SequenceId, p.TransactionId, p.TimeStamp, p.TransactionManager, p.State);
    }

    private static PendingTransactionState<Balance> Pending(long number, long amount) => new()
    {
        SequenceId = number,
        TransactionId = $"{Guid.NewGuid()}",
        TimeStamp = Now,
        TransactionManager = new("manager", null!, ParticipantId.Role.Manager),
        State = new() { Amount = amount },
    };

    private static string Show(TransactionalStorageLoadResponse<Balance> loaded) => string.Join(
        ' ',
        loaded.PendingStates.Select(state => $"{state.SequenceId}={state.State.Amount}")
            .Prepend($"{loaded.CommittedSequenceId}={loaded.CommittedState.Amount}"));

    private ITransactionalStateStorage<Balance> Open() =>
        new TransactionalStates(Storage()).Create<Balance>("balance", Grain());
}
