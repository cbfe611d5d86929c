using System.Collections.Concurrent;
using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using OrleansKv.Embedded;
using Xunit.Abstractions;

namespace OrleansKv.Providers.Tests.Embedded;

/// <summary>
/// Joining and Leaving, with all silos in this process. A silo is a letter, and a deployment is its three lists,
/// such as "ABC +BC" or "_BC -B", where "_" is an empty entry.
/// </summary>
[Tier(2)]
public sealed class NodeChangeTests(ITestOutputHelper output) : IAsyncLifetime, ILoggerProvider, IFatalErrorHandler
{
    private const int Letters = 6;
    private const int Grains = 20;

    private readonly TempFolder _folder = new();
    private readonly int _ports = FreePorts.NextRange(2 * Letters);
    private readonly Dictionary<char, Silo> _silos = [];
    private readonly NotedLog _log = new();
    private readonly ConcurrentQueue<string> _fatalErrors = [];
    private bool _hasHttp;
    private bool _hasTls;

    [Fact]
    public async Task An_application_goes_from_one_silo_to_three_and_back_without_HTTP()
    {
        await DeployAsync("A", "A");
        await AddAsync('A', 1);
        await DeployAsync("ABC", "ABC +BC");
        await CompleteAsync("ABC");
        await AddAsync('C', 2);

        await StopAsync("ABC");
        Start("BC", "ABC -BC");
        await DeployAsync("A", "ABC -BC");
        await CompleteAsync("A");
        await LoggedAsync($"{Entry('C')} was removed from the store. Delete");
        Assert.False(_silos['B'].Starting.IsCompleted);
        await StopAsync("BC");
        await DeployAsync("A", "A");
        await AddAsync('A', 3);
    }

    [LongFact]
    public async Task The_list_alone_changes_nothing()
    {
        await DeployAsync("A", "A");
        await AddAsync('A', 1);
        Start("BC", "ABC");
        await DeployAsync("A", "ABC");
        await LoggedAsync($"no replica on {Names("BC")}. To add a node, name it in Joining");
        await LoggedAsync($"formed without {Entry('B')}");
        Assert.Equal("A", Voters('A'));

        await DeployAsync("ABC", "ABC +BC");
        await CompleteAsync("ABC");
        await StopAsync("ABC");
        Start("A", "A");
        await LoggedAsync("Nodes lacks B,C: to remove a node");
        await DeployAsync("AB", "AB");
        await LoggedAsync("Nodes lacks C, which the store still counts");
        Assert.Equal("A,B,C", Voters('A'));
        await AddAsync('B', 2);
    }

    [LongFact]
    public async Task A_running_silo_keeps_its_replica_and_a_dead_one_is_replaced()
    {
        await DeployAsync("ABC", "ABC");
        await AddAsync('B', 1);
        Start("D", "ABCD +D -B");
        foreach (var silo in "AC") await DeployAsync($"{silo}", "ABCD +D -B");
        await LoggedAsync($"restart {Names("B")} with the same Leaving");
        Assert.Equal("A,B,C", Voters('A'));
        await StopAsync("B");
        await CompleteAsync("ACD");
        await _silos['D'].Starting.Soon();

        Start("B", "ABC");
        var error = await Assert.ThrowsAsync<OrleansConfigurationException>(() => _silos['B'].Starting.Soon());
        Assert.Contains("was removed from the store", error.Message);
        await StopAsync("ABCD");
        await DeployAsync("CD", "A_CD");
        await AddAsync('D', 2);

        // The place of the removed node is used again.
        Directory.Delete(_folder["B"], recursive: true);
        await DeployAsync("ABCD", "ABCD +B -A", awaited: "BCD");
        await CompleteAsync("BCD");
        await AddAsync('B', 3);
    }

    [LongFact]
    public async Task With_TLS_an_application_grows_and_moves_without_HTTP()
    {
        UseTls();
        await DeployAsync("A", "A");
        await AddAsync('A', 1);
        await DeployAsync("ABC", "ABC +BC");
        await CompleteAsync("ABC");
        await StopAsync("ABC");
        Start("A", "ABCD +D -A");
        await DeployAsync("BCD", "ABCD +D -A");
        await CompleteAsync("BCD");
        await AddAsync('D', 2);
        Assert.DoesNotContain("kv node", Logs());
    }

