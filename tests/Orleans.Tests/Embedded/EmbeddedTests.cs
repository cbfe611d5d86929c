using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Storage;
using OrleansKv.Client;
using OrleansKv.Embedded;
using OrleansKv.Providers.Membership;

namespace OrleansKv.Providers.Tests.Embedded;

/// <summary>UseOrleansKv, with all silos in this process.</summary>
[Tier(2)]
public sealed class EmbeddedTests : IAsyncLifetime, ILoggerProvider
{
    private readonly TempFolder _folder = new();
    private readonly int _ports = FreePorts.NextRange(6);
    private readonly List<IHost> _hosts = [];
    private readonly NotedLog _log = new();

    public static TheoryData<string, Action<OrleansKvEmbeddedOptions>> Mistakes => new()
    {
        { "name 1 to 7 silos", o => o.Nodes.Clear() },
        { "write each as host:port", o => o.Nodes.Add("app-3") },
        { "name each once", o => o.Nodes.Add(o.Nodes[0]) },
        { "Self is 'app-9:1'", o => o.Self = "app-9:1" },
        { "set Self", o => o.Self = null },
        { "DataFolder is missing", o => o.DataFolder = null },
        { "use ports from 1 to 65535", o => o.HttpPort = 65_535 },
        { "set CertificateFolder as well", o => o.Token = "secret" },
        { "TokenFile and CertificateCluster are for TLS", o => o.TokenFile = "web.token" },
        { "'./kv certs create'", o => (o.CertificateFolder, o.CertificateCluster) = (o.DataFolder, "prod") },
        { "set CertificateFolder, or Insecure", Expose },
    };

    [Theory]
    [MemberData(nameof(Mistakes), DisableDiscoveryEnumeration = true)]
    public async Task A_mistake_in_the_options_fails_the_start_and_says_what_to_do(
        string advice, Action<OrleansKvEmbeddedOptions> mistake)
    {
        var error = await Assert.ThrowsAsync<OrleansConfigurationException>(
            () => Build(0, 3, mistake).StartAsync().Soon());
        Assert.Contains(advice, error.Message);
        Assert.False(Directory.Exists(_folder["0"]));
    }

