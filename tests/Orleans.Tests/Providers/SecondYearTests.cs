using System.Diagnostics;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using OrleansKv.Client;
using OrleansKv.TestKit.Processes;
using Xunit.Abstractions;

namespace OrleansKv.Providers.Tests;

/// <summary>
/// A service, an Orleans application and 'kv watch' keep running while an operator replaces every credential.
/// </summary>
/// <remarks>docs/certificates.md.</remarks>
[Tier(2)]
public sealed class SecondYearTests(ITestOutputHelper output) : IAsyncLifetime
{
    private readonly LocalCluster _cluster = new(hasSilos: false, tls: new { cluster = "prod" });
    private readonly List<NodeProcess> _watches = [];
    private Task _load = Task.CompletedTask;
    private volatile bool _isDone;
    private long _written;

    private string CaFile => Path.Combine(_cluster.Home, "certs", "ca.crt");

    private string TokenFile => Path.Combine(_cluster.Home, "web.token");

    public async Task InitializeAsync()
    {
        await KvAsync("certs create");
        var own = Path.Combine(_cluster.Home, "certs", "A");
        foreach (var node in _cluster.Nodes)
            node.Tls = new() // for the test's own questions about the state of the nodes
            {
                AllowTlsResume = false,
                RemoteCertificateValidationCallback = (_, remote, _, _) => remote is not null,
                LocalCertificateSelectionCallback = (_, _, _, _, _) =>
                    X509Certificate2.CreateFromPemFile(own + ".crt", own + ".key"),
            };
        await _cluster.StartAsync();
        await KvAsync($"token create first --role write --out {TokenFile} --timeout 60");
    }

    public async Task DisposeAsync()
    {
        _isDone = true;
        foreach (var watch in _watches)
        {
            await watch.KillAsync();
            output.WriteLine(string.Join('\n', watch.Errors));
            watch.Dispose();
        }
        output.WriteLine(_cluster.Log);
        await _cluster.DisposeAsync();
    }

    [UnixFact, Tier(3)]
    public async Task No_client_fails_while_certificates_the_CA_and_a_token_are_replaced_and_the_nodes_restart()
    {
        Watch(); // with the certificate of a node
        Watch("--token-file", TokenFile);
        await Poll.UntilAsync("both are watching", () => _watches.All(watch => watch.Errors.Count > 0));
        using var application = BuildApplication();
        await application.StartAsync().Soon();
        _load = Task.Run(() => WriteAsync(application.Services));
        await AllProgressAsync();

        await KvAsync($"token create second --role write --out {TokenFile}.next --timeout 60");
        File.Move($"{TokenFile}.next", TokenFile, overwrite: true);
        await KvAsync("token revoke first --timeout 60");

        await ChangeCertificatesAsync("certs renew --ca");
        await ChangeCertificatesAsync("certs renew");
        var both = await File.ReadAllTextAsync(CaFile);
        await File.WriteAllTextAsync(CaFile, both[..both.LastIndexOf("-----BEGIN", StringComparison.Ordinal)]);
        foreach (var node in _cluster.Nodes)
        {
            await node.TerminateAsync();
            await _cluster.BringBackAsync(node);
            await AllProgressAsync();
        }

        _isDone = true;
        await _load;
        await application.StopAsync().Soon();
    }

    private IHost BuildApplication()
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration.AddInMemoryCollection(
        [
            .. _cluster.Nodes.Select(
                (node, i) => KeyValuePair.Create($"Kv:Nodes:{i}", (string?)$"https://{node.Http}")),
            new("Kv:CaFile", CaFile), new("Kv:TokenFile", TokenFile),
            new("Kv:Retry:Deadline", $"{Poll.Patience}"), new("Kv:Retry:RefusedPatience", $"{Poll.Patience}"),
        ]);
        builder.Services.AddOrleansKvHttp(builder.Configuration.GetSection("Kv"));
        builder.UseOrleans(silo => silo
            .Configure<ClusterOptions>(ids => ids.ServiceId = ids.ClusterId = "shop")
            .ConfigureEndpoints(System.Net.IPAddress.Loopback, FreePorts.Next(), gatewayPort: 0)
            .UseOrleansKvClustering()
            .AddOrleansKvGrainStorageAsDefault());
        return builder.Build();
    }

    private async Task WriteAsync(IServiceProvider services)
    {
        var client = services.GetRequiredService<IKeyValueClient>();
        var grain = services.GetRequiredService<IGrainFactory>().GetGrain<ISavingsGrain>("second-year");
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
        while (!_isDone && await pace.WaitForNextTickAsync())
        {
            Assert.Equal(_written + 1, await grain.AddAsync(1));
            Assert.Equal(_written + 1, await client.IncrementAsync("counter"));
            Interlocked.Increment(ref _written);
        }
    }

    private void Watch(params string[] options) => _watches.Add(new(
        new("dotnet", [Repository.Command, "watch", "counter", .. options])
        {
            Environment = { ["KV_HOME"] = _cluster.Home },
        },
        program => Process.Start(program)!));

    /// <summary>Waits until each watch has shown a write that had not begun yet.</summary>
    private async Task AllProgressAsync()
    {
        var wanted = Interlocked.Read(ref _written) + 5;
        await Poll.UntilAsync("the watches show new writes", () => _load.IsCompleted || _watches.All(watch =>
            watch.Output.LastOrDefault()?.Split(' ') is ["put", "counter", "=", var value, ..]
            && long.TryParse(value, out var seen) && seen >= wanted));
        if (_load.IsCompleted) await _load;
    }

    private async Task ChangeCertificatesAsync(string words)
    {
        var before = _cluster.Nodes.ToDictionary(node => node, Reloads);
        await KvAsync(words);
        await Poll.UntilAsync("every node has read the files", () => before.All(was => Reloads(was.Key) > was.Value));
        await AllProgressAsync();

        static int Reloads(Node node) => node.Process.Output.Count(line => line.Contains("uses a new certificate"));
    }

    private async Task KvAsync(string words)
    {
        var run = await KvCommand.RunAsync(_cluster.Home, words);
        Assert.True(run.Code == 0, $"kv {words} ended with {run}");
    }
}
