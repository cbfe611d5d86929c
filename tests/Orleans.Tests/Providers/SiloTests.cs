using System.Net;
using System.Net.Sockets;
using System.Reflection;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Storage;
using Orleans.Transactions;
using OrleansKv.Client;
using OrleansKv.Providers.Membership;
using OrleansKv.Providers.States;

namespace OrleansKv.Providers.Tests;

/// <summary>The providers in running silos.</summary>
public sealed class SiloTests(StoreCluster cluster) : ProviderTest(cluster)
{
    [Fact]
    public async Task Two_silos_and_a_client_run_on_configuration_alone_and_one_takes_over_from_the_other()
    {
        var first = await StartAsync(builder => Configured(builder).UseOrleans());
        var account = Grains(first).GetGrain<ISavingsGrain>(Service);
        await account.AddAsync(5);
        await account.RemindAsync();
        await Poll.UntilAsync("the reminder fires", () => SavingsGrain.Reminded.Contains(Service));
        Assert.NotEmpty(await KeysAsync($"cluster/blue/directory/savings/{Service}"));
        Assert.Single(await KeysAsync("reminders/"));
        Assert.NotNull(Assert.Single(await KeysAsync("state/")).ExpiresAt);

        await StartAsync(builder => Configured(builder).UseOrleans());
        await first.StopAsync().Soon();
        var client = await StartAsync(builder => Configured(builder, isSilo: false).UseOrleansClient());
        Assert.Equal(6, await Grains(client).GetGrain<ISavingsGrain>(Service).AddAsync(1));
    }

    [Fact, Tier(2)]
    public async Task Errors_reach_a_client_and_a_grain_with_a_stale_state_reads_it_again()
    {
        await StartSiloAsync(silo => silo.AddOrleansKvGrainStorageAsDefault());
        var client = await StartAsync(builder =>
            builder.UseOrleansClient(orleans => orleans.UseOrleansKvClustering(o => Connect(o.Http))));
        var account = Grains(client).GetGrain<ISavingsGrain>("one");
        await account.AddAsync(5);
        var huge = new string('\u0001', KeyValueGrainStorage.StateBytes / 6); // each takes six bytes in JSON
        var error = await Assert.ThrowsAsync<OrleansException>(() => account.AddAsync(0, huge));
        Assert.Contains("savings/one has 67108", error.Message);

        var (storage, state) = (Storage(), new GrainState<Balance>());
        await storage.ReadStateAsync("balance", account.GetGrainId(), state);
        state.State!.Amount = 100;
        await storage.WriteStateAsync("balance", account.GetGrainId(), state);
        await Assert.ThrowsAsync<InconsistentStateException>(() => account.AddAsync(1));
        Assert.Equal(101, await account.AddAsync(1));
    }

    [Fact, Tier(2)]
    public async Task Transactions_commit_and_roll_back_and_their_state_is_read_through_grain_storage_too()
    {
        var silo = await StartSiloAsync(s => s.UseTransactions().AddOrleansKvTransactionalStateStorageAsDefault());
        await Ledger("a").AddAsync(10);
        await Ledger("a").PayAsync(Ledger("b"), 3);
        await Assert.ThrowsAsync<OrleansTransactionAbortedException>(() => Ledger("a").PayAsync(Ledger("b"), 8));
        await silo.StopAsync().Soon();
        silo = await StartSiloAsync(s => s.UseTransactions().AddOrleansKvGrainStorageAsDefault());
        Assert.Equal((7, 3), (await Ledger("a").AddAsync(0), await Ledger("b").AddAsync(0)));

        ILedgerGrain Ledger(string key) => Grains(silo).GetGrain<ILedgerGrain>(key);
    }

    /// <summary>Orleans alone would wait for 90 s, longer than the patience of a test.</summary>
    [Fact, Tier(2)]
    public async Task A_silo_joins_without_waiting_for_crashed_ones()
    {
        var table = new ApplicationMembershipTable(Store());
        var expired = await AddRowAsync(table, FreePorts.Next());
        var recent = await AddRowAsync(table, FreePorts.Next());
        await LeaseAsync(recent, TimeSpan.FromSeconds(2));
        await StartSiloAsync();
        var rows = await table.ReadAll();
        Assert.All([expired, recent], silo => Assert.Equal(SiloStatus.Dead, rows.TryGet(silo)!.Item1.Status));
    }

