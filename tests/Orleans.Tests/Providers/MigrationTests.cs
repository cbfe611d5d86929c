using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Microsoft.Data.Sqlite;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Storage;
using Orleans.Transactions.Abstractions;
using OrleansKv.Providers.States;
using OrleansKv.TestKit.Processes;

namespace OrleansKv.Providers.Tests;

/// <remarks>docs/orleans-migration.md, Migrating from Redis or ADO.NET.</remarks>
[Tier(2)]
public sealed class MigrationTests(StoreCluster cluster) : ProviderTest(cluster)
{
    private const string Name = "balance";

    /// <summary>The least that the ADO.NET provider works with. As in its scripts, a clear keeps the row.</summary>
    private const string Schema = """
        CREATE TABLE state (grain text PRIMARY KEY, payload blob, version int);
        CREATE TABLE OrleansQuery (QueryKey text, QueryText text);
        INSERT INTO OrleansQuery VALUES
        ('WriteToStorageKey', 'INSERT INTO state VALUES (@GrainIdExtensionString, @PayloadBinary, 1)
            RETURNING version AS NewGrainStateVersion'),
        ('ReadFromStorageKey', 'SELECT payload AS PayloadBinary, version AS Version FROM state
            WHERE grain = @GrainIdExtensionString'),
        ('ClearStorageKey', 'UPDATE state SET payload = NULL, version = version + 1
            WHERE grain = @GrainIdExtensionString RETURNING version AS NewGrainStateVersion');
        """;

    private KeyValueGrainStorage Old => field ??= Storage(Store(service: $"{Service}-old"));

    [Theory]
    [InlineData(10)]
    [InlineData(Limits.ValueBytes - 200)]
    [InlineData(2 * Limits.ValueBytes)]
    public async Task Two_readers_get_one_copy_which_stays_cleared(int bytes)
    {
        var note = new Random(1).GetHexString(bytes);
        await Old.WriteStateAsync(Name, Grain(), new GrainState<Balance>(new() { Note = note }));
        var storage = Migrating();
        var both = await Task.WhenAll(ReadAsync(storage), ReadAsync(Migrating()));
        Assert.All(both, state => Assert.True(state.State!.Note == note && state.ETag == both[0].ETag));
        await storage.WriteStateAsync(Name, Grain(), both[0]);
        await Assert.ThrowsAsync<InconsistentStateException>(() => storage.ClearStateAsync(Name, Grain(), both[1]));
        for (var i = 0; i < 2; i++)
        {
            await storage.ClearStateAsync(Name, Grain(), both[0]);
            Assert.False((await ReadAsync(storage)).RecordExists);
            await storage.WriteStateAsync(Name, Grain(), both[0]);
        }
        Assert.Empty(await KeysAsync("_chunks/"));
        Assert.True((await ReadAsync(Old)).State!.Note == note);
    }

    [Theory]
    [InlineData("expires")]
    [InlineData("is cleared by a silo without the option")]
    [InlineData("is cleared before it is read")]
    [InlineData("was copied by other means, and is cleared")]
    public async Task A_state_does_not_come_back_if_it(string end)
    {
        await WriteAsync(Old);
        var storage = Migrating(o => o.TimeToLive = end == "expires" ? TimeSpan.FromMilliseconds(50) : null);
        await (end switch
        {
            "expires" => ReadAsync(storage),
            "is cleared before it is read" => storage.ClearStateAsync(Name, Grain(), new GrainState<Balance>()),
            "is cleared by a silo without the option" =>
                Storage().ClearStateAsync(Name, Grain(), await ReadAsync(storage)),
            _ => storage.ClearStateAsync(Name, Grain(), await WriteAsync(Storage())),
        });
        await Poll.UntilAsync("it is gone", async () => !(await ReadAsync(Storage())).RecordExists);
        Cluster.Requests.Clear();
        Assert.False((await ReadAsync(storage)).RecordExists);
        Assert.DoesNotContain(Cluster.Requests, request => request.Target.Contains("-old/"));
    }

    [Fact]
    public async Task A_slow_copy_does_not_undo_a_clear()
    {
        await WriteAsync(Old);
        var (storage, held, resume) = (Migrating(), new TaskCompletionSource(), new TaskCompletionSource());
        Cluster.Fault = async (context, next) =>
        {
            if (context.Request.Method == "POST" && held.TrySetResult()) await resume.Task;
            await next();
        };
        var slow = ReadAsync(Migrating());
        await held.Task.Soon();
        await storage.ClearStateAsync(Name, Grain(), await ReadAsync(storage));
        resume.SetResult();
        Assert.False((await slow).RecordExists);
    }

