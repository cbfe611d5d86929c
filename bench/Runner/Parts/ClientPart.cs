using System.Diagnostics;
using OrleansKv.Client;
using OrleansKv.Load;
using OrleansKv.Runner.Systems;

namespace OrleansKv.Runner.Parts;

/// <summary>
/// The .NET client, 64 of them: what going to the key's owner gains, how long transfers among few accounts take, and
/// who waits when a node fails under them.
/// </summary>
internal static class ClientPart
{
    private const int Clients = 64;

    private static readonly string[] Accounts = [.. Enumerable.Range(0, 8).Select(i => $"accounts/{i}")];
    private static readonly Value Bytes = new(new byte[Workload.DefaultValueBytes], Value.Binary);

    public static async Task RunAsync(Options options)
    {
        using var store = new StoreCluster(options);
        await store.StartAsync();
        var turn = TimeSpan.FromSeconds(options.Seconds);
        await ComparePutsAsync(store, options, turn);
        using var all = new Group(store, Clients, o => o.PreferOwner = false);
        using (var few = new Group(store, 3, o => o.PreferOwner = false))
            await few.RunAsync(TimeSpan.FromSeconds(options.WarmSeconds / 8.0), UpdateAsync); // compiles the path
        Console.WriteLine($"  guarded transfers: {await all.RunAsync(2 * turn, IncrementsAsync)}");
        foreach (var clients in (int[])[1, 3, Clients])
        {
            using var group = new Group(store, clients, _ => { }) { Callers = Clients };
            var measured = await group.RunAsync(2 * turn, UpdateAsync);
            Console.WriteLine($"  transfers by UpdateManyAsync, callers that share {clients} clients: {measured}");
        }
        var victim = store.Servers.Last();
        await FailAsync(store, "paused", victim.Freeze, turn);
        victim.Thaw();
        await all.RunAsync(2 * turn, IncrementsAsync);
        await FailAsync(store, "killed", victim.Kill, turn);
    }

    private static async Task ComparePutsAsync(StoreCluster store, Options options, TimeSpan turn)
    {
        using Group owners = new(store, Clients, _ => { }), staying = new(store, Clients, o => o.PreferOwner = false);
        foreach (var group in new[] { staying, owners })
            await group.RunAsync(TimeSpan.FromSeconds(options.WarmSeconds / 8.0), PutAsync);
        await CheckOwnerAsync(store, owners);
        var ratios = new List<double>();
        for (var round = 0; round < options.Rounds; round++)
        {
            var rates = new Dictionary<Group, double>();
            foreach (var group in round % 2 == 0 ? new[] { owners, staying } : [staying, owners])
            {
                var (nodes, own) = (NodeSeconds(), Environment.CpuUsage.TotalTime);
                var load = (await group.RunAsync(turn, PutAsync)).Load;
                var puts = (rates[group] = load.Rate) * load.Seconds;
                Console.WriteLine(
                    $"  puts at {(group == owners ? "the owner" : "any node")}: {load.Rate:N0}/s; CPU for each: "
                    + $"{(NodeSeconds() - nodes) * 1e6 / puts:N0} us in the nodes, "
                    + $"{(Environment.CpuUsage.TotalTime - own).TotalMicroseconds / puts:N0} us in the clients");
            }
            ratios.Add(rates[owners] / rates[staying]);
        }
        Console.WriteLine($"  at the owner beside any node: {Comparison.Describe(ratios)}");

        double NodeSeconds() => store.Servers.Sum(server => server.CpuSeconds);

        Task PutAsync(IKeyValueClient client) =>
            client.SetBytesAsync(Protocol.KeyName(Random.Shared.NextInt64(options.Keys)), Bytes.Bytes);
    }

    /// <summary>
    /// Prints the share of puts that reach a key's owner, to show that the compared clients really differ.
    /// </summary>
    private static async Task CheckOwnerAsync(StoreCluster store, Group owners)
    {
        var key = Enumerable.Range(0, 100).Select(i => $"owned/{i}").First(key => store.IsServedBy(key, 0));
        using var first = new HttpKeyValueClient(new OrleansKvHttpOptions { Nodes = { $"{store.Nodes[0]}" } });
        var before = (await first.GetStatusAsync()).Process!.Requests;
        var load = (await owners.RunAsync(TimeSpan.FromSeconds(0.5), client => client.SetAsync(key, 1))).Load;
        var served = (await first.GetStatusAsync()).Process!.Requests - before;
        Console.WriteLine($"  puts of one key that were sent to its owner: {served / (load.Rate * load.Seconds):P0}");
    }

