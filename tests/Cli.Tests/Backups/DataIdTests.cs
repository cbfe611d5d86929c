using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Backups;

/// <summary>Rule R177: which clients a cluster serves after a restore.</summary>
public sealed class DataIdTests : IAsyncLifetime
{
    private readonly List<ApiCluster> _clusters = [];
    private readonly HttpClient _http = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        _http.Dispose();
        foreach (var cluster in _clusters) await cluster.DisposeAsync();
    }

    [Fact]
    public async Task A_backup_of_a_restored_cluster_serves_the_clients_of_both()
    {
        var (first, second, third) = (await FilledAsync(), await StartAsync(), await StartAsync());
        Assert.Equal("", await ServedAsync(second, first));
        await RestoreAsync(first, second);
        await RestoreAsync(second, third);
        await third.RunAsync("clear", "--yes");
        foreach (var known in _clusters) Assert.Equal("keys bank shop", await ServedAsync(third, known));
        Assert.Equal("", await ServedAsync(second, third));

        // A client that starts now must also be served by another restore of the first file.
        using var request = new HttpRequestMessage(HttpMethod.Get, $"{third.A.Address}/k");
        request.Headers.Add("Data-Id", "?");
        using var response = await _http.SendAsync(request);
        Assert.Equal([first.ClusterId], response.Headers.GetValues("Data-Id"));
    }

    [Theory]
    [InlineData("", "--application shop", "shop")]
    [InlineData("--application shop", "", "shop")]
    [InlineData("", "--application bank --as shop", "")]
    [InlineData("", "--prefix *", "")]
    public async Task Only_the_clients_of_what_was_restored_are_served(string backup, string restore, string served)
    {
        var (from, to) = (await FilledAsync(), await StartAsync());
        await RestoreAsync(from, to, backup, restore);
        Assert.Equal(served, await ServedAsync(to, from));
    }

    [Fact]
    public async Task The_clients_of_an_application_that_was_left_out_are_not_served()
    {
        var (from, to) = (await FilledAsync(), await StartAsync());
        await to.RunAsync("set", "own", "1", "--application", "shop");
        await from.RunAsync("backup", from.PathOf("backup"));
        Assert.Equal(ExitCode.ConditionFailed, await to.Terminal().RunAsync("restore", from.PathOf("backup")));
        Assert.Equal("keys bank", await ServedAsync(to, from));
    }

    private static async Task RestoreAsync(ApiCluster from, ApiCluster to, string backup = "", string restore = "")
    {
        await from.RunAsync(["backup", from.PathOf("backup"), .. Words(backup)]);
        await to.RunAsync(["restore", from.PathOf("backup"), .. Words(restore)]);

        static string[] Words(string options) => options.Split(' ', StringSplitOptions.RemoveEmptyEntries);
    }

    /// <summary>Lists the keys that a cluster serves to a client that has used another one.</summary>
    private async Task<string> ServedAsync(ApiCluster cluster, ApiCluster known)
    {
        var served = new List<string>();
        foreach (var (name, path) in new[] { ("keys", ""), ("bank", "/_/apps/bank"), ("shop", "/_/apps/shop") })
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, $"{cluster.A.Address}{path}/_/keys");
            request.Headers.Add("Data-Id", known.ClusterId);
            using var response = await _http.SendAsync(request);
            if (response.IsSuccessStatusCode) served.Add(name);
            else Assert.Contains("different-cluster", await response.Content.ReadAsStringAsync());
        }
        return string.Join(' ', served);
    }

    private async Task<ApiCluster> StartAsync()
    {
        _clusters.Add(await ApiCluster.StartAsync());
        return _clusters[^1];
    }

    private async Task<ApiCluster> FilledAsync()
    {
        var cluster = await StartAsync();
        await cluster.RunAsync("set", "k", "1");
        foreach (var name in new[] { "bank", "shop" }) await cluster.RunAsync("set", "k", "1", "--application", name);
        return cluster;
    }
}