    [Fact, Tier(2)]
    public async Task A_silo_waits_for_its_turn_before_each_change_of_its_row_but_not_for_ever()
    {
        var client = DispatchProxy.Create<IKeyValueClient, TurnSpy>();
        var http = new OrleansKvHttpOptions { Application = Service };
        Connect(http);
        ((TurnSpy)client).Store = Own(new HttpKeyValueClient(http));
        var silo = await StartSiloAsync(s => s.UseOrleansKvClustering(o => o.GetClient = (_, _) => client));
        await silo.StopAsync().Soon();
        Assert.Matches(@"^\.\.+w(\(w\)){3}$", ((TurnSpy)client).Steps);
    }

    [Theory, Tier(2)]
    [InlineData("PUT", 507, "insufficient-storage")]
    [InlineData("GET", 500, "internal")]
    public async Task A_silo_stops_although_the_store_cannot_record_it(string method, int status, string problem)
    {
        var silo = await StartSiloAsync();
        var table = new ApplicationMembershipTable(Store());
        var before = await table.ReadAll();
        Cluster.Fault = (context, next) =>
        {
            if (context.Request.Method != method) return next();
            (context.Response.StatusCode, context.Response.ContentType) = (status, "application/problem+json");
            return context.Response.WriteAsync($$"""{"type":"urn:orleanskv:{{problem}}","detail":"no"}""");
        };
        await silo.StopAsync().Soon(); // before the host's timeout
        Cluster.Fault = null;
        Assert.Equal(SiloStatus.Active, Assert.Single((await table.ReadAll()).Members).Item1.Status);
        var announced = silo.Services.GetRequiredService<IClusterMembershipService>().CurrentSnapshot.Version;
        Assert.Equal(before.Version.Version, announced.Value);
    }

    [Fact, Tier(2)]
    public async Task A_starting_silo_spares_one_that_has_a_lease_and_one_that_accepts_connections()
    {
        using var paused = new TcpListener(IPAddress.Loopback, FreePorts.Next());
        paused.Start();
        var table = new ApplicationMembershipTable(Store());
        var (hidden, late) = (await AddRowAsync(table, FreePorts.Next()), await AddRowAsync(table, FreePorts.Next()));
        await AddRowAsync(table, ((IPEndPoint)paused.LocalEndpoint).Port);
        var crashed = await AddRowAsync(table, FreePorts.Next());
        await LeaseAsync(hidden, TimeSpan.FromHours(1));
        var looks = 0;
        Cluster.Fault = async (context, next) =>
        {
            // Both renew only after the first look; one had lost its lease, as after an outage of the store.
            if (StoreCluster.IsListing(context) && ++looks == 2)
                await Task.WhenAll(LeaseAsync(hidden, TimeSpan.FromHours(1)), LeaseAsync(late, TimeSpan.FromHours(1)));
            await next();
        };
        var host = Build(builder => builder.UseOrleans(silo => silo.UseOrleansKvClustering(o => Connect(o.Http))));
        var leases = Own(ActivatorUtilities.CreateInstance<SiloLeases>(host.Services, Store()));
        await leases.StartAsync(CancellationToken.None).Soon();
        var dead = (await table.ReadAll()).Members.Where(row => row.Item1.Status == SiloStatus.Dead);
        Assert.Equal(crashed, Assert.Single(dead).Item1.SiloAddress);

        var own = LeaseOf(host.Services.GetRequiredService<ILocalSiloDetails>().SiloAddress);
        var revisions = new HashSet<long>();
        await Poll.UntilAsync("the silo renews its own lease", async () =>
        {
            revisions.UnionWith((await KeysAsync(own)).Select(lease => lease.Revision));
            return revisions.Count > 1;
        });
    }