    [Fact]
    public async Task A_silo_says_whom_it_waits_for_and_can_be_stopped_meanwhile()
    {
        using var stop = new CancellationTokenSource();
        var starting = Build(0, 3).StartAsync(stop.Token);
        await LoggedAsync($"no answer from B (127.0.0.1:{_ports + 1}), C (127.0.0.1:{_ports + 2})");
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => starting.Soon());
    }

    [Fact]
    public async Task Errors_do_not_speak_of_a_cluster_file()
    {
        var silo = Build(0, 1, o => o.HttpPort = _ports + 3);
        await silo.StartAsync().Soon();
        using var http = new HttpClient { BaseAddress = new($"http://127.0.0.1:{_ports + 3}") };
        Assert.DoesNotContain("cluster file", await (await http.GetAsync("/_/tokens")).Content.ReadAsStringAsync());
        Assert.Matches("cannot listen.*another address", await FailureAsync(Build(0, 1)));
        await silo.StopAsync().Soon();

        static async Task<string> FailureAsync(IHost host) =>
            (await Assert.ThrowsAsync<OrleansConfigurationException>(() => host.StartAsync().Soon())).Message;
    }

    [Fact]
    public async Task A_silo_warns_of_default_ids_and_can_keep_the_directory_of_Orleans()
    {
        var silo = Build(0, 1, serviceId: "default", useGrainDirectory: false);
        await silo.StartAsync().Soon();
        await LoggedAsync("'kv restore FILE --application default --as NAME'");
        await Savings(silo, "ada").AddAsync(1);
        var keys = await NodeOf(silo).ClientOf("default").ListAsync().Select(entry => entry.Key).ToListAsync();
        Assert.Contains("state/savings/ada/balance", keys);
        Assert.DoesNotContain(keys, key => key.Contains("/directory/"));
    }

    [Fact]
    public async Task A_silo_without_a_replica_waits_until_a_new_cluster_has_stored_its_token()
    {
        TestCertificates.Create(_folder.Path, "shop");
        var (token, early) = (new string('t', 32), Build(0, 1, o => Secured(o)));
        await early.StartAsync().Soon(); // it has no token, as in the first moments of a cluster
        var file = _folder["token"];
        await File.WriteAllTextAsync(file, token + "\n");
        var further = Build(0, 1, o => (Secured(o).Self, o.DataFolder, o.TokenFile) = (null, null, file)).StartAsync();
        await LoggedAsync("the nodes do not know its Token");
        await early.StopAsync().Soon();
        await Task.WhenAll(Build(0, 1, o => Secured(o).Token = token).StartAsync(), further).Soon();

        OrleansKvEmbeddedOptions Secured(OrleansKvEmbeddedOptions o)
        {
            (o.CertificateFolder, o.CertificateCluster, o.HttpPort) = (_folder.Path, "shop", _ports + 3);
            return o;
        }
    }

    /// <summary>docs/embedded.md, Restoring.</summary>
    [Fact]
    public async Task A_backup_by_a_call_is_restored_before_a_startup_task_runs_and_only_once()
    {
        var (key, file) = ($"{Guid.NewGuid()}", _folder["shop.backup"]);
        var first = Build(0, 1, more: builder =>
            builder.Configure<ReminderOptions>(o => o.MinimumReminderPeriod = TimeSpan.FromSeconds(0.1)));
        var backups = first.Services.GetRequiredService<IOrleansKvBackups>();
        await Assert.ThrowsAsync<InvalidOperationException>(() => backups.WriteFileAsync(file));
        await first.StartAsync().Soon();
        await backups.WriteFileAsync(file);
        var large = new byte[1_000_000];
        new Random(1).NextBytes(large);
        await Savings(first, key).AddAsync(7, Convert.ToBase64String(large));
        await Savings(first, key).RemindAsync();
        await using (var stream = File.Create(file)) await backups.WriteAsync(stream);
        await first.StopAsync().Soon();

        var other = Build(0, 1, Restoring, serviceId: "other");
        var error = await Assert.ThrowsAsync<OrleansConfigurationException>(() => other.StartAsync().Soon());
        Assert.Contains("no keys of the application other, which would start empty. It has: shop.", error.Message);
        foreach (var expected in new[] { 8, 9 })
        {
            var (seen, fired) = (0L, SavingsGrain.Reminded.Count(key.Equals));
            var silo = Build(0, 1, Restoring, more: builder => builder.AddStartupTask(async (services, _) =>
                seen = await services.GetRequiredService<IGrainFactory>().GetGrain<ISavingsGrain>(key).AddAsync(1)));
            await silo.StartAsync().Soon();
            Assert.Equal(expected, seen);
            await Poll.UntilAsync("the reminder fires", () => SavingsGrain.Reminded.Count(key.Equals) > fired);
            await silo.StopAsync().Soon();
        }

        void Restoring(OrleansKvEmbeddedOptions o) => (o.DataFolder, o.RestoreFrom) = (_folder["new"], file);
    }

    [Fact]
    public async Task A_silo_makes_backups_by_itself_and_its_client_has_folders()
    {
        var silo = Build(0, 1, o => o.BackupFolder = _folder["backups"]);
        await silo.StartAsync().Soon();
        var store = silo.Services.GetRequiredService<EmbeddedNode>().ClientOf("shop");
        await Poll.UntilAsync("it has a backup", async () => (await store.GetStatusAsync()).Backup!.Last is not null);
        Assert.NotEmpty(Directory.GetFiles(_folder["backups"], "*.backup"));
        foreach (var key in new[] { "d/1", "d/2" }) await store.SetStringAsync(key, "x");
        Assert.Contains(new("d/", true, 2, 8), await store.ListFolderAsync(new() { Sizes = true }).ToListAsync());
        Assert.Equal(2, await store.DeleteRangeAsync(new() { Prefix = "d/" }));
        await silo.StopAsync().Soon();
    }

    /// <summary>docs/orleans-migration.md, Migrating from Redis or ADO.NET.</summary>
    [Fact]
    public async Task Reminders_that_are_copied_into_a_running_silo_fire_after_its_restart()
    {
        var (silo, key) = (Build(0, 1), $"{Guid.NewGuid()}");
        var reminder = new ReminderEntry
        {
            GrainId = GrainId.Create("savings", key),
            ReminderName = "interest",
            StartAt = DateTime.UtcNow,
            Period = TimeSpan.FromSeconds(0.2),
        };
        var kv = silo.Services.GetRequiredService<IReminderTable>();
        var early = await Assert.ThrowsAsync<InvalidOperationException>(() => kv.UpsertRow(reminder));
        Assert.Contains("start the host before", early.Message);
        await silo.StartAsync().Soon();
        await kv.UpsertRow(reminder);
        await silo.StopAsync().Soon();
        await Build(0, 1).StartAsync().Soon();
        await Poll.UntilAsync("it fires", () => SavingsGrain.Reminded.Contains(key));
    }

    [Fact]
    public async Task State_is_readable_over_http_survives_a_clear_and_is_shared_with_a_silo_without_a_replica()
    {
        var further = Build(0, 1, o => (o.Self, o.DataFolder, o.HttpPort) = (null, null, _ports + 3));
        var voter = Build(0, 1, o => o.HttpPort = _ports + 3);
        await Task.WhenAll(further.StartAsync(), voter.StartAsync()).Soon();
        for (var i = 0; i < 10; i++) Assert.Equal(5, await Savings(further, $"{i}").AddAsync(5));

        using var plain = new HttpKeyValueClient(new() { Nodes = { $"127.0.0.1:{_ports + 3}" } });
        using var own = new HttpKeyValueClient(new() { Nodes = { $"127.0.0.1:{_ports + 3}" }, Application = "shop" });
        Assert.IsType<WriteResult.Committed>(await plain.TryClearAsync());
        Assert.Equal(10, await own.ListAsync("state/").CountAsync());
        var status = await plain.GetStatusAsync();
        Assert.Equal(0, Assert.Single(status.Nodes).Keys);
        Assert.True(status.ApplicationKeys >= 20); // the states and their directory entries
        await further.StopAsync().Soon();
        for (var i = 0; i < 10; i++) Assert.Equal(6, await Savings(voter, $"{i}").AddAsync(1));

        // A further provider without options uses the same store.
        var state = new GrainState<Balance>(new());
        await voter.Services.GetRequiredKeyedService<IGrainStorage>("archive")
            .ReadStateAsync("balance", Savings(voter, "0").GetGrainId(), state, CancellationToken.None);
        Assert.Equal(6, state.State!.Amount);
    }

    [LongFact]
    public async Task A_silo_without_a_replica_stops_although_the_store_has_ended()
    {
        var further = Build(0, 1, o => (o.Self, o.DataFolder, o.HttpPort) = (null, null, _ports + 3));
        var voter = Build(0, 1, o => o.HttpPort = _ports + 3);
        await Task.WhenAll(further.StartAsync(), voter.StartAsync()).Soon();
        await voter.StopAsync().Soon();
        await LoggedAsync("1 other silos have not stopped");
        await further.StopAsync().Soon(); // before the host's timeout
    }

    /// <summary>The grain writes only when its silo has renewed its lease more often than an idle one may.</summary>
    [LongFact]
    public async Task The_last_replica_stays_until_a_silo_that_keeps_running_has_written_its_last_states()
    {
        var further = Build(0, 1, o => (o.Self, o.DataFolder, o.HttpPort) = (null, null, _ports + 3));
        var (voter, key) = (Build(0, 1, o => o.HttpPort = _ports + 3), $"{Guid.NewGuid()}");
        await Task.WhenAll(further.StartAsync(), voter.StartAsync()).Soon();
        await Poll.UntilAsync("they have met", () => voter.Services.GetRequiredService<IClusterMembershipService>()
            .CurrentSnapshot.Members.Values.Count(silo => silo.Status == SiloStatus.Active) == 2);
        var gate = LastGrain.Gates[key] = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await further.Services.GetRequiredService<IGrainFactory>().GetGrain<ILastGrain>(key).AddAsync();
        var client = NodeOf(voter).ClientOf("shop");
        var lease = ProviderKeys.Lease(
            ProviderKeys.Cluster("default"), further.Services.GetRequiredService<ILocalSiloDetails>().SiloAddress);

        var stopping = voter.StopAsync();
        await client.WatchAsync(lease, new() { Values = true })
            .Where(e => e is StoreEvent.Put put && SiloLeases.Stopping.Equals(put.Value)).Skip(4).FirstAsync().AsTask()
            .Soon();
        gate.SetResult();
        await stopping.Soon();
        var next = Build(0, 1, o => o.HttpPort = _ports + 3);
        await next.StartAsync().Soon();
        Assert.Single(await NodeOf(next).ClientOf("shop").ListAsync("state/last/").ToListAsync());
    }

    [LongFact]
    public async Task A_lost_disk_is_filled_only_on_request_and_then_holds_the_state()
    {
        IHost[] silos = [Build(0, 3), Build(1, 3), Build(2, 3)];
        await Task.WhenAll(silos.Select(silo => silo.StartAsync())).Soon();
        await Savings(silos[0], "ada").AddAsync(7);
        await silos[1].StopAsync().Soon();
        Directory.Delete(_folder["1"], recursive: true);

        using var stop = new CancellationTokenSource();
        var waiting = Build(1, 3).StartAsync(stop.Token);
        await LoggedAsync("start this silo once with the option ReplaceLostDisk");
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting.Soon());

        var filled = Build(1, 3, o => o.ReplaceLostDisk = true);
        await filled.StartAsync().Soon();
        await silos[0].StopAsync().Soon();
        Assert.Equal(8, await Savings(filled, "ada").AddAsync(1).Soon());
    }

    [Fact]
    public async Task The_client_in_the_process_does_what_the_other_clients_do()
    {
        var silo = Build(0, 1);
        await silo.StartAsync().Soon();
        var client = silo.Services.GetRequiredService<EmbeddedNode>().ClientOf("shop");
        await using var events = client.WatchAsync("t/").GetAsyncEnumerator();
        Assert.True(await events.MoveNextAsync().AsTask().Soon());
        var once = new WriteOptions { IdempotencyKey = "once" };
        Assert.Equal(await client.TryIncrementAsync("t/n", 2, once), await client.TryIncrementAsync("t/n", 2, once));
        Assert.True(await events.MoveNextAsync().AsTask().Soon());
        Assert.Equal("t/n", Assert.IsType<StoreEvent.Put>(events.Current).Key);
        var results = await client.BatchAsync(
        [
            new BatchOperation.Set("t/a", Value.FromText("v")), new BatchOperation.Touch("t/a", TimeSpan.FromHours(1)),
            new BatchOperation.Get("t/a"), new BatchOperation.Delete("t/n"), new BatchOperation.Delete("t/n"),
        ]);
        Assert.True(results[2] is BatchResult.Read(ReadResult.Found { ExpiresAt: not null }));
        Assert.True(results[4] is BatchResult.Written(WriteResult.ConditionFailed { Revision: null }));
        Assert.Equal("t/a", Assert.Single(await client.ListAsync("t/").ToListAsync()).Key);
        Assert.Equal(1, await client.CountAsync(new KeyRange { From = "t/", To = "t/b" }));
        await Assert.ThrowsAsync<ArgumentException>(() => client.TryGetAsync(new('k', 901)));
    }

    [Fact]
    public async Task A_lock_in_the_process_is_handed_over_and_lost_with_its_key()
    {
        var silo = Build(0, 1);
        await silo.StartAsync().Soon();
        var client = silo.Services.GetRequiredKeyedService<IKeyValueClient>(OrleansKvEmbedding.ClientName);
        var name = new string('n', 512);
        var first = await client.AcquireLockAsync(name);
        var waiting = client.AcquireLockAsync(name);
        await Poll.UntilAsync("it waits", async () => await client.ListAsync($"locks/{name}/waiter-").AnyAsync());
        await first.DisposeAsync();
        await using var second = await waiting.Soon();
        Assert.True(second.Token > first.Token);
        Assert.Equal(second.Token, (await client.WatchLeaderAsync(name).FirstAsync())!.Token);
        await client.DeleteAsync($"locks/{name}/holder");
        await Poll.UntilAsync("it is lost", () => second.Lost.IsCancellationRequested);
    }

    [Fact]
    public async Task A_revision_floor_applies_to_new_keys_of_an_application()
    {
        var silo = Build(0, 1, o => o.HttpPort = _ports + 3);
        await silo.StartAsync().Soon();
        var client = silo.Services.GetRequiredService<EmbeddedNode>().ClientOf("shop");
        Assert.IsNotType<ReadResult.Found>(await client.TryGetAsync("read"));
        using var http = new HttpClient();
        (await http.PostAsync(new Uri($"http://127.0.0.1:{_ports + 3}/clear?floor=5000"), null))
            .EnsureSuccessStatusCode();
        foreach (var key in new[] { "read", "new" })
            Assert.True(await client.TryIncrementAsync(key) is WriteResult.Committed { Revision: > 5000 });
    }

    [Fact]
    public async Task The_folder_of_another_node_fails_the_start_even_if_a_disk_is_to_be_replaced()
    {
        using var stop = new CancellationTokenSource();
        var starting = Build(0, 3).StartAsync(stop.Token);
        await LoggedAsync("The replica of this silo is node A");
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => starting.Soon());
        var error = await Assert.ThrowsAsync<OrleansConfigurationException>(
            () => Build(1, 3, o => (o.DataFolder, o.ReplaceLostDisk) = (_folder["0"], true)).StartAsync().Soon());
        Assert.Contains("the data folder is node A's: give B its own", error.Message);
    }

    [LongFact]
    public async Task A_node_without_a_vote_does_not_count_when_silos_stop()
    {
        IHost[] silos = [Build(0, 3), Build(1, 3), Build(2, 3)];
        await Task.WhenAll(silos.Select(silo => silo.StartAsync())).Soon();
        await silos[2].StopAsync().Soon();
        using var stop = new CancellationTokenSource();
        // The others reach it, but it has wrong addresses for them, and no vote before they have answered it.
        var unused = ($"127.0.0.1:{_ports + 3}", $"127.0.0.1:{_ports + 4}");
        var waiting = Build(2, 3, o => (o.Nodes[0], o.Nodes[1]) = unused).StartAsync(stop.Token);
        foreach (var link in silos[..2].Select(silo => NodeOf(silo).Host.Replicas.Links[2]))
            await Poll.UntilAsync("C is up", () => link is { IsReachable: true, IsVoting: false });

        await silos[0].StopAsync().Soon();
        Assert.Contains(_log.Lines, line => line.Contains("1 other silos have not stopped"));
        await silos[1].StopAsync().Soon(); // before the host's timeout
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting.Soon());
    }

    [LongFact]
    public async Task A_disk_that_hangs_does_not_keep_the_host_from_stopping()
    {
        var silo = Build(0, 1);
        await silo.StartAsync().Soon();
        var disk = new TaskCompletionSource();
        _ = NodeOf(silo).Host.Replica.AmendAsync(_ => disk.Task.Wait());
        try
        {
            using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(1));
            await silo.StopAsync(timeout.Token).Soon();
            Assert.Contains(_log.Lines, line => line.Contains("has not closed within"));
        }
        finally
        {
            disk.SetResult();
        }
    }

    [Fact]
    public async Task A_replica_that_fails_stops_the_host_with_the_reason()
    {
        var silo = Build(0, 1);
        var running = silo.RunAsync();
        await Poll.UntilAsync("it runs", () => IsRunning(silo));
        _hosts.Remove(silo);
        NodeOf(silo).Host.Replica
            .TryRead<object>(_ => throw new IOException("The read failed.")); // it stores nothing from now on
        var stopped = running.Soon(); // before the host's timeout
        Assert.Contains("The read failed.", (await Assert.ThrowsAsync<IOException>(() => stopped)).Message);
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await Task.WhenAll(_hosts.Where(IsRunning).Select(host => host.StopAsync())).Soon();
        foreach (var host in _hosts) await ((IAsyncDisposable)host).DisposeAsync().AsTask().Soon();
        _folder.Dispose();
    }

    void IDisposable.Dispose() => GC.SuppressFinalize(this);

    ILogger ILoggerProvider.CreateLogger(string categoryName) => _log;

    private static void Expose(OrleansKvEmbeddedOptions options) =>
        options.Self = options.Nodes[0] = options.Nodes[0].Replace("127.0.0.1", "0.0.0.0");

    private static bool IsRunning(IHost host) => host.Services.GetRequiredService<IHostApplicationLifetime>() is
    { ApplicationStarted.IsCancellationRequested: true, ApplicationStopping.IsCancellationRequested: false };

    private static EmbeddedNode NodeOf(IHost silo) => silo.Services.GetRequiredService<EmbeddedNode>();

    private static ISavingsGrain Savings(IHost silo, string key) =>
        silo.Services.GetRequiredService<IGrainFactory>().GetGrain<ISavingsGrain>(key);

    private Task<TimeSpan> LoggedAsync(string text) => Poll.UntilAsync(
        $"'{text}' is logged", () => _log.Lines.Any(line => line.Contains(text)),
        state: () => string.Join('\n', _log.Lines));

    private IHost Build(
        int number, int nodes, Action<OrleansKvEmbeddedOptions>? configure = null, string serviceId = "shop",
        bool useGrainDirectory = true, Action<ISiloBuilder>? more = null)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        // A stop that waits for this timeout fails the test.
        builder.Services.Configure<HostOptions>(o => o.ShutdownTimeout = 2 * Poll.Patience);
        builder.Logging.AddProvider(this).SetMinimumLevel(LogLevel.Warning)
            .AddFilter("OrleansKv", LogLevel.Information);
        builder.UseOrleans(silo => silo
            .Configure<ClusterOptions>(o => o.ServiceId = serviceId)
            .ConfigureEndpoints(IPAddress.Loopback, FreePorts.Next(), gatewayPort: 0)
            .AddOrleansKvGrainStorage("archive")
            .UseOrleansKv(o =>
            {
                for (var i = 0; i < nodes; i++) o.Nodes.Add($"127.0.0.1:{_ports + i}");
                (o.Self, o.DataFolder) = (o.Nodes[number], _folder[$"{number}"]);
                configure?.Invoke(o);
            }, useGrainDirectory));
        if (more is not null) builder.UseOrleans(more);
        _hosts.Add(builder.Build());
        return _hosts[^1];
    }
}
