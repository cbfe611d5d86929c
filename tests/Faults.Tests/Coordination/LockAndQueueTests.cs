using OrleansKv.Client;
using OrleansKv.Faults.Network;
using OrleansKv.Faults.Together;
using Xunit.Abstractions;

namespace OrleansKv.Faults.Coordination;

/// <summary>Judges the histories of locks and queues while real nodes are killed, paused and cut off.</summary>
/// <remarks>docs/internals/testing.md, Locks and queues.</remarks>
public sealed class LockAndQueueTests(ITestOutputHelper output)
{
    [Fact]
    public Task Locks_and_queues_keep_their_promises_through_each_fault() => RunAsync(hasSilos: false, rounds: 1);

    [LongFact]
    public Task They_also_do_with_silos_through_many_faults() => RunAsync(hasSilos: true, rounds: 3);

    private async Task RunAsync(bool hasSilos, int rounds)
    {
        using var network = TestNetwork.Missing is null ? new TestNetwork(Settings.Seed) : null;
        await using var cluster = new LocalCluster(network, hasSilos: hasSilos, membership: "quorum");
        await cluster.StartAsync();
        await using var load = new Workload(cluster.Nodes, network ?? Surroundings.Loopback);
        try
        {
            await load.ProgressAsync();
            for (var round = 0; round < rounds; round++)
            {
                await InjectAsync(node => node.KillAsync(), node => node.Start());
                await InjectAsync(node => Task.Run(node.Pause), node => node.Resume());
                if (network is not null) await InjectAsync(node => Task.Run(() => CutOff(node)), _ => network.Heal());
            }
            Assert.Empty(await load.StopAndJudgeAsync());
        }
        catch
        {
            output.WriteLine(cluster.Log);
            throw;
        }
        finally
        {
            output.WriteLine(network is null ? $"No partitions: {TestNetwork.Missing}.\n{load}" : $"{load}");
        }

        // Each fault hits the only node that the leader uses, and lasts until another leader has written.
        async Task InjectAsync(Func<Node, Task> start, Action<Node> repair)
        {
            var victim = load.LeadersNode;
            await start(victim);
            await Task.WhenAll(
                load.ProgressAsync(),
                Poll.UntilAsync("another leader writes", () => load.LeadersNode != victim, state: load.ToString));
            repair(victim);
            await cluster.JoinedAsync();
        }

        void CutOff(Node node)
        {
            foreach (var other in cluster.AllBut(node)) network!.Between(node.Name, other.Name, Wire.Cut);
        }
    }

    /// <summary>Callers that each use one node, and so meet its faults, and callers that fail over.</summary>
    private sealed class Workload : IAsyncDisposable
    {
        private readonly CancellationTokenSource _stop = new();
        private readonly Callers _callers = new();
        private readonly Dictionary<IKeyValueClient, Node> _pinned = [];
        private readonly HttpKeyValueClient _anyNode;
        private readonly NodeClient[] _impatient;
        private readonly LockLoad _leader, _busy, _broken, _expiring;

        // One queue for each way to take, so that the unknown outcomes of one excuse no loss of another.
        private readonly QueueLoad _client = new("client"), _once = new("once"), _retried = new("retried");

        public Workload(IReadOnlyList<Node> nodes, Surroundings around)
        {
            _leader = new("leader", _stop.Token);
            _busy = new("busy", _stop.Token);
            _broken = new("broken", _stop.Token);
            _expiring = new("expiring", _stop.Token);
            _anyNode = NewClient(nodes, around);
            _impatient = [.. nodes.Select(node => node.NewClient(patience: TimeSpan.FromSeconds(1)))];
            foreach (var node in nodes) _pinned[NewClient([node], around)] = node;

            foreach (var (index, (client, node)) in _pinned.Index())
            {
                Start(() => _leader.LeadAsync(client));
                Start(() => _busy.WriteOnceAsync(client));
                Start(() => _broken.BreakAsync(client));
                Start(() => _client.TakeAsync(client));
                Start(() => _once.TakeOnceAsync(node));
                Start(() => _retried.TakeWithRetriesAsync(_impatient, index));
                foreach (var queue in Queues) Start(() => queue.PushAsync(client));
            }
            Start(() => _busy.WriteOnceAsync(_anyNode));
            Start(() => _expiring.OversleepAsync(_anyNode));
            Start(() => _expiring.WriteOnceAsync(_anyNode));
            Start(() => _client.PushAsync(_anyNode));
            for (var i = 0; i < 2; i++) Start(() => _client.TakeAsync(_anyNode));
        }

        public Node LeadersNode => _pinned[_leader.LastWriter!];

        private LockLoad[] Locks => [_leader, _busy, _broken, _expiring];

        private QueueLoad[] Queues => [_client, _once, _retried];

        /// <summary>Returns when the locks were written under, and the queues have delivered, several times.</summary>
        public Task ProgressAsync()
        {
            var before = Counts();
            return Poll.UntilAsync(
                "locks and queues are served",
                () => Counts().Zip(before).All(count => count.First >= count.Second + 3), state: ToString);

            int[] Counts() =>
                [_leader.Committed, _busy.Committed, _broken.Fenced, .. Queues.Select(queue => queue.Delivered)];
        }

        public async Task<List<string>> StopAndJudgeAsync()
        {
            await Poll.UntilAsync("an expired lease has written", () => _expiring.Fenced > 0, state: ToString);
            await _stop.CancelAsync();
            await _callers.StopAsync();
            Assert.False(_callers.HasViolations, $"{_callers}");
            var violations = new List<string>();
            foreach (var load in Locks) violations.AddRange((await load.ReadHistoryAsync(_anyNode)).Violations());
            foreach (var load in Queues) violations.AddRange((await load.DrainAsync(_anyNode)).Violations());
            return violations;
        }

        public async ValueTask DisposeAsync()
        {
            await _stop.CancelAsync();
            await _callers.DisposeAsync();
            foreach (var client in _pinned.Keys.Cast<IDisposable>().Concat(_impatient)) client.Dispose();
            _anyNode.Dispose();
            _stop.Dispose();
        }

        public override string ToString() => string.Join<object>('\n', [.. Locks, .. Queues, _callers]);

        private static HttpKeyValueClient NewClient(IEnumerable<Node> nodes, Surroundings around)
        {
            var options = new OrleansKvHttpOptions
            {
                CreateHandler = () => new SocketsHttpHandler
                {
                    UseProxy = false,
                    ConnectTimeout = TimeSpan.FromSeconds(2),
                    ConnectCallback = (context, cancellation) => NodeClient.ConnectAsync(around, context, cancellation),
                },
            };
            foreach (var node in nodes) options.Nodes.Add(node.Http);
            return new(options);
        }

        private void Start(Func<Task> round) => _callers.Start("calls", 1, every: 50, round);
    }
}