    /// <summary>Reads work meanwhile, as with a full disk. The other silo is behind a firewall.</summary>
    [Fact, Tier(2)]
    public async Task A_starting_silo_gives_the_others_time_to_renew_after_a_renewal_of_its_own_got_no_answer()
    {
        var table = new ApplicationMembershipTable(Store());
        var hidden = await AddRowAsync(table, FreePorts.Next());
        var host = Build(builder => builder.UseOrleans(silo => silo.UseOrleansKvClustering(o => Connect(o.Http))));
        var own = LeaseOf(host.Services.GetRequiredService<ILocalSiloDetails>().SiloAddress);
        var renewals = 0;
        Cluster.Fault = async (context, next) =>
        {
            var isOwn = Uri.UnescapeDataString(context.Request.Path).EndsWith(own, StringComparison.Ordinal);
            var renewal = isOwn ? Interlocked.Increment(ref renewals) : 0;
            if (renewal == 4) await LeaseAsync(hidden, TimeSpan.FromHours(1));
            await (renewal == 2 ? new TaskCompletionSource().Task.WaitAsync(context.RequestAborted) : next());
        };
        await Own(ActivatorUtilities.CreateInstance<SiloLeases>(host.Services, Store())).StartAsync(default).Soon();
        Assert.Equal(SiloStatus.Active, Assert.Single((await table.ReadAll()).Members).Item1.Status);
    }

    private static IGrainFactory Grains(IHost host) => host.Services.GetRequiredService<IGrainFactory>();

    private static async Task<SiloAddress> AddRowAsync(IMembershipTable table, int port)
    {
        var entry = new MembershipEntry
        {
            SiloAddress = SiloAddress.New(IPAddress.Loopback, port, 7),
            Status = SiloStatus.Active,
            SiloName = $"S{port}",
            HostName = "host",
            StartTime = DateTime.UtcNow,
            IAmAliveTime = DateTime.UtcNow,
        };
        await MembershipTests.WriteAsync(table, entry);
        return entry.SiloAddress;
    }

    private static string LeaseOf(SiloAddress silo) => $"cluster/blue/leases/{silo.ToParsableString()}";

    private Task<long?> LeaseAsync(SiloAddress silo, TimeSpan time) =>
        Store().SetAsync(LeaseOf(silo), Value.FromText(""), new() { TimeToLive = time }, default);

    /// <summary>Each section names the store in another way.</summary>
    private HostApplicationBuilder Configured(HostApplicationBuilder builder, bool isSilo = true)
    {
        var (settings, nodes) = (builder.Configuration, string.Join(',', Cluster.Addresses));
        settings["ConnectionStrings:kv"] = nodes;
        Add("Clustering", "ServiceKey", "kv");
        if (!isSilo) return builder;
        builder.Services.Configure<ReminderOptions>(o => o.MinimumReminderPeriod = TimeSpan.Zero);
        Add("GrainStorage:Default", "Nodes:0", Cluster.Addresses.First());
        Add("GrainStorage:Default", "TimeToLive", "01:00:00");
        Add("Reminders", "ConnectionString", $"Nodes={nodes};");
        Add("GrainDirectory:default", "Nodes", nodes);
        return builder;

        void Add(string section, string name, string value) =>
            (settings[$"Orleans:{section}:ProviderType"], settings[$"Orleans:{section}:{name}"]) = ("OrleansKv", value);
    }

    /// <summary>Keeps the turn in memory. It is taken until the silo has written its row without it.</summary>
    public class TurnSpy : DispatchProxy
    {
        public IKeyValueClient? Store { get; set; }

        /// <summary>'.' is a refusal, 'w' a write of the table, and the turn is held between '(' and ')'.</summary>
        public string Steps { get; private set; } = "";

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
        {
            var call = (targetMethod!.Name, args![0] as string);
            if (call is (nameof(Store.TrySetAsync), "cluster/blue/members")) Steps += 'w';
            if (call is not (_, "cluster/blue/turn")) return targetMethod.Invoke(Store, args);
            Steps += call.Name == nameof(Store.TryDeleteAsync) ? ')' : Steps.Contains('w') ? '(' : '.';
            return Task.FromResult<WriteResult>(
                Steps[^1] == '.' ? new WriteResult.ConditionFailed(1) : new WriteResult.Committed(1, true));
        }
    }
}