    [Fact]
    public async Task An_ETag_of_the_former_storage_changes_nothing()
    {
        var (state, storage) = (await WriteAsync(Old), Migrating());
        await Assert.ThrowsAsync<InconsistentStateException>(() => storage.ClearStateAsync(Name, Grain(), state));
        await Assert.ThrowsAsync<InconsistentStateException>(() => storage.WriteStateAsync(Name, Grain(), state));
        Assert.Equal(5, (await ReadAsync(storage)).State!.Amount);
    }

    [Fact]
    public async Task A_failing_former_storage_affects_only_what_is_not_here_and_every_read_is_counted()
    {
        await Task.WhenAll(WriteAsync(Old), WriteAsync(Old, "two"));
        var services = Services(silo => silo.AddOrleansKvGrainStorage("archive", o => o.FormerStorage = "former"));
        var (storage, outcomes) = (services.GetRequiredKeyedService<IGrainStorage>("archive"), Outcomes(services));
        await ReadAsync(storage);
        Cluster.Fault = (context, next) => context.Request.Path.Value!.Contains("-old/")
            ? Task.FromResult(context.Response.StatusCode = 403)
            : next();
        await storage.ClearStateAsync(Name, Grain(), await ReadAsync(storage));
        var failure = await Assert.ThrowsAsync<OrleansException>(() => ReadAsync(storage, "two"));
        Assert.Contains("former grain storage 'former' failed", failure.Message);
        Cluster.Fault = null;
        Assert.True((await ReadAsync(storage, "two")).RecordExists);
        Assert.False((await ReadAsync(storage, "three")).RecordExists);
        Assert.Equal("found failed found absent", string.Join(' ', outcomes));
    }

    [Fact]
    public async Task A_transactional_state_is_copied()
    {
        await new TransactionalStates(Old).Create<Balance>(Name, Grain())
            .Store(null, new(), [new() { SequenceId = 1, State = new() { Amount = 5 } }], 1, null);
        var states = (TransactionalStates)Services(silo => silo.UseTransactions()
                .AddOrleansKvTransactionalStateStorageAsDefault(o => o.FormerStorage = "former"))
            .GetRequiredService<ITransactionalStateStorageFactory>();
        Assert.Equal(5, (await states.Create<Balance>(Name, Grain()).Load()).CommittedState.Amount);
    }

    [Theory]
    [InlineData("Default", "has a FormerStorage itself")]
    [InlineData("missing", "no grain storage")]
    public async Task A_wrong_name_fails_the_start(string former, string reason)
    {
        var failure = await Assert.ThrowsAsync<OrleansConfigurationException>(() => StartAsync(builder =>
        {
            builder.Configuration["Orleans:GrainStorage:Default:ProviderType"] = "OrleansKv";
            builder.Configuration["Orleans:GrainStorage:Default:FormerStorage"] = former;
            builder.UseOrleans(silo => silo.UseOrleansKvClustering()).Services.AddOrleansKvHttp(Connect);
        }));
        Assert.Contains(reason, failure.Message);
    }

    [ProgramFact("redis-server")]
    public async Task A_silo_starts_while_Redis_is_down_and_copies_states_once_it_is_up()
    {
        var redis = StackExchange.Redis.ConfigurationOptions.Parse($"127.0.0.1:{FreePorts.Next()},connectRetry=0");
        redis.ConnectTimeout = 100;
        await Storage().WriteStateAsync(Name, GrainId.Create("savings", "here"), new GrainState<Balance>(new()));
        var silo = await StartSiloAsync(s => s.AddOrleansKvGrainStorageAsDefault(o => o.FormerStorage = "former")
            .AddRedisGrainStorage("former", o => o.ConfigurationOptions = redis));
        await UntilLoggedAsync("The former grain storage 'former' has not started");
        Assert.Equal(1, await Savings(silo, "here").AddAsync(1));
        await Assert.ThrowsAsync<OrleansException>(() => Savings(silo, "there").AddAsync(1));

        var server = Own(new RealRedis());
        using var ready = await server.ConnectAsync();
        redis.EndPoints[0] = System.Net.IPEndPoint.Parse(server.Address);
        await Poll.UntilAsync("it has started", () =>
            silo.Services.GetRequiredService<FormerStarts>().FailureOf("former") is null);
        await MigrateAsync(silo);
    }

