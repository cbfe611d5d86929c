using System.Net.Security;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using OrleansKv.Cli.Tests.Support;
using OrleansKv.Engine;
using OrleansKv.TestKit.Memory;

namespace OrleansKv.Cli.Tests.Certificates;

/// <summary>The CA and the token change under kv and the .NET client. Each request opens a new connection.</summary>
/// <remarks>docs/certificates.md.</remarks>
[Tier(2)]
public sealed class RotationTests : IAsyncLifetime
{
    private readonly TempFolder _folder = new();
    private readonly NotedLog _log = new();
    private ApiServer _server = null!;
    private SslStreamCertificateContext _presented = null!;

    public async Task InitializeAsync()
    {
        await File.WriteAllTextAsync(_folder["ca.crt"], ReplaceAuthority("First").Pem);
        await File.WriteAllTextAsync(_folder["admin"], "admin");
        await File.WriteAllTextAsync(_folder["web"], "old\r\n");
        var tokens = new MemorySystem();
        tokens.Add(("admin", Role.Admin, []), ("old", Role.Write, []), ("starred", Role.Write, ["app/*"]));
        var tls = new TlsHandshakeCallbackOptions
        {
            OnConnection = _ => new(new SslServerAuthenticationOptions { ServerCertificateContext = _presented }),
        };
        var engine = TestEngine.Over(new MemoryStore(TimeProvider.System), TimeProvider.System, system: tokens);
        _server = new(engine)
        {
            Listen = port => port.UseHttps(tls),
            Intercept = (context, next) =>
            {
                context.Response.Headers.Connection = "close";
                return next();
            },
        };
        await _server.StartAsync();
    }

    public async Task DisposeAsync()
    {
        await _server.DisposeAsync();
        _folder.Dispose();
    }

    [Fact]
    public async Task A_client_says_why_it_refuses_a_node_and_continues_when_its_CA_file_is_replaced()
    {
        using var client = Connect();
        Assert.Equal(1, await client.IncrementAsync("n"));
        var second = ReplaceAuthority("Second");
        var waiting = client.IncrementAsync("n");
        await Poll.UntilAsync("the client says why", () => _log.Lines.Any(line =>
            line.Contains("Check the certificates") && line.Contains("CN=Second") && line.Contains(_folder["ca.crt"])));
        await File.WriteAllTextAsync(_folder["ca.crt"], second.Pem);
        Assert.Equal(2, await waiting);

        await File.WriteAllTextAsync(_folder["ca.crt"], ""); // as in the middle of a copy
        Assert.Equal(3, await client.IncrementAsync("n"));
        Assert.Contains(_log.Lines, line => line.Contains("Its earlier content stays in use"));
    }

    [Fact]
    public async Task A_certificate_for_another_host_is_refused()
    {
        var terminal = new FakeTerminal();
        await Poll.UntilAsync("kv says why", async () =>
        {
            var server = "https://" + _server.Address.Replace("127.0.0.1", "localhost");
            var code = await terminal.RunAsync("get", "k", "--server", server, "--ca", _folder["ca.crt"]);
            Assert.Equal(ExitCode.Unavailable, code);
            return $"{terminal.Error}".Contains("its certificate is not for 'localhost'");
        });
    }

    [Fact]
    public async Task A_token_is_rotated_without_a_failed_call()
    {
        using var client = Connect();
        Assert.Equal(1, await client.IncrementAsync("n"));
        await AsAdminAsync($"token create new --role write --out {_folder["next"]}");
        File.Move(_folder["next"], _folder["web"], overwrite: true);
        await AsAdminAsync("token revoke old");
        Assert.Equal(2, await client.IncrementAsync("n"));
        await AsAdminAsync("token revoke new");
        Assert.Equal(401, (await Assert.ThrowsAsync<RequestRefusedException>(() => client.IncrementAsync("n"))).Status);
    }

    [Fact]
    public async Task A_leader_whose_token_is_revoked_says_so()
    {
        var terminal = new FakeTerminal();
        var leading = RunAsync(terminal, "web", "elect boss me --ttl 8");
        await Poll.UntilAsync("it leads", () => $"{terminal.Out}" != "", state: () => $"{terminal.Error}");
        await AsAdminAsync("token revoke old");
        Assert.Equal(ExitCode.LockLost, await leading.Soon());
        Assert.Contains("was revoked", $"{terminal.Error}");
        Assert.DoesNotContain("in time", $"{terminal.Error}");
    }

    [Theory]
    [InlineData("app/*", "app/x", true), InlineData("app/*", "other", false), InlineData("*", "other", true)]
    [InlineData("app/**", "app/*x", true), InlineData("app/**", "app/x", false)]
    public async Task A_star_in_the_prefix_of_a_token_means_what_it_does_elsewhere(string prefix, string key, bool may)
    {
        await AsAdminAsync($"token create new --role write --prefix {prefix} --out {_folder["new"]}");
        Assert.Equal(may ? ExitCode.Ok : ExitCode.Usage, await RunAsync(new(), "new", $"set {key} 1"));
        Assert.Contains("'starred', the star is part of the keys", await AsAdminAsync("token list"));
    }

    [Fact]
    public async Task A_client_trusts_only_the_listed_CAs_of_a_root_so_a_rotation_lists_the_old_one_too()
    {
        var root = new CompanyCa("Root");
        var old = ReplaceAuthority("Old", root);
        var next = new CompanyCa("Next", root);
        await File.WriteAllTextAsync(_folder["ca.crt"], root.Pem);
        using var client = Connect();
        Assert.Equal(1, await client.IncrementAsync("n"));

        await File.WriteAllTextAsync(_folder["ca.crt"], next.Pem + root.Pem);
        var waiting = client.IncrementAsync("n");
        await Poll.UntilAsync("the client says why", () => _log.Lines.Any(line => line.Contains("not among the")));
        await File.WriteAllTextAsync(_folder["ca.crt"], next.Pem + root.Pem + old.Pem);
        Assert.Equal(2, await waiting);
    }

    /// <returns>The issuing CA, which clients trust without its root.</returns>
    private CompanyCa ReplaceAuthority(string name, CompanyCa? root = null)
    {
        var issuing = new CompanyCa($"{name} issuing", root ?? new($"{name} root"));
        issuing.Issue(_folder["A"], "A.prod.orleanskv");
        _presented = CertificateFile.Read(_folder["A.crt"]).WithKey(CertificateFile.Read(_folder["A.key"]))
            .ToContext(SslCertificateTrust.CreateForX509Collection([issuing.Certificate]));
        return issuing;
    }

    private HttpKeyValueClient Connect()
    {
        var options = new OrleansKvHttpOptions
        {
            Nodes = { $"https://{_server.Address}" },
            CaFile = _folder["ca.crt"],
            TokenFile = _folder["web"],
            LearnNodes = false,
            Retry = { Deadline = Poll.Patience, RefusedPatience = Poll.Patience },
        };
        return new(options, _log, TimeProvider.System, new(1));
    }

    /// <returns>What kv wrote to standard error.</returns>
    private async Task<string> AsAdminAsync(string words)
    {
        var terminal = new FakeTerminal();
        Assert.True(await RunAsync(terminal, "admin", words) == ExitCode.Ok, $"{terminal.Error}");
        return $"{terminal.Error}";
    }

    private Task<int> RunAsync(FakeTerminal terminal, string token, string words) => terminal.RunAsync(
    [
        .. words.Split(' '), "--server", $"https://{_server.Address}", "--ca", _folder["ca.crt"],
        "--token-file", _folder[token], "--timeout", "60",
    ]);
}
