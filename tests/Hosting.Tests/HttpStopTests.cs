using System.Net.Http.Json;
using System.Text.Json;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using OrleansKv.Hosting.Options;
using OrleansKv.Storage;
using OrleansKv.TestKit.Memory;

namespace OrleansKv.Hosting.Tests;

/// <summary>docs/operations.md, Stopping.</summary>
public sealed class HttpStopTests
{
    [Fact]
    public async Task A_stopping_node_reports_which_operations_of_a_long_batch_it_has_applied()
    {
        using var folder = new TempFolder();
        var (name, address) = (NodeId.Parse("A"), new NodeAddress(FreePorts.NextAddress(), FreePorts.NextAddress()));
        var options = new NodeOptions(
            name, folder.Path, new Dictionary<NodeId, NodeAddress> { [name] = address }, new());
        await using var replica = NodeEnvironment.NewReplica(
            options, RocksStore.Open(folder.Path, name), NullLoggerFactory.Instance, TimeProvider.System, _ => { });
        var (time, store) = (new FakeTimeProvider(), new HookedStore());
        TaskCompletionSource begun = new(), disk = new();
        store.Change = async (_, _, apply) =>
        {
            begun.TrySetResult();
            await disk.Task;
            return await apply();
        };
        using var engine = TestEngine.Over(store, time);
        var log = NullLogger.Instance;
        await using var http = new NodeHttp(options, replica, engine, new([], []), NullLoggerFactory.Instance, log);
        http.Build(new(replica, engine, new(options, replica, engine, log)));
        await http.StartAsync(default);

        using var client = new HttpClient();
        var operations = Enumerable.Repeat(new { op = "increment", key = "n" }, 3);
        var batch = client.PostAsJsonAsync($"http://{address.Http}/_/batch", new { operations });
        await begun.Task.Soon();
        var stopping = http.StopAsync();
        await Poll.UntilAsync("no further operation may start", () =>
        {
            time.Advance(TimeSpan.FromMilliseconds(200));
            return engine.Admission.IsStopping;
        });
        time.Advance(TimeSpan.FromMilliseconds(options.Timing.Operation));
        disk.SetResult();

        using var answer = JsonDocument.Parse(await (await batch.Soon()).Content.ReadAsStringAsync());
        var results = answer.RootElement.GetProperty("results").EnumerateArray();
        Assert.Equal([201, 503, 503], results.Select(result => result.GetProperty("status").GetInt32()));
        await stopping.Soon();
    }
}
