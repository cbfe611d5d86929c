using System.Diagnostics;
using OrleansKv.Faults.Network;

namespace OrleansKv.Faults.Machines;

/// <summary>
/// kv1, kv2 and kv3, set up as docs/installing.md describes it, and the machine of their operator.
/// </summary>
public sealed class ThreeMachines : IAsyncLifetime
{
    /// <summary>The heading of the steps that set up the cluster.</summary>
    internal const string Setup = "From nothing to a running cluster";

    private const string Domain = "example.com";

    private readonly TempFolder _folder = new();
    private readonly Dictionary<string, string> _addresses = [];
    private readonly Dictionary<string, Machine> _machines = [];
    private TestNetwork _network = null!;

    internal Machine Operator { get; private set; } = null!;

    /// <summary>Replaces the first step of the setup, to install another archive than today's.</summary>
    internal Block? FirstStep { get; init; }

    /// <summary>How long each block of the page took.</summary>
    internal List<string> Times { get; } = [];

    internal Machine this[string name] => _machines[name];

    internal IEnumerable<Machine> All => _machines.Values.Append(Operator);

    private string Hosts => _folder["hosts"];

    public async Task InitializeAsync()
    {
        if (Machine.Missing is not null) return;
        _network = new(1, nodes: 4);
        Directory.CreateDirectory(_folder["wire"]);
        Operator = NewMachine(TestNetwork.Clients, "operator");
        await Task.WhenAll(
            AddAsync("A", "kv1"), AddAsync("B", "kv2"), AddAsync("C", "kv3"), Operator.PowerOnAsync());
        var steps = OperatorsPage.Of(Setup);
        await FollowAsync(Setup, [FirstStep ?? steps[0], .. steps.Skip(1)]);
    }

    public async Task DisposeAsync()
    {
        if (_network is not null)
        {
            await Task.WhenAll(All.Select(machine => machine.DisposeAsync().AsTask()));
            _network.Dispose();
        }
        _folder.Dispose();
    }

    /// <summary>Executes the commands of a part of the page, each block on its machines.</summary>
    /// <param name="blocks">The blocks to run; null: all under the heading.</param>
    internal async Task FollowAsync(string heading, IEnumerable<Block>? blocks = null)
    {
        foreach (var block in blocks ?? OperatorsPage.Of(heading))
        {
            var since = Stopwatch.GetTimestamp();
            if (block.Where.StartsWith("your own machine", StringComparison.Ordinal)) await AtOperatorAsync(block);
            else if (block.Where.Contains("then", StringComparison.Ordinal))
                foreach (var name in NamesIn(block)) await _machines[name].RunAsync(block.Commands);
            else await Task.WhenAll(NamesIn(block).Select(name => _machines[name].RunAsync(block.Commands)));
            Times.Add($"{heading}, on {block.Where}: {Stopwatch.GetElapsedTime(since).TotalSeconds:0.0} s");
        }
    }

    /// <summary>The machine is lost. Another one with its name and an empty disk has another address.</summary>
    internal async Task ReplaceAsync(string name)
    {
        await _machines[name].DisposeAsync();
        Directory.Delete(Path.Combine(_folder["wire"], $"{name}.{Domain}"), recursive: true);
        await AddAsync(TestNetwork.Spare, name);
    }

    /// <summary>A fourth machine, with nothing installed.</summary>
    internal Task AddSpareAsync(string name) => AddAsync(TestNetwork.Spare, name);

    /// <summary>A file in the home folder of the operator.</summary>
    internal string FileOfOperator(string name) => Path.Combine(_folder["wire"], Operator.Name, name);

    /// <summary>Connects from the operator's machine.</summary>
    internal async ValueTask<Stream> ConnectAsync(string host, int port, CancellationToken cancellation)
    {
        var socket = _network.NewSocket();
        try
        {
            await socket.ConnectAsync(_addresses[host], port, cancellation);
            return new System.Net.Sockets.NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private IEnumerable<string> NamesIn(Block block) => _machines.Keys.Order().Where(block.IsAt);

    /// <summary>The programs are built already, by the test run.</summary>
    private Task<string> AtOperatorAsync(Block block) => Operator.RunAsync(
        block.Where.Contains("repository", StringComparison.Ordinal)
            ? $"(cd /mnt/repository\n{block.Commands.Replace("archive.sh", "archive.sh --no-build")})"
            : block.Commands);

    private async Task AddAsync(string host, string name)
    {
        var machine = NewMachine(host, name);
        lock (_machines) _machines[name] = machine;
        await machine.PowerOnAsync();
    }

    private Machine NewMachine(string host, string name)
    {
        lock (_addresses)
        {
            _addresses[$"{name}.{Domain}"] = TestNetwork.AddressOf(host);
            var lines = _addresses.Select(known => $"{known.Value} {known.Key} {known.Key.Split('.')[0]}");
            File.WriteAllLines(Hosts, lines.Prepend("127.0.0.1 localhost"));
        }
        return new(_network, host, $"{name}.{Domain}", Hosts, _folder["wire"]);
    }
}
