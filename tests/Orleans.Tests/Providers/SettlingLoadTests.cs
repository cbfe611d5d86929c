using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.EventSourcing;
using Orleans.EventSourcing.LogStorage;
using Orleans.EventSourcing.StateStorage;
using Orleans.Providers;
using Orleans.Storage;
using OrleansKv.Client;
using OrleansKv.Providers.States;

namespace OrleansKv.Providers.Tests;

/// <summary>
/// A write that a grain's load of its journal or transactional state did not show must never take effect. The tests
/// use real grains, so they also pin the types in which Orleans stores those.
/// </summary>
/// <remarks>docs/grain-state.md, Transactions and journals.</remarks>
public sealed class SettlingLoadTests(StoreCluster cluster) : ProviderTest(cluster)
{
    private static readonly string LogName = typeof(LogDiary).FullName!;

    private IServiceProvider _silo = null!;

    private IGrainFactory Grains => _silo.GetRequiredService<IGrainFactory>();

    private IDiary Diary => Grains.GetGrain<IDiary>("one", LogName);

    [Fact]
    public async Task A_write_that_a_journal_has_not_loaded_cannot_land_later()
    {
        await StartAsync();
        foreach (var name in new[] { LogName, typeof(StateDiary).FullName! })
        {
            var diary = Grains.GetGrain<IDiary>("one", name);
            var key = ProviderKeys.State(diary.GetGrainId(), name, null);
            await AssertSettlesAsync(key, async () => Assert.Empty(await diary.LoadAsync()));
            await diary.AddAsync("1");
            await AssertSettlesAsync(key, async () => Assert.Equal(["1"], await diary.LoadAsync()));
            await diary.AddAsync("2");
            Assert.Equal(["1", "2"], await diary.LoadAsync());
        }
    }

    [Fact]
    public async Task A_journal_does_not_take_the_write_of_another_activation_for_its_own()
    {
        await StartAsync();
        await RunAsync<LogStateWithMetaData<string>>(LogName, other =>
        {
            other.FlipBit("blue");
            other.Log.Add("other");
        });
        await RunAsync<GrainStateWithMetaData<List<string>>>(typeof(StateDiary).FullName!, other =>
        {
            other.FlipBit("blue");
            other.State.Add("other");
            other.GlobalVersion++;
        });

        async Task RunAsync<T>(string name, Action<T> append)
        {
            var (diary, storage, state) = (Grains.GetGrain<IDiary>("one", name), Storage(), new GrainState<T>());
            await diary.LoadAsync();
            foreach (var entry in new[] { "1", "2" })
            {
                await storage.ReadStateAsync(name, diary.GetGrainId(), state);
                append(state.State!);
                await storage.WriteStateAsync(name, diary.GetGrainId(), state);
                await diary.AddAsync(entry);
            }
            Assert.Equal(["other", "1", "other", "2"], await diary.LoadAsync());
        }
    }

    [Theory, InlineData(0), InlineData(1), InlineData(4)]
    public void A_journal_recognizes_its_write_after_those_of_other_activations(int others)
    {
        var (journal, own) = (new LogStateWithMetaData<string>(), new JournalWrites("blue"));
        for (var i = 0; i < 10; i++) Write(new("blue"));
        var bit = Write(own);
        for (var i = 0; i < others; i++) Write(new("blue"));
        own.CorrectBit(journal);
        Assert.Equal(bit, journal.GetBit("blue"));
        Assert.Equal(5, journal.WriteVector.Count(c => c == '~'));

        bool Write(JournalWrites activation)
        {
            var flipped = journal.FlipBit("blue");
            activation.Mark(journal);
            return flipped;
        }
    }

    [Fact, Tier(2)]
    public async Task The_subscriptions_of_a_stream_and_the_reminders_of_a_grain_are_settled_when_read()
    {
        await StartAsync(silo: silo => silo.AddOrleansKvStreams("events"));
        var reminders = new KeyValueReminderTable(Store());
        await reminders.UpsertRow(new() { GrainId = Grain(), ReminderName = "interest" });
        var settled = new ConcurrentBag<string>();
        Cluster.Fault = async (context, next) =>
        {
            if (context.Request.Method == "DELETE") settled.Add(context.Request.Path + context.Request.QueryString);
            await next();
        };
        Assert.Single((await reminders.ReadRows(Grain())).Reminders);
        Assert.Contains(settled, path => path.Contains("interest"));

        await _silo.GetRequiredService<IClusterClient>().GetStreamProvider("events")
            .GetStream<string>(StreamId.Create("any", 1)).GetAllSubscriptionHandles();
        Assert.Contains(settled, path => path.Contains("PubSubRendezvousGrain"));
    }

    [Theory, Tier(2)]
    [InlineData(false), InlineData(true)]
    public async Task A_transactional_state_is_settled_at_activation_and_after_a_failed_write(bool hasOwnStorage)
    {
        await StartAsync(silo: silo =>
        {
            if (hasOwnStorage) silo.AddOrleansKvTransactionalStateStorageAsDefault();
        });
        var ledger = Grains.GetGrain<ILedgerGrain>("one");
        var key = ProviderKeys.State(ledger.GetGrainId(), "balance", null);
        await AssertSettlesAsync(key, ledger.ActivateAsync);
        Assert.Equal(5, await ledger.AddAsync(5));

        var conflicting = (await Store().TouchAsync(key, null, default)).OrThrow(key).Revision;
        await Assert.ThrowsAnyAsync<OrleansException>(() => ledger.AddAsync(1));
        await Poll.UntilAsync("it is loaded again", async () =>
        {
            await ledger.ActivateAsync();
            return (await Store().GetAsync(key, default))!.Revision > conflicting;
        });
    }