    [LongFact]
    public Task With_TLS_all_hosts_are_exchanged_as_well()
    {
        UseTls();
        return All_hosts_are_exchanged_by_a_rolling_update_while_grains_write();
    }

    [LongFact]
    public async Task All_hosts_are_exchanged_by_a_rolling_update_while_grains_write()
    {
        const string Moving = "ABCDEF +DEF -ABC";
        _hasHttp = true;
        await DeployAsync("ABC", "ABC");
        await AddAsync('A', 1);
        Start("DEF", Moving);
        foreach (var silo in "CBA") await DeployAsync($"{silo}", Moving);
        var round = 1;
        await Poll.UntilAsync("it is complete", async () =>
        {
            await AddAsync('A', ++round);
            return _log.Lines.Any(line => line.Contains($"the store is on {Names("DEF")}."));
        }, state: Logs);
        await Task.WhenAll("DEF".Select(silo => _silos[silo].Starting)).Soon();
        await AddAsync('B', ++round);

        await StopAsync("ABC");
        foreach (var silo in "DEF") await DeployAsync($"{silo}", "___DEF");
        await DeployAsync("A", "___DEF");
        await LoggedAsync("This silo is not in Nodes and holds no replica");
        await AddAsync('A', ++round);
    }

    /// <summary>The store ends with either of two nodes, so the other silo must deactivate its grains.</summary>
    [Fact]
    public async Task A_stop_without_any_time_left_ends_without_an_exception()
    {
        await DeployAsync("AB", "AB");
        await AddAsync('A', 1);
        Assert.True(_silos.Remove('A', out var silo));
        await using var host = (IAsyncDisposable)silo.Host;
        Assert.Null(await Record.ExceptionAsync(() => silo.Host.StopAsync(new CancellationToken(true)).Soon()));
    }

    [Fact]
    public async Task A_folder_at_another_place_of_the_list_fails_the_start()
    {
        Start("B", "AB");
        await LoggedAsync("The replica of this silo is node B");
        await StopAsync("B");
        var error = await Assert.ThrowsAsync<OrleansConfigurationException>(() => DeployAsync("B", "B"));
        Assert.Contains("keep the place of a former node with \"\"", error.Message);
    }