    /// <summary>The last node fails after a second. Only the clients of the others are measured.</summary>
    private static async Task FailAsync(StoreCluster store, string how, Action fail, TimeSpan turn)
    {
        var last = store.Nodes.Count - 1;
        var other = Enumerable.Range(0, 100).Select(i => $"other/{i}").First(key => !store.IsServedBy(key, last));
        using Group doomed = new(store, 8, Fixed, last), transfers = new(store, 16, Fixed, 0, 1);
        using Group readers = new(store, 2, Fixed, 0, 1), writers = new(store, 2, Fixed, 0, 1);
        var time = TimeSpan.FromSeconds(1) + turn;
        Task<Measured>[] runs =
        [
            doomed.RunAsync(time, IncrementsAsync), transfers.RunAsync(time, IncrementsAsync),
            readers.RunAsync(time, SumAsync),
            writers.RunAsync(time, client => client.SetBytesAsync(other, Bytes.Bytes)),
        ];
        await Task.Delay(TimeSpan.FromSeconds(1));
        fail();
        var ended = await Task.WhenAll(runs);
        Console.WriteLine(
            $"  a node {how}\n    transfers: {ended[1]}\n    reads of all accounts, with one sum: {ended[2]}\n"
            + $"    puts of another key: {ended[3]}");

        static void Fixed(OrleansKvHttpOptions options) =>
            (options.LearnNodes, options.Retry.Deadline) = (false, TimeSpan.FromSeconds(3));
    }

    private static string[] TwoAccounts()
    {
        var from = Random.Shared.Next(Accounts.Length);
        return [Accounts[from], Accounts[(from + Random.Shared.Next(1, Accounts.Length)) % Accounts.Length]];
    }

    /// <summary>The accounts begin at 0, and have a credit line.</summary>
    private static Task IncrementsAsync(IKeyValueClient client)
    {
        var two = TwoAccounts();
        return client.TransactAsync(new Transaction()
            .If(two[0], Condition.AtLeast(-100))
            .Then(new BatchOperation.Increment(two[0], -1), new BatchOperation.Increment(two[1])));
    }

    private static Task UpdateAsync(IKeyValueClient client)
    {
        var two = TwoAccounts();
        return client.UpdateManyAsync(two, keys =>
        {
            keys.Set(two[0], keys.Get<long>(two[0]) - 1);
            keys.Set(two[1], keys.Get<long>(two[1]) + 1);
        });
    }

    private static async Task SumAsync(IKeyValueClient client)
    {
        if ((await client.GetManyAsync<long>(Accounts)).Sum(account => account?.Value ?? 0) is not 0 and var sum)
            throw new BenchException($"The accounts sum up to {sum}, not to 0.");
    }

    private sealed record Measured(LoadResult Load)
    {
        public override string ToString() =>
            $"{Load.Rate:N0}/s, median {Load.Latencies.Milliseconds(0.5):N0} ms, "
            + $"slowest {Load.Latencies.Max / 1000:N0} ms, {Load.Errors} errors";
    }

    /// <summary>Clients that each have one address, of these nodes or of all in turn.</summary>
    private sealed class Group(
        StoreCluster store, int count, Action<OrleansKvHttpOptions> configure, params int[] nodes) : IDisposable
    {
        private readonly HttpKeyValueClient[] _clients = [.. Enumerable.Range(0, count).Select(i =>
        {
            var node = nodes.Length > 0 ? nodes[i % nodes.Length] : i % store.Nodes.Count;
            var options = new OrleansKvHttpOptions { Nodes = { $"{store.Nodes[node]}" } };
            configure(options);
            return new HttpKeyValueClient(options);
        })];

        /// <summary>The number of concurrent callers, which share the clients.</summary>
        public int Callers { get; init; } = count;

        public async Task<Measured> RunAsync(TimeSpan time, Func<IKeyValueClient, Task> call)
        {
            var (start, latencies, errors) = (Stopwatch.GetTimestamp(), new Histogram(), 0);
            await Task.WhenAll(Enumerable.Range(0, Callers).Select(caller => Task.Run(async () =>
            {
                while (Stopwatch.GetTimestamp() is var begin && Stopwatch.GetElapsedTime(start) < time)
                    try
                    {
                        await call(_clients[caller % _clients.Length]);
                        lock (latencies) latencies.Record((long)Stopwatch.GetElapsedTime(begin).TotalMicroseconds);
                    }
                    catch (KeyValueException)
                    {
                        Interlocked.Increment(ref errors);
                    }
            })));
            return new(new(start, Stopwatch.GetElapsedTime(start).TotalSeconds, latencies, errors));
        }

        public void Dispose() => Array.ForEach(_clients, client => client.Dispose());
    }
}