    [Fact, Tier(2)]
    public async Task A_load_keeps_the_expiry_and_the_chunks_and_a_read_from_outside_changes_nothing()
    {
        await StartAsync(o => o.TimeToLive = TimeSpan.FromHours(1));
        await Diary.AddAsync(new Random(1).GetHexString(2 * Limits.ValueBytes));
        var (before, chunks) = (await StoredAsync(), await KeysAsync("_chunks/"));
        var outside = await ReadAsync(_silo.GetRequiredService<IGrainStorage>());
        Assert.Equal(before, await StoredAsync());

        await Diary.LoadAsync();
        Assert.Equal(before with { Revision = before.Revision + 1 }, await StoredAsync());
        Assert.Equal(chunks, await KeysAsync("_chunks/"));
        await Assert.ThrowsAsync<InconsistentStateException>(() => WriteAsync(Storage(), outside));
        await Diary.AddAsync("2");
        Assert.Empty(chunks.Intersect(await KeysAsync("_chunks/")));
    }

    [Fact, Tier(2)]
    public async Task A_write_that_lands_during_a_load_is_loaded()
    {
        await StartAsync();
        await Diary.AddAsync("1");
        var late = await ReadAsync(Storage());
        late.State!.Log.Add("late");
        Cluster.Fault = async (context, next) =>
        {
            if (context.Request.Method == "PUT" && context.Request.Path.Value!.Contains(LogName))
            {
                Cluster.Fault = null;
                await WriteAsync(Storage(), late);
            }
            await next();
        };
        Assert.Equal(["1", "late"], await Diary.LoadAsync());
    }

    [Fact, Tier(2)]
    public async Task An_empty_record_is_not_listed_and_does_not_hide_a_former_state()
    {
        await StartAsync(
            o => o.FormerStorage = "former", silo => silo.AddOrleansKvGrainStorage("former", o => o.KeySpace = "old"));
        await Diary.LoadAsync();
        Assert.Empty(await KeysAsync("state.old/"));
        Assert.Empty(await _silo.GetRequiredService<IStoredGrains>().ListAsync(Diary.GetGrainId().Type).ToListAsync());
        Assert.False((await ReadAsync(Storage())).RecordExists);

        // Release 0.8 passes the bytes to the serializer, as for any state.
        var bytes = new BinaryData((await StoredAsync()).Value!.Bytes);
        var serializer = _silo.GetRequiredService<IGrainStorageSerializer>();
        Assert.Empty(serializer.Deserialize<LogStateWithMetaData<string>>(bytes)!.Log);

        await WriteAsync(_silo.GetRequiredKeyedService<IGrainStorage>("former"), new(new() { Log = ["old"] }));
        var former = await KeysAsync("state.old/");
        Assert.Equal(["old"], await Diary.LoadAsync());
        Assert.Equal(former, await KeysAsync("state.old/"));
    }

    private async Task StartAsync(Action<OrleansKvStorageOptions>? storage = null, Action<ISiloBuilder>? silo = null)
    {
        var host = await StartSiloAsync(silo + (builder => builder.AddOrleansKvGrainStorageAsDefault(storage)
            .UseTransactions().AddLogStorageBasedLogConsistencyProvider()
            .AddStateStorageBasedLogConsistencyProvider()));
        _silo = host.Services;
    }

    /// <summary>Checks that a compare-and-set that was sent before the load fails if it arrives after it.</summary>
    private async Task AssertSettlesAsync(string key, Func<Task> load)
    {
        var before = await Store().GetAsync(key, default);
        await load().Soon();
        var condition = before is null ? WriteOptions.IfAbsent : WriteOptions.IfRevision(before.Revision);
        Assert.Null(await Store().SetAsync(key, Value.FromText("late"), condition, default));
    }

    private async Task<KeyEntry> StoredAsync() => Assert.Single(await KeysAsync("state/"));

    private async Task<GrainState<LogStateWithMetaData<string>>> ReadAsync(IGrainStorage storage)
    {
        var state = new GrainState<LogStateWithMetaData<string>>();
        await storage.ReadStateAsync(LogName, Diary.GetGrainId(), state);
        return state;
    }

    private Task WriteAsync(IGrainStorage storage, GrainState<LogStateWithMetaData<string>> state) =>
        storage.WriteStateAsync(LogName, Diary.GetGrainId(), state);
}

public interface IDiary : IGrainWithStringKey
{
    Task AddAsync(string entry);

    Task<List<string>> LoadAsync();
}

public abstract class Diary : JournaledGrain<List<string>, string>, IDiary
{
    public Task AddAsync(string entry)
    {
        RaiseEvent(entry);
        return ConfirmEvents();
    }

    public async Task<List<string>> LoadAsync()
    {
        await RefreshNow();
        return State;
    }

    protected override void TransitionState(List<string> state, string @event) => state.Add(@event);
}

[LogConsistencyProvider(ProviderName = "LogStorage")]
public sealed class LogDiary : Diary;

[LogConsistencyProvider(ProviderName = "StateStorage")]
public sealed class StateDiary : Diary;
