using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using Xunit.Abstractions;

namespace OrleansKv.Processes;

/// <summary>All clients retry together. The times and bytes are printed, and not asserted.</summary>
/// <remarks>docs/http.md, Retries.</remarks>
[Collection(WholeMachineCollection.Name)]
public sealed class ManyRetriesTests(ITestOutputHelper output)
{
    private const int Clients = 64;
    private const int BatchSize = 1000;

    [LongFact]
    public async Task Batches_that_are_all_retried_after_a_kill_lose_no_operation_and_apply_none_twice()
    {
        await using var cluster = new LocalCluster(membership: "quorum");
        await cluster.StartAsync();
        await Poll.UntilAsync("the log has segments", async () =>
            (await cluster.A.Client.GetAsync("/_/cluster")).Json().GetProperty("featureLevel").GetInt32() >= 5);
        await SendAllAsync(cluster.Nodes, "cold", null, clients: 12);
        await SendAllAsync(cluster.Nodes, "warm", Now);
        await MeasureAsync(cluster, "first attempts", () => SendAllAsync(cluster.Nodes, "first", null));
        await MeasureAsync(cluster, "retries of lost attempts", () => SendAllAsync(cluster.Nodes, "lost", Now));

        var sent = Now;
        var interrupted = Task.WhenAll(Enumerable.Range(0, Clients).Select(async client =>
        {
            using var http = cluster.Nodes[client % 3].NewClient(TimeSpan.FromSeconds(2));
            await http.BatchAsync(Batch("killed", client));
        }));
        await Poll.UntilAsync(
            "they have begun", async () => (await cluster.A.Client.LocalAsync("killed/0/9")).IsSuccess);
        await cluster.B.KillAsync();
        await interrupted;
        await MeasureAsync(cluster, "retries after a kill", () => SendAllAsync([cluster.A, cluster.C], "killed", sent));
    }

    private static long Now => Stopwatch.GetTimestamp();

    private static int StatusOf(JsonElement result) => result.GetProperty("status").GetInt32();

    private static string Batch(string name, int client)
    {
        var operations = Enumerable.Range(0, BatchSize).Select(i =>
            $$"""{"op":"put","key":"{{name}}/{{client}}/{{i}}","value":1,"ifNoneMatch":"*","idempotencyKey":"1"}""");
        return $$"""{"operations":[{{string.Join(',', operations)}}]}""";
    }

    /// <summary>Each put creates its key, so one that ran twice would fail its condition.</summary>
    /// <param name="sent">When the first attempts were sent; null if these are the first.</param>
    /// <returns>The batches that were sent again, because some operations ran out of time.</returns>
    private static async Task<int> SendAllAsync(IReadOnlyList<Node> nodes, string name, long? sent,
        int clients = Clients)
    {
        var again = await Task.WhenAll(Enumerable.Range(0, clients).Select(async client =>
        {
            using var http = nodes[client % nodes.Count].NewClient(Poll.Patience);
            for (var (first, turn) = (sent, 0); ; turn++)
            {
                var (answer, admitted) = await SendUntilAdmittedAsync(http, Batch(name, client), first);
                var failed = answer.GetProperty("results").EnumerateArray().Where(one => StatusOf(one) != 201).ToList();
                if (failed.Count == 0) return turn;
                foreach (var one in failed) Assert.True(turn < 20 && StatusOf(one) is 503 or 504, $"{one}");
                first ??= admitted;
            }
        }));
        return again.Sum();
    }

    /// <summary>A node admits only what it completes in time, so on slow cores it refuses some batches whole.</summary>
    /// <param name="first">When the first attempt was sent; null if this is the first.</param>
    private static async Task<(JsonElement Answer, long Sent)> SendUntilAdmittedAsync(
        NodeClient http, string batch, long? first)
    {
        var began = Now;
        while (true)
        {
            var sent = Now;
            double? age = first is { } since ? Stopwatch.GetElapsedTime(since).TotalSeconds : null;
            var answer = await http.BatchAsync(batch, age);
            if (!answer.IsSurelyNotApplied || !answer.TellsWhenToRetry
                || Stopwatch.GetElapsedTime(began) > Poll.Patience)
                return (answer.MustBe(200).Json(), sent);
            await Task.Delay(TimeSpan.FromSeconds(1));
        }
    }

    private async Task MeasureAsync(LocalCluster cluster, string what, Func<Task<int>> send)
    {
        var (began, bytes) = (Now, Written(cluster.A));
        var again = await send();
        output.WriteLine(
            $"{what}: {Stopwatch.GetElapsedTime(began).TotalSeconds:0.0} s, {again} batches sent again, "
            + $"{(Written(cluster.A) - bytes) / (Clients * BatchSize)} bytes written at A for each operation");
    }

    /// <returns>0 on systems without /proc.</returns>
    private static long Written(Node node) => $"/proc/{node.Process.Id}/io" is var file && File.Exists(file)
        ? long.Parse(
            File.ReadLines(file).First(line => line.StartsWith("wchar", StringComparison.Ordinal)).Split(' ')[1],
            CultureInfo.InvariantCulture)
        : 0;
}
