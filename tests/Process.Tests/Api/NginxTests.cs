using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using OrleansKv.Client;
using OrleansKv.TestKit.HttpContract;
using Xunit.Abstractions;

namespace OrleansKv.Processes;

/// <summary>docs/proxy.md, with real nodes behind nginx.</summary>
public sealed class NginxTests(ITestOutputHelper output) : ClusterTest(output)
{
    [ProgramFact("nginx")]
    public async Task The_shipped_configuration_keeps_the_contract_and_survives_the_loss_of_a_node()
    {
        var cluster = NewCluster(hasSilos: false);
        var nodes = await StartAsync(cluster);
        using var nginx = await Nginx.StartAsync(nodes);
        using var http = new HttpClient();
        Assert.Empty(await Transcript.DifferencesAsync("http.md", nginx.Address));
        Assert.Empty(await ContractRun.DifferencesAsync(http, nginx.Address, nodes));

        using var client = ClientOf(nginx);
        await using (var watch = client.WatchAsync("watched").GetAsyncEnumerator())
        {
            Assert.True(await watch.MoveNextAsync().AsTask().Soon());
            await client.SetBytesAsync("watched", new byte[Limits.ValueBytes]);
            Assert.True(await watch.MoveNextAsync().AsTask().Soon());
            Assert.Equal(Limits.ValueBytes, Assert.IsType<StoreEvent.Put>(watch.Current).Value!.Bytes.Length);
        }

        await cluster.C.KillAsync();
        await cluster.NoticeLossAsync(cluster.C);
        for (var sum = 1; sum <= 4; sum++)
        {
            var run = await ProgramRun.EndAsync(new("curl", ["-sS", "-X", "POST", $"{nginx.Address}/n?op=increment"]));
            Assert.Contains($"\"value\":{sum},", run.Output);
        }
    }

    [ProgramFact("nginx")]
    public async Task A_change_whose_answer_is_lost_is_not_repeated()
    {
        using var node = new TcpListener(IPAddress.Loopback, FreePorts.Next());
        node.Start();
        using var nginx = await Nginx.StartAsync(Enumerable.Repeat($"{node.LocalEndpoint}", 3));
        using var http = new HttpClient();
        var deleting = http.DeleteAsync(new Uri($"http://{nginx.Address}/k"));
        using (var connection = await node.AcceptSocketAsync().Soon()) await connection.ReceiveAsync(new byte[1000]);
        using var answer = await deleting.Soon();
        Assert.Equal((HttpStatusCode.GatewayTimeout, false), (answer.StatusCode, node.Pending()));
    }

    [ProgramFact("nginx")]
    public async Task The_client_and_the_manual_work_with_the_defaults_of_nginx_and_rewritten_paths()
    {
        var cluster = NewCluster(hasSilos: false);
        using var nginx = await Nginx.StartAsync(await StartAsync(cluster), text =>
            new Regex("http://orleanskv;").Replace(
                Regex.Replace(text, "(proxy_http_version|client_max_body_size) .*", ""), "http://orleanskv/;", 1));
        Assert.Empty(await Transcript.DifferencesAsync("http.md", nginx.Address));
        using var client = ClientOf(nginx, "shop");
        var random = new Random(1);
        string[] pieces = ["a", "b", "/", "/", ".", "..", "%2F", "\\", ";", " ", "?", "#", "+", "é", ":", "@"];
        var keys = Enumerable.Range(0, 200).Select(i => string.Concat(random.GetItems(pieces, 1 + (i % 4))))
            .Concat(["/app/db", "app/db", "../other/k"]).ToHashSet();
        foreach (var key in keys) await client.SetStringAsync(key, key);
        Assert.Equal(keys, await client.ListAsync().Select(entry => entry.Key).ToHashSetAsync());
        foreach (var key in keys) Assert.Equal(key, await client.GetStringAsync(key));

        var large = new BatchOperation.Set("large", new(new byte[Limits.ValueBytes], Value.Binary));
        Assert.All(
            await client.BatchAsync([large, large]),
            result => Assert.True(result is BatchResult.Written(WriteResult.Committed), $"{result}"));
    }

    [ProgramFact("nginx")]
    public async Task With_TLS_the_proxy_passes_tokens_on_and_has_no_rights_itself()
    {
        var tls = new { cluster = SecuredCluster.Name };
        var secured = new SecuredCluster { Nodes = new(timing: PatientCluster.Timing, hasSilos: false, tls: tls) };
        await using var cluster = secured.Nodes;
        await secured.OkAsync("certs create");
        foreach (var node in cluster.Nodes) node.Tls = SecuredCluster.With(secured.Own(node.Name));
        using var nginx = await Nginx.StartAsync(await StartAsync(cluster), text =>
            Regex.Replace(text, "(?m).*; # plain$|^ *#tls ", "")
                .Replace("/proxy.", "/A.").Replace("/etc/nginx/orleanskv", secured.Folder));
        var token = await secured.OkAsync("token bootstrap");
        string[] put = ["-sS", "--cacert", secured.Authority, "-X", "PUT", "-d", "1", $"https://{nginx.Address}/k"];
        Assert.Contains("no-token", (await ProgramRun.EndAsync(new("curl", put))).Output);
        var run = await ProgramRun.EndAsync(new("curl", [.. put, "-H", $"Authorization: Bearer {token}"]));
        Assert.Contains("\"revision\"", run.Output);
    }

    private static async Task<string[]> StartAsync(LocalCluster cluster)
    {
        foreach (var node in cluster.Nodes) node.Start();
        await cluster.ReadyAsync();
        return [.. cluster.Nodes.Select(node => node.Http)];
    }

    private static HttpKeyValueClient ClientOf(Nginx nginx, string? application = null) => new(new()
    {
        Nodes = { nginx.Address },
        LearnNodes = false,
        Application = application,
        Retry = { Deadline = Poll.Patience, AttemptTimeout = Poll.Patience },
    });
}
