using System.Text.Json.Nodes;

namespace OrleansKv.Processes;

/// <remarks>docs/cli.md, on 'up'.</remarks>
[Tier(2)]
public sealed class UpTests
{
    [Fact]
    public async Task Up_returns_when_the_silos_are_up_and_says_why_if_they_do_not_come()
    {
        await using var cluster = new OwnCluster();
        await cluster.OkAsync($"up --detach --ports {cluster.BasePort}");
        foreach (var node in cluster.Nodes("ABC"))
        {
            var status = (await node.Client.GetAsync("/_/cluster")).Json();
            Assert.Equal("up", status.GetProperty("silo").GetString());
            Assert.Equal(3, status.GetProperty("owners").GetArrayLength());
        }

        await cluster.OkAsync("server kill all");
        var file = JsonNode.Parse(await File.ReadAllTextAsync(cluster.File))!;
        file["membership"] = new JsonObject
        {
            ["invariant"] = "Npgsql",
            ["connectionString"] = $"Host=127.0.0.1;Port={FreePorts.Next()};Username=kv",
        };
        await File.WriteAllTextAsync(cluster.File, file.ToJsonString());
        var up = await cluster.RunAsync("up --detach");
        Assert.True(up.Code == 0, $"{up}");
        Assert.Contains("warning: The silo of B is not up: the membership database cannot be used", up.Error);
        await cluster.OkAsync("set k v");
    }
}