    [Theory]
    [InlineData("AB +C", "but not in Nodes")]
    [InlineData("AB -C", "but not in Nodes")]
    [InlineData("A_ -_", "but not in Nodes")]
    [InlineData("AB +B -B", "in both Joining and Leaving")]
    [InlineData("AB -AB", "0 entries that are not in Leaving")]
    [InlineData("A__________________________", "room for 26")]
    [InlineData("BC", "or set HttpPort")]
    public async Task A_mistake_in_the_lists_fails_the_start(string deployment, string advice) => Assert.Contains(
        advice, (await Assert.ThrowsAsync<OrleansConfigurationException>(() => DeployAsync("A", deployment))).Message);

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        output.WriteLine(Logs());
        await StopAsync(string.Concat(_silos.Keys));
        _folder.Dispose();
        Assert.True(_fatalErrors.IsEmpty, string.Join('\n', _fatalErrors));
    }

    void IDisposable.Dispose() => GC.SuppressFinalize(this);

    ILogger ILoggerProvider.CreateLogger(string categoryName) => _log;

    bool IFatalErrorHandler.IsUnexpected(Exception exception) => true;

    /// <summary>Orleans would end the process, and with it all tests and this one's output.</summary>
    void IFatalErrorHandler.OnFatalException(object? sender, string? context, Exception? exception) =>
        _fatalErrors.Enqueue($"{sender} in {context}: {exception}");

    private void UseTls()
    {
        _hasTls = true;
        TestCertificates.Create(_folder.Path, "shop", "ABCDEF");
    }

    private string Entry(char silo) => silo == '_' ? "" : $"127.0.0.1:{_ports + silo - 'A'}";

    private string Names(string silos) => string.Join(", ", silos.Select(silo => $"{silo} ({Entry(silo)})"));

    private string Voters(char silo) =>
        $"{_silos[silo].Host.Services.GetRequiredService<EmbeddedNode>().Host.Replicas.Quorum.Members}";

    private string Logs() => string.Join('\n', _log.Lines);

    private Task<TimeSpan> LoggedAsync(string text) =>
        Poll.UntilAsync($"'{text}' is logged", () => _log.Lines.Any(line => line.Contains(text)), state: Logs);

    private Task<TimeSpan> CompleteAsync(string silos) => LoggedAsync($"complete: the store is on {Names(silos)}.");

    /// <summary>Each of some grains must have had all earlier rounds.</summary>
    /// <remarks>
    /// Each concurrent call takes a TLS handshake with every node that it tries, and here six hosts share the
    /// processors of one.
    /// </remarks>
    private Task AddAsync(char silo, long round)
    {
        var grains = _silos[silo].Host.Services.GetRequiredService<IGrainFactory>();
        var together = new ParallelOptions { MaxDegreeOfParallelism = _hasTls && _hasHttp ? 4 : Grains };
        return Parallel.ForAsync(0, Grains, together, async (key, _) =>
            Assert.Equal(round, await grains.GetGrain<ISavingsGrain>($"{key}").AddAsync(1).Soon()));
    }

    private async Task DeployAsync(string silos, string deployment, string? awaited = null)
    {
        await StopAsync(silos);
        Start(silos, deployment);
        var starting = Task.WhenAll((awaited ?? silos).Select(silo => _silos[silo].Starting));
        await Poll.UntilAsync($"{silos} have started as {deployment}", () => starting.IsCompleted, state: Logs);
        await starting;
    }

    private Task StopAsync(string silos) => Task.WhenAll(silos.Select(async letter =>
    {
        if (!_silos.Remove(letter, out var silo)) return;
        if (!silo.Starting.IsCompleted) await silo.Stop.CancelAsync();
        await silo.Starting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (silo.Starting.IsCompletedSuccessfully) await silo.Host.StopAsync();
        await ((IAsyncDisposable)silo.Host).DisposeAsync();
    }).ToList()).Soon();

    private void Start(string silos, string deployment)
    {
        foreach (var letter in silos)
        {
            var builder = Host.CreateEmptyApplicationBuilder(new());
            builder.Logging.AddProvider(this).SetMinimumLevel(LogLevel.Warning)
                .AddFilter("OrleansKv", LogLevel.Information);
            builder.Services.AddSingleton<IFatalErrorHandler>(this);
            var host = builder.UseOrleans(silo => silo
                .Configure<ClusterOptions>(o => (o.ServiceId, o.ClusterId) = ("shop", "blue"))
                .ConfigureEndpoints(IPAddress.Loopback, FreePorts.Next(), gatewayPort: 0)
                .UseOrleansKv(o => Configure(o, letter, deployment))).Build();
            var stop = new CancellationTokenSource();
            _silos.Add(letter, new(host, host.StartAsync(stop.Token), stop));
        }
    }

    private void Configure(OrleansKvEmbeddedOptions o, char self, string deployment)
    {
        foreach (var part in deployment.Split(' '))
        {
            var list = part[0] switch { '+' => o.Joining, '-' => o.Leaving, _ => o.Nodes };
            foreach (var silo in part.TrimStart('+', '-')) list.Add(Entry(silo));
        }
        (o.Self, o.DataFolder) = (Entry(self), _folder[$"{self}"]);
        if (_hasHttp) o.HttpPort = _ports + Letters + deployment.TrimStart('_')[0] - 'A';
        if (_hasTls) (o.CertificateFolder, o.CertificateCluster) = (_folder.Path, "shop");
        if (_hasTls && _hasHttp) o.Token = new('t', 32);
    }

    private sealed record Silo(IHost Host, Task Starting, CancellationTokenSource Stop);
}
