using System.Diagnostics;
using System.Net;

namespace OrleansKv.Faults.Network;

/// <summary>
/// Host A loses its replica's connections, stores writes that reach no other node, and is killed. It returns after
/// Orleans has drawn its conclusions from their absence. The silos are ReturnSilo of bench/GrainState.
/// </summary>
/// <remarks>docs/grain-state.md, Transactions and journals.</remarks>
public sealed class ReturningSiloTests
{
    /// <summary>How long A runs while it is cut off. Its writes get no answer, so there is no event to await.</summary>
    private static readonly TimeSpan FaultLength = TimeSpan.FromSeconds(2);

    private static readonly string[] Writes = ["pay", "append", "write", "remind"];

    [NetworkFact]
    public Task A_silo_that_returns_with_its_replica_breaks_no_transaction_or_journal() => RunAsync(isEmbedded: true);

    [LongNetworkFact]
    public Task A_server_that_returns_breaks_no_transaction_or_journal() => RunAsync(isEmbedded: false);

    private static async Task RunAsync(bool isEmbedded)
    {
        using var network = new TestNetwork(1);
        await using var cluster = new LocalCluster(network, hasSilos: false);
        if (!isEmbedded) await cluster.StartAsync();
        await using Silo a = Start(cluster.A), b = Start(cluster.B), c = Start(cluster.C);
        await Task.WhenAll(a.SeeSilosAsync(3), b.SeeSilosAsync(3), c.SeeSilosAsync(3));
        foreach (var write in Writes) a.Send($"{write} warm-up event");

        // The payees live at B. The payers, which manage the transactions, and the journals live at A.
        await b.ForAllAsync("payee");
        await a.ForAllAsync("pay");
        await a.ForAllAsync("append", "before");

        // The silo at A keeps its connections to the other silos, but reaches no other node.
        int[] ports = [IPEndPoint.Parse(cluster.A.Peer).Port, IPEndPoint.Parse(cluster.A.Http).Port];
        foreach (var other in cluster.AllBut(cluster.A)) network.Between("A", other.Name, new() { CutPorts = ports });
        foreach (var key in Silo.Keys)
            foreach (var write in Writes)
                a.Send($"{write} {key} stranded");
        await Task.Delay(FaultLength);
        await a.KillAsync();
        if (!isEmbedded) await cluster.A.KillAsync();
        await b.SeeSilosAsync(2);

        // A payee answers once its manager has said what became of the transfer.
        await b.ForAllAsync("payee");
        await b.ForAllAsync("events");
        await b.ForAllAsync("clear");
        var reminders = await b.ForAllAsync("has-reminder");

        network.Heal();
        if (!isEmbedded) await cluster.BringBackAsync(cluster.A);
        await using var returned = Start(cluster.A);
        await returned.SeeSilosAsync(3);

        // A listing at A has an entry chosen wherever its replica differs from the others.
        await returned.CallAsync("count state/");
        await returned.CallAsync("count reminders/");
        await b.ForAllAsync("append", "after");
        await b.ForAllAsync("deactivate");
        var sums = (await c.ForAllAsync("payer")).Zip(await c.ForAllAsync("payee"))
            .Select(pair => int.Parse(pair.First) + int.Parse(pair.Second));
        var found = new Damage(
            HalfTransfers: sums.Count(sum => sum != 0),
            LostEvents: (await c.ForAllAsync("events")).Count(log => log.Split(',') is not ["before", .., "after"]),
            RevivedStates: (await c.ForAllAsync("has-state")).Count(bool.Parse),
            RevivedReminders: (await c.ForAllAsync("has-reminder")).Zip(reminders).Count(r => r.First != r.Second));
        Assert.Equal(new(0, 0, 0, 0), found);

        Silo Start(Node node) => new(network, node, isEmbedded
            ? ["--nodes", string.Join(',', cluster.Nodes.Select(each => each.Peer)), "--self", node.Peer]
            : ["--server", node.Http]);
    }

    private sealed record Damage(int HalfTransfers, int LostEvents, int RevivedStates, int RevivedReminders);

    private sealed class Silo : IAsyncDisposable
    {
        private static readonly TimeSpan Patience = 3 * Poll.Patience;

        private readonly NodeProcess _process;
        private TextWriter _input = TextWriter.Null;
        private int _calls;

        public Silo(TestNetwork network, Node node, string[] store)
        {
            var built = Path.GetRelativePath($"{Repository.Root}/tests/Faults.Tests", AppContext.BaseDirectory);
            var program = Path.Combine(Repository.Root, "bench/GrainState", built, "OrleansKv.GrainState.dll");
            string[] arguments = [program, node.Data, "return-silo", "--silo", node.Silo, .. store];
            _process = new(new ProcessStartInfo("dotnet", arguments) { RedirectStandardInput = true }, start =>
            {
                var process = network.Start(node.Name, start);
                _input = TextWriter.Synchronized(process.StandardInput);
                return process;
            });
        }

        public static IEnumerable<int> Keys => Enumerable.Range(0, 30);

        /// <returns>The id with which the answer begins.</returns>
        public string Send(string command)
        {
            var id = $"{Interlocked.Increment(ref _calls)}";
            _input.WriteLine($"{id} {command}");
            return id;
        }

        /// <summary>Repeats a command until it succeeds, and returns its result.</summary>
        public async Task<string> CallAsync(string command)
        {
            var id = Send(command);
            string[]? answer = null;
            await Poll.UntilAsync($"'{command}' succeeds", () =>
            {
                if (_process.HasExited) Assert.Fail($"The silo has ended.\n{Log()}");
                answer = _process.Output.Select(line => line.Split(' ')).FirstOrDefault(words => words[0] == id);
                if (answer is [_]) id = Send(command);
                return Task.FromResult(answer is [_, _]);
            }, Patience, Log);
            return answer![1];
        }

        public Task<string[]> ForAllAsync(string command, string entry = "") =>
            Task.WhenAll(Keys.Select(key => CallAsync($"{command} {key} {entry}")));

        public Task<TimeSpan> SeeSilosAsync(int count) => Poll.UntilAsync(
            $"{count} silos are active", async () => await CallAsync("silos all") == $"{count}", Patience, Log);

        public Task KillAsync() => _process.KillAsync();

        public async ValueTask DisposeAsync()
        {
            await KillAsync();
            _process.Dispose();
        }

        private string Log() => string.Join('\n', _process.Errors.TakeLast(20));
    }
}
