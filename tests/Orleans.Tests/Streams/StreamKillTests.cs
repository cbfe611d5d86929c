using System.Diagnostics;
using OrleansKv.TestKit.Processes;
using Xunit.Abstractions;

namespace OrleansKv.Providers.Tests.Streams;

/// <summary>
/// Silos that hold the store, as processes with producers and subscribers: StreamSilo of bench/GrainState.
/// </summary>
public sealed class StreamKillTests(ITestOutputHelper output) : IAsyncLifetime
{
    private static readonly TimeSpan Patience = 4 * Poll.Patience;

    private readonly TempFolder _folder = new();
    private readonly int _ports = FreePorts.NextRange(20);
    private readonly Dictionary<int, NodeProcess> _silos = [];

    /// <summary>All silos, including those that were killed, for their output.</summary>
    private readonly List<NodeProcess> _all = [];

    private string[] _options = [];

    private string Logs => string.Join('\n', _silos.Values.SelectMany(silo => silo.Errors.TakeLast(15)));

    [LongFact]
    public async Task No_acknowledged_event_is_lost_or_overtaken_when_silos_are_killed_and_a_node_is_replaced()
    {
        Start(0, 1, 2);
        await SendAsync(20_000);
        foreach (var silos in new int[][] { [1], [0, 1, 2], [0] })
        {
            await Task.WhenAll(silos.Select(silo => _silos[silo].KillAsync()));
            if (silos.Length == 1) await SendAsync(5_000);
            Start(silos);
            await SendAsync(20_000);
        }
        await Task.WhenAll(_silos.Values.Select(silo => silo.KillAsync()));
        _options = ["--replace", "1"];
        Start(0, 2, 3);
        await Poll.UntilAsync(
            "the change is complete",
            () => _silos.Values.Any(silo => silo.Errors.Any(line => line.Contains("is complete"))),
            Patience, () => Logs);
        await SendAsync(5_000);
        // The new node is now needed for a majority.
        await _silos[0].KillAsync();
        await SendAsync(5_000);
        await CheckAsync();
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        foreach (var silo in _all)
        {
            await silo.KillAsync();
            silo.Dispose();
        }
        _folder.Dispose();
    }

    private void Start(params int[] silos)
    {
        var built = new DirectoryInfo(AppContext.BaseDirectory);
        var program = Path.Combine(
            Repository.Root, "bench", "GrainState", "bin", built.Parent!.Name, built.Name, "OrleansKv.GrainState.dll");
        string[] common = [_folder.Path, "stream-silo", "--ports", $"{_ports}", .. _options];
        foreach (var silo in silos)
            _all.Add(_silos[silo] = new(
                new("dotnet", [program, .. common, "--silo", $"{silo}"]),
                start => Process.Start(start)!));
    }

    private IEnumerable<string> Lines(string kind) =>
        _all.SelectMany(silo => silo.Output).Where(line => line.StartsWith(kind, StringComparison.Ordinal));

    /// <summary>The highest number of each producer.</summary>
    private Dictionary<string, int> Highest(params string[] kinds) => kinds.SelectMany(Lines)
        .Select(line => line.Split(' ')).GroupBy(words => words[1], words => int.Parse(words[2]))
        .ToDictionary(producer => producer.Key, producer => producer.Max());

    private async Task SendAsync(int more)
    {
        var goal = Lines("sent").Count() + more;
        var took = await Poll.UntilAsync(
            $"{goal} events are sent", () => Task.FromResult(Lines("sent").Count() >= goal), Patience, () => Logs);
        output.WriteLine($"{more} events in {took.TotalSeconds:0.0} s");
    }

    /// <summary>Without gaps, a subscriber that has a producer's last event has all of them.</summary>
    private async Task CheckAsync()
    {
        var sent = Highest("sent");
        await Poll.UntilAsync(
            "every acknowledged event has arrived",
            () => Task.FromResult(
                Highest("got", "again") is var got && sent.All(p => got.GetValueOrDefault(p.Key) >= p.Value)),
            Patience, () => Logs);
        Assert.Empty(Lines("gap"));
        output.WriteLine($"{sent.Values.Sum()} events acknowledged, {Lines("again").Count()} delivered again");
    }
}
