using System.Text;
using System.Text.Json.Serialization;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Serialization;
using OrleansKv.Client.Tests.Support;

namespace OrleansKv.Client.Tests;

/// <summary>The samples in docs/client.md: each is in this file, word for word, and runs.</summary>
public sealed partial class PageTests
{
    private static readonly ManualPage Page = ManualPage.Read("docs/client.md");

    [Fact]
    public void Every_sample_is_in_this_file() =>
        Assert.Empty(ManualPage.MissingFrom("tests/Client.Tests/PageTests.cs", Page.Code("csharp")));

    [Fact]
    public async Task Clients_over_HTTP_and_over_Orleans_are_registered()
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration["ConnectionStrings:kv"] = "127.0.0.1:3000,127.0.0.1:3001,127.0.0.1:3002";
        builder.AddOrleansKvClient("kv");
        builder.AddOrleansKvClient("kv", o => o.Json.TypeInfoResolver = ShopJson.Default);
        using var host = builder.Build();
        var json = Value.FromJson(new Cart(["tea"]), host.Services.GetRequiredService<IKeyValueClient>().Json);
        Assert.Equal("""{"items":["tea"]}""", Encoding.UTF8.GetString(json.Bytes.Span));
        await StartAsync(services =>
        {
            services.AddOrleansKvGrainClient(
                cluster => cluster.UseGateways("127.0.0.1:3300", "127.0.0.1:3301", "127.0.0.1:3302"));
        });
        await StartAsync(services =>
        {
            var configuration = new ConfigurationBuilder()
                .AddInMemoryCollection([new("OrleansKv:Gateways:0", "127.0.0.1:3300")]).Build();
            services.AddOrleansKvGrainClient(configuration.GetSection("OrleansKv"));
        });
        await StartAsync(services =>
        {
            services.AddOrleansKvHttp(o => o.Nodes.Add("127.0.0.1:3000"));
            services.AddOrleansKvDistributedCache(o => o.KeyPrefix = "cache/");
            services.Configure<ExceptionSerializationOptions>(o => o.SupportedNamespacePrefixes.Add("OrleansKv"));
        });
    }

    [Fact]
    public async Task A_cart_is_stored_and_updated()
    {
        await using var cluster = await KvCluster.StartAsync();
        var store = cluster.Client();

        var revision = await store.SetAsync("carts/ada", new Cart(["tea"]));
        await store.SetAsync("carts/ada", new Cart(["tea", "cup"]), ifRevision: revision);
        await store.UpdateAsync<Cart>("carts/ada", old => new([.. old?.Items ?? [], "pot"]));
        var cart = await store.GetAsync<Cart>("carts/ada");

        Assert.Equal(["tea", "cup", "pot"], cart!.Items);

        await store.UpdateAsync<Cart>("carts/ada", old => new([.. old!.Items, "lid"]),
            new UpdateOptions { Condition = Condition.Exists });
        Assert.Equal("lid", (await store.GetAsync<Cart>("carts/ada"))!.Items[^1]);

        var stopping = CancellationToken.None;
        await store.SetStringAsync("owner", "ada", new WriteOptions { Condition = Condition.Absent }, stopping);
        var settled = await store.FindAsync<Cart>("carts/ada", new ReadOptions { Consistency = Consistency.Settled });
        Assert.Equal("lid", settled!.Value.Items[^1]);
    }

    [Fact]
    public async Task Carts_are_listed_by_range_and_by_page()
    {
        await using var cluster = await KvCluster.StartAsync();
        var store = cluster.Client();
        string[] names = [.. Enumerable.Range(10, 45).Select(i => $"{(i < 20 ? 'a' : 'b')}{i}")];
        await store.BatchAsync(
            [.. names.Select(name => new BatchOperation.Set($"carts/{name}", Value.FromJson(new Cart([name]))))]);

        var range = new KeyRange { Prefix = "carts/", From = "carts/b" };
        await foreach (var entry in store.ListRangeAsync<Cart>(range, limit: 100))
            Console.WriteLine($"{entry.Key} has {entry.Value.Items.Length} items");

        var (paged, next) = await GetPageAsync(null);
        Assert.Equal(20, paged.Length);
        while (next is not null)
        {
            (var carts, next) = await GetPageAsync(next);
            paged = [.. paged, .. carts];
        }
        Assert.Equal(names, paged.Select(cart => cart!.Items[0]));

        await store.SetStringAsync("carts/c", "not a cart");
        var last = await store.ListRangeAsync(range with { Descending = true }, ShopJson.Default.Cart, 2).ToListAsync();
        Assert.Equal(["carts/c", "carts/b54"], last.Select(entry => entry.Key));
        Assert.Equal((false, "b54"), (last[0].IsReadable, last[1].Value.Items[0]));

        async Task<(Cart?[] Carts, string? Next)> GetPageAsync(string? cursor)
        {
            var query = ListQuery.Of(new KeyRange { Prefix = "carts/" }, limit: 20) with { After = cursor };
            var page = await store.ListPageAsync(query, values: true);
            return ([.. page.Entries.Select(entry => entry.Value.ToObject<Cart>(store.Json))], page.Cursor);
        }
    }

    [Fact]
    public async Task Accounts_are_summed_in_a_snapshot()
    {
        await using var store = await TestingHost.InMemoryKeyValueClient.StartAsync();
        await store.SetAsync("accounts/1", 30);
        await store.SetAsync("accounts/2", 12);

        var accounts = new KeyRange { Prefix = "accounts/", Consistency = Consistency.Snapshot };
        var total = 0L;
        await foreach (var account in store.ListRangeAsync<long>(accounts))
            total += account.Value;

        Assert.Equal(42, total);
    }

    [Fact]
    public async Task Two_clusters_have_nested_sections()
    {
        var json = Page.Code("json").Single();
        var configuration = new ConfigurationBuilder()
            .AddJsonStream(new MemoryStream(Encoding.UTF8.GetBytes(json))).Build();
        await StartAsync(services =>
        {
            services.AddOrleansKvHttp(configuration.GetSection("OrleansKv"));
            services.AddKeyedOrleansKvHttp("eu", configuration.GetSection("OrleansKv:Eu"));
            services.AddSingleton<Carts>();
        }, host =>
        {
            var options = host.GetRequiredService<IOptionsMonitor<OrleansKvHttpOptions>>();
            Assert.Equal("10.0.0.1:3000", options.CurrentValue.Nodes[0]);
            Assert.Equal("10.1.0.1:3000", options.Get("eu").Nodes[0]);
            Assert.NotNull(host.GetRequiredService<Carts>());
        });
    }

    [Fact]
    public async Task Clients_use_TLS()
    {
        await StartAsync(services =>
        {
            services.AddOrleansKvHttp("https://10.0.0.1:3000;CaFile=/etc/web/ca.crt;TokenFile=/etc/web/web.token");
        });
        // This machine has no certificates there; connections with such certificates have tests of their own.
        var e = await Assert.ThrowsAnyAsync<IOException>(() => StartAsync(services =>
        {
            var certificates = ClusterCertificates.OfClient("/etc/web/certs", cluster: "prod", name: "web");
            services.AddOrleansKvGrainClient(cluster => cluster
                .UseGateways("kv1.example.com:3300", "kv2.example.com:3300", "kv3.example.com:3300")
                .UseOrleansKvTls(certificates));
        }));
        Assert.Contains("/etc/web/certs", e.Message);
    }

    [Fact]
    public async Task A_watch_keeps_a_copy()
    {
        await using var cluster = await KvCluster.StartAsync();
        var (store, known) = (cluster.Client(), new Dictionary<string, Cart>());
        string[] events = [Event("put", 1), Event("put", 2), Event("delete", 1), Event("put", 3), Event("put", 4)];
        cluster.A.Fault = new EventScript().ThenSilence(string.Join("\n\n", events) + "\n\n").AnswerAsync;
        using var stop = new CancellationTokenSource();
        var watch = WatchAsync(stop.Token);
        await Poll.UntilAsync("three carts are left", () => known.Count == 3);
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => watch);
        Assert.Equal(["carts/2", "carts/3", "carts/4"], known.Keys.Order());

        static string Event(string kind, int cart) =>
            $$"""
            event: {{kind}}
            id: t
            data: {"key":"carts/{{cart}}","revision":1,"value":{"items":["tea"]},"contentType":"application/json"}
            """;

        async Task WatchAsync(CancellationToken stopping)
        {
            await foreach (var e in store.WatchAsync<Cart>("carts/", new() { Snapshot = true }, stopping))
                switch (e)
                {
                    case StoreEvent.Put<Cart> put: known[put.Key] = put.Value; break;
                    case StoreEvent.Unreadable other: known.Remove(other.Key); break;
                    case StoreEvent.Deleted deleted: known.Remove(deleted.Key); break;
                    case StoreEvent.Expired expired: known.Remove(expired.Key); break;
                    case StoreEvent.Cleared or StoreEvent.Resync: known.Clear(); break;
                }
        }
    }

    /// <summary>Builds a host and validates its options, as its start does, without a connection.</summary>
    private static async Task StartAsync(Action<IServiceCollection> configure, Action<IServiceProvider>? check = null)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddLogging();
        configure(builder.Services);
        using var host = builder.Build();
        await host.Services.GetRequiredService<IAsyncStartupValidator>().ValidateAsync();
        check?.Invoke(host.Services);
    }

    public sealed record Cart(string[] Items);

    [JsonSerializable(typeof(Cart))]
    private sealed partial class ShopJson : JsonSerializerContext;

    public sealed class Carts([FromKeyedServices("eu")] IKeyValueClient store)
    {
        public Task<Cart?> FindAsync(string user) => store.GetAsync<Cart>($"carts/{user}");
    }
}
