using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using OrleansKv.Client;
using OrleansKv.Replication.Peers;
using Xunit.Abstractions;

namespace OrleansKv.Processes;

/// <summary>A cluster with TLS, as its clients and as strangers meet it.</summary>
/// <remarks>SECURITY.md.</remarks>
[Tier(2)]
public sealed class SecurityTests(SecuredCluster secured, ITestOutputHelper output)
    : IClassFixture<SecuredCluster>, IDisposable
{
    /// <summary>The CA is valid by then.</summary>
    private static readonly DateTimeOffset Before = DateTimeOffset.UtcNow.AddMinutes(-30);

    private static readonly DateTimeOffset Tomorrow = DateTimeOffset.UtcNow.AddDays(1);

    private LocalCluster Cluster => secured.Nodes;

    public void Dispose() => output.WriteLine(Cluster.Log);

    [Fact]
    public async Task The_command_line_and_the_client_work_with_tokens()
    {
        var file = Path.Combine(Cluster.Home, $"{Guid.NewGuid():N}.token");
        await secured.OkAsync($"token create web --role write --prefix app/ --out {file} --timeout 60");
        if (!OperatingSystem.IsWindows())
            Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(file));
        // Another home: only the address, the CA and the token are known there.
        var elsewhere = Directory.CreateDirectory(Path.Combine(Cluster.Home, "elsewhere")).FullName;
        var server = $"--server https://{Cluster.B.Http} --ca {secured.Authority} --token-file {file} --timeout 60";
        Assert.Equal("created, revision 1", (await KvCommand.RunAsync(elsewhere, $"set app/k v {server}")).Output);
        Assert.Equal("v", (await KvCommand.RunAsync(elsewhere, $"get app/k {server}")).Output);
        Assert.Contains("app/", (await KvCommand.RunAsync(elsewhere, $"get other {server}")).Error);
        var secret = (await File.ReadAllTextAsync(file)).Trim();
        var options = new OrleansKvHttpOptions { CaFile = secured.Authority, Token = secret };
        options.Retry.Deadline = options.Retry.RefusedPatience = Poll.Patience;
        foreach (var node in Cluster.Nodes) options.Nodes.Add($"https://{node.Http}");
        using (var client = new HttpKeyValueClient(options))
            Assert.IsType<ReadResult.Found>(await client.TryGetAsync("app/k"));
        await secured.OkAsync("token revoke web --timeout 60");
        await Poll.UntilAsync("the token is refused", async () =>
            (await KvCommand.RunAsync(elsewhere, $"get app/k {server}")).Error.Contains("token"));
        Assert.DoesNotContain(secret, Cluster.Log);
    }

    [Fact]
    public async Task The_Redis_port_needs_TLS_and_a_token_or_a_certificate()
    {
        var port = Cluster.C.Environment["ORLEANSKV_REDIS"];
        var token = await secured.OkAsync("token create redis --role read --timeout 60");
        using var plain = await RespClient.ConnectAsync(port);
        Assert.DoesNotContain("NOAUTH", await plain.AskAsync("PING"));
        using var client = await RespClient.ConnectAsync(port, SecuredCluster.With(null));
        Assert.StartsWith("-NOAUTH", await client.AskAsync("PING"));
        await Poll.UntilAsync("the token is known", async () => await client.AskAsync($"AUTH {token}") == "+OK");
        Assert.Matches(@"^\+PONG \| -NOPERM", await client.AskAsync("PING", "SET k v"));
        using var certificate = secured.Own("A");
        using var node = await RespClient.ConnectAsync(port, SecuredCluster.With(certificate));
        await Poll.UntilAsync("it is written", async () => await node.AskAsync("SET redis v") == "+OK");
    }

    [Fact]
    public async Task The_first_token_is_made_with_the_certificate_of_a_node()
    {
        var token = await secured.OkAsync("token bootstrap --timeout 60");
        Assert.StartsWith("okv_", token);
        Assert.Contains("admin", await secured.OkAsync("token list --timeout 60"));
        var again = await KvCommand.RunAsync(Cluster.Home, "token bootstrap --timeout 60");
        Assert.Contains("There is a token 'admin'", again.Error);
        await Poll.UntilAsync("it is in the audit", () => Task.FromResult(
            Cluster.Nodes.Any(node => node.Process.Output.Any(line => line.Contains("Requested by node A")))));
    }

    [Fact]
    public async Task A_recovery_is_refused_while_others_have_a_vote()
    {
        await Cluster.C.KillAsync();
        var recovered = Path.Combine(Cluster.Home, "kv.recovered");
        var run = await KvCommand.RunAsync(
            Cluster.Home, $"recover {Cluster.C.OwnData} {recovered} --i-accept-data-loss");
        await Cluster.BringBackAsync(Cluster.C);
        Assert.Contains("runs, and its disk belongs to the same cluster", run.Error);
        Assert.False(File.Exists(recovered));
    }

    [Fact]
    public async Task An_Orleans_client_connects_with_its_certificate()
    {
        await secured.OkAsync("certs create --client sample");
        var sample = Repository.Sample("OrleansClient", "OrleansKv.OrleansClient.dll");
        string[] membership = ["System.Data.SQLite", $"Data Source={Cluster.MembershipFile}"];
        async Task<ProgramRun> RunAsync(params string[] words) => await ProgramRun.EndAsync(
            new("dotnet", [sample, .. membership, .. words])
            {
                Environment = { ["KV_CERTS"] = secured.Folder, ["KV_CLUSTER"] = SecuredCluster.Name },
            });
        var set = await RunAsync("set", "by-orleans", "v");
        Assert.True(set.Code == 0, $"{set}");
        Assert.Equal("v", await Cluster.B.Client.GetTextAsync("by-orleans"));
    }

    [Fact]
    public async Task Strangers_are_refused_at_the_ports_of_nodes()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var ca = new CertificateRequest("CN=Other", key, HashAlgorithmName.SHA256);
        ca.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        using var other = ca.CreateSelfSigned(Before, Tomorrow);
        await secured.OkAsync("certs create --client stranger");
        var strangers = new Dictionary<string, X509Certificate2?>
        {
            ["no certificate"] = null,
            ["another CA"] = secured.Forge("B.test.orleanskv", Before, Tomorrow, other),
            ["another cluster"] = secured.Forge("B.prod.orleanskv", Before, Tomorrow),
            ["expired"] = secured.Forge("B.test.orleanskv", Before, Before.AddMinutes(1)),
            ["client"] = secured.Own("client-stranger"),
        };
        var node = secured.Own("B");
        await AssertOnlyAdmitsAsync(Cluster.A.Peer, node, strangers);
        await AssertOnlyAdmitsAsync(Cluster.A.Silo, node, strangers);
        strangers.Remove("client", out var client);
        await AssertOnlyAdmitsAsync(Cluster.A.Gateway, client!, strangers);
        (await Cluster.A.Client.PutAsync("after", "1")).MustBe(201);
    }

    [Fact]
    public async Task A_node_cannot_introduce_itself_as_another()
    {
        using var http = new HttpClient(new SocketsHttpHandler { SslOptions = SecuredCluster.With(secured.Own("C")) });
        var hello = new Hello(NodeId.Parse("B"), Guid.NewGuid(), "A,B,C", false, null).Encode();
        using var forged = await http.PostAsync($"https://{Cluster.A.Peer}/peer/hello", new ByteArrayContent(hello));
        Assert.Equal(HttpStatusCode.BadRequest, forged.StatusCode);
        await Poll.UntilAsync("A says so", () =>
            Task.FromResult(Cluster.A.Process.Output.Any(line => line.Contains("Node C identifies itself as B"))));
    }

    [Fact]
    public async Task Without_a_token_clients_see_only_whether_a_node_lives()
    {
        using var http = new HttpClient(new SocketsHttpHandler { SslOptions = SecuredCluster.With(null) });
        Assert.Equal(HttpStatusCode.OK, (await http.GetAsync($"https://{Cluster.A.Http}/_/health/ready")).StatusCode);
        Assert.Equal(HttpStatusCode.Unauthorized, (await http.GetAsync($"https://{Cluster.A.Http}/k")).StatusCode);
        using var plain = new HttpClient();
        await Assert.ThrowsAsync<HttpRequestException>(() => plain.GetAsync($"http://{Cluster.A.Http}/k"));
    }

    [Fact]
    public async Task Handshakes_that_never_end_cost_the_others_nothing()
    {
        var sockets = new List<TcpClient>();
        foreach (var port in new[] { Cluster.A.Http, Cluster.A.Peer, Cluster.A.Silo, Cluster.A.Gateway })
            for (var i = 0; i < 50; i++)
            {
                var socket = new TcpClient();
                await socket.ConnectAsync(IPEndPoint.Parse(port));
                await socket.GetStream().WriteAsync(new byte[] { 0x16, 3, 1 }); // the beginning of a TLS record
                sockets.Add(socket);
            }
        await Poll.UntilAsync("A serves meanwhile", async () =>
            (await Cluster.A.Client.PutAsync("meanwhile", "1")).IsSuccess);
        foreach (var socket in sockets)
        {
            Assert.Equal(0, await ReadAsync(socket.GetStream()).WaitAsync(Poll.Patience));
            socket.Dispose();
        }
    }

    [Fact]
    public async Task New_certificates_are_used_without_a_restart_and_broken_ones_are_not()
    {
        var before = await PresentedAsync(Cluster.C.Http);
        var file = Path.Combine(secured.Folder, "C.crt");
        await File.WriteAllTextAsync(file, "broken");
        await Poll.UntilAsync("C says so", () =>
            Task.FromResult(Cluster.C.Process.Output.Any(line => line.Contains("keeps its old certificate"))));
        Assert.Equal(before, await PresentedAsync(Cluster.C.Http));
        await secured.OkAsync("certs renew C");
        await Poll.UntilAsync("C has its new certificate", async () => await PresentedAsync(Cluster.C.Http) != before);
        var status = await Cluster.C.Client.GetAsync("/_/cluster");
        Assert.True(status.Json().GetProperty("certificateExpires").GetDateTimeOffset() > Tomorrow.AddDays(300));
    }

    private static async Task<string> PresentedAsync(string address)
    {
        using var socket = new TcpClient();
        await socket.ConnectAsync(IPEndPoint.Parse(address));
        using var tls = new SslStream(socket.GetStream());
        await tls.AuthenticateAsClientAsync(SecuredCluster.With(null));
        return tls.RemoteCertificate!.GetCertHashString();
    }

    /// <summary>
    /// The port ends the connections of strangers. A silo also ends a silent connection of a member, after some
    /// seconds: so each time, one of the member is opened first and must last longer.
    /// </summary>
    private static async Task AssertOnlyAdmitsAsync(
        string address, X509Certificate2 member, IReadOnlyDictionary<string, X509Certificate2?> strangers)
    {
        foreach (var (who, certificate) in strangers)
        {
            await using var admitted = await ConnectAsync(address, member);
            var end = EndOfAsync(admitted);
            await using var refused = await ConnectAsync(address, certificate);
            var refusal = EndOfAsync(refused);
            await Poll.UntilAsync($"{who} is refused at {address}", () => refusal.IsCompleted);
            Assert.False(end.IsCompleted, $"{address} treats a member like this stranger: {who}");
        }
    }

    /// <summary>With TLS 1.3, a client learns only after the handshake that its certificate was refused.</summary>
    private static async Task<SslStream> ConnectAsync(string address, X509Certificate2? certificate)
    {
        var socket = new TcpClient();
        await socket.ConnectAsync(IPEndPoint.Parse(address));
        var tls = new SslStream(socket.GetStream());
        await tls.AuthenticateAsClientAsync(SecuredCluster.With(certificate));
        return tls;
    }

    /// <summary>Says nothing, and completes when the other side ends the connection.</summary>
    private static async Task EndOfAsync(Stream stream)
    {
        while (await ReadAsync(stream) > 0) { }
    }

    private static async Task<int> ReadAsync(Stream stream)
    {
        try
        {
            return await stream.ReadAsync(new byte[1]);
        }
        catch (IOException)
        {
            return 0;
        }
    }
}