    [ProgramFact("redis-server")]
    public async Task States_come_from_Redis()
    {
        var server = Own(new RealRedis());
        using var ready = await server.ConnectAsync();
        var redis = StackExchange.Redis.ConfigurationOptions.Parse(server.Address);
        await MigrateAsync(await StartSiloAsync(silo =>
        {
            silo.AddRedisGrainStorage("former", o => o.ConfigurationOptions = redis)
                .AddOrleansKvGrainStorageAsDefault(o => o.FormerStorage = "former");
        }));
    }

    [Fact]
    [Tier(2)]
    public async Task States_come_from_ADO_NET_into_an_embedded_store()
    {
        var folder = Own(new TempFolder());
        var source = $"Data Source={folder["former.db"]}";
        await using var database = new SqliteConnection(source);
        await database.OpenAsync();
        await using var command = new SqliteCommand(Schema, database);
        await command.ExecuteNonQueryAsync();
        await MigrateAsync(await StartAsync(builder => builder.UseOrleans(silo => silo
            .UseOrleansKv(o =>
            {
                o.Nodes.Add("localhost:0");
                o.DataFolder = folder["data"];
            })
            .AddAdoNetGrainStorage("former", o => (o.Invariant, o.ConnectionString) = ("System.Data.SQLite", source))
            .AddOrleansKvGrainStorageAsDefault(o => o.FormerStorage = "former"))));
    }

    private static ISavingsGrain Savings(IHost host, string key) =>
        host.Services.GetRequiredService<IGrainFactory>().GetGrain<ISavingsGrain>(key);

    private static async Task MigrateAsync(IHost host)
    {
        var former = host.Services.GetRequiredKeyedService<IGrainStorage>("former");
        var (storage, grain) = (host.Services.GetRequiredService<IGrainStorage>(), Savings(host, "saver"));
        await former.WriteStateAsync(Name, grain.GetGrainId(), new GrainState<Balance>(new() { Amount = 5 }));
        Assert.Equal((6, 1), (await grain.AddAsync(1), await Savings(host, "new").AddAsync(1)));
        await former.ClearStateAsync(Name, Grain("two"), await WriteAsync(former, "two"));
        Assert.False((await ReadAsync(storage, "two")).RecordExists);
        await WriteAsync(former);
        await storage.ClearStateAsync(Name, Grain(), await ReadAsync(storage));
        Assert.Equal((false, true), ((await ReadAsync(storage)).RecordExists, (await ReadAsync(former)).RecordExists));
    }

    private static async Task<GrainState<Balance>> ReadAsync(IGrainStorage storage, string key = "one")
    {
        var state = new GrainState<Balance>(new());
        await storage.ReadStateAsync(Name, Grain(key), state);
        return state;
    }

    private static async Task<GrainState<Balance>> WriteAsync(IGrainStorage storage, string key = "one")
    {
        var state = new GrainState<Balance>(new() { Amount = 5 });
        await storage.WriteStateAsync(Name, Grain(key), state);
        return state;
    }

    private IServiceProvider Services(Action<ISiloBuilder> add) => Build(builder => builder
        .UseOrleans(silo => add(silo.UseOrleansKvClustering()))
        .Services.AddOrleansKvHttp(Connect).AddKeyedSingleton<IGrainStorage>("former", Old)).Services;

    private IGrainStorage Migrating(Action<OrleansKvStorageOptions>? configure = null) =>
        Services(silo => silo.AddOrleansKvGrainStorageAsDefault(configure + (o => o.FormerStorage = "former")))
            .GetRequiredService<IGrainStorage>();

    private ConcurrentQueue<object?> Outcomes(IServiceProvider services)
    {
        var (outcomes, listener) = (new ConcurrentQueue<object?>(), Own(new MeterListener()));
        var meter = services.GetRequiredService<IMeterFactory>().Create("OrleansKv.Orleans");
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Meter == meter) listener.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<long>((_, _, tags, _) => outcomes.Enqueue(tags[1].Value));
        listener.Start();
        return outcomes;
    }
}
