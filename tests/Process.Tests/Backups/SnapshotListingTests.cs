using System.Diagnostics;
using System.Text.Json;
using OrleansKv.Client;
using Xunit.Abstractions;

namespace OrleansKv.Processes;

/// <summary>docs/http.md, Snapshots: listings and exports of real nodes, during transfers between accounts.</summary>
[Collection(BareCollection.Name)]
[Tier(2)]
public sealed class SnapshotListingTests(BareCluster shared, ITestOutputHelper output) : ClusterTest(output)
{
    private const int Opening = 100;

    private static readonly int Accounts = Effort.Of(usually: 3000, inLongRuns: 100_000);
    private static readonly KeyRange Snapshot = new() { Prefix = "accounts/", Consistency = Consistency.Snapshot };

    private int _transfers;

    [LongFact]
    public async Task Sums_stay_right_during_transfers_while_a_node_is_killed_is_down_and_returns()
    {
        var cluster = await WholeAsync(shared);
        var options = new OrleansKvHttpOptions();
        foreach (var node in cluster.Nodes) options.Nodes.Add(node.Http);
        using var client = new HttpKeyValueClient(options);
        await OpenAccountsAsync(client);
        using var stop = new CancellationTokenSource();
        var transfers = Enumerable.Range(0, 16).Select(seed => TransferAsync(client, new(seed), stop.Token)).ToArray();
        try
        {
            await ExpectRightSumsAsync("all are up", cluster, client);

            // A makes the cuts, and has one of the snapshots of this listing.
            var first = await client.ListPageAsync(ListQuery.Of(Snapshot, 1000), values: true);
            await cluster.A.KillAsync();
            var entries = first.Entries.ToList();
            for (var page = first; page.Cursor is not null; entries.AddRange(page.Entries))
                page = await client.ListPageAsync(ListQuery.Of(Snapshot, 1000) with { After = page.Cursor }, true);
            ExpectRight(entries.Select(BalanceOf));

            await ExpectRightSumsAsync("A is down", cluster, client);
            cluster.A.Start();
            await ExpectRightSumsAsync("A starts", cluster, client);
            await cluster.A.ReadyAsync();
            await ExpectRightSumsAsync("A is back", cluster, client);
        }
        finally
        {
            await stop.CancelAsync();
            await Task.WhenAll(transfers);
        }
    }

    /// <summary>Reads all accounts concurrently in every way, once transfers are seen to run.</summary>
    private async Task ExpectRightSumsAsync(string when, LocalCluster cluster, IKeyValueClient client)
    {
        var before = Volatile.Read(ref _transfers);
        await Poll.UntilAsync("transfers run", () => Volatile.Read(ref _transfers) > before + 50);
        var began = Stopwatch.GetTimestamp();
        var forward = client.ListRangeAsync(Snapshot, values: true).ToListAsync();
        var backward = client.ListRangeAsync(Snapshot with { Descending = true }, values: true).ToListAsync();
        var count = client.CountAsync(Snapshot);
        var export = await KvCommand.RunAsync(cluster.Home, "export --prefix accounts/");
        Assert.True(export.Code == 0, $"kv export ended with {export}");
        ExpectRight(export.Output.Split('\n').Select(line => JsonElement.Parse(line).GetProperty("value").GetInt64()));
        ExpectRight((await forward).Select(BalanceOf));
        ExpectRight((await backward).Select(BalanceOf));
        Assert.Equal(Accounts, await count);
        Print($"{when}: {Stopwatch.GetElapsedTime(began)}, {_transfers - before} transfers");
    }

    private static void ExpectRight(IEnumerable<long> listed)
    {
        var balances = listed.ToList();
        Assert.Equal((Accounts, (long)Accounts * Opening), (balances.Count, balances.Sum()));
        Assert.Contains(balances, balance => balance != Opening);
    }

    private static long BalanceOf(KeyEntry entry) => JsonElement.Parse(entry.Value.Bytes.Span).GetInt64();

    private static string NameOf(int account) => $"accounts/{account:D6}";

    private static async Task OpenAccountsAsync(IKeyValueClient client)
    {
        foreach (var accounts in Enumerable.Range(0, Accounts).Chunk(500))
            await client.TransactAsync(new Transaction().Then(
                accounts.Select(account => new BatchOperation.Set(NameOf(account), Value.FromJson(Opening)))));
    }

    private async Task TransferAsync(IKeyValueClient client, Random random, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            var (from, amount) = (random.Next(Accounts), random.Next(1, 50));
            var to = (from + random.Next(1, Accounts)) % Accounts;
            var transfer = new Transaction().Then(
                new BatchOperation.Increment(NameOf(from), -amount), new BatchOperation.Increment(NameOf(to), amount));
            try
            {
                await client.TransactAsync(transfer, CancellationToken.None);
                Interlocked.Increment(ref _transfers);
            }
            catch (KeyValueException)
            {
                // Whether or not it was applied, the sum is the same.
            }
        }
    }
}
