using System.Collections.Concurrent;
using Microsoft.Extensions.Time.Testing;
using OrleansKv.Client.Tests.Support;

namespace OrleansKv.Client.Tests.Overload;

/// <summary>The HTTP client with callers that do not wait.</summary>
public sealed class FloodTests
{
    private readonly FakeTimeProvider _time = new();

    [Fact, Tier(2)]
    public async Task Thousands_of_calls_share_a_bounded_number_of_connections_and_are_each_applied_once()
    {
        await using var cluster = await KvCluster.StartAsync();
        var connections = new ConcurrentDictionary<string, bool>();
        cluster.A.Fault = (context, next) =>
        {
            connections[context.Connection.Id] = true;
            return next();
        };
        var client = cluster.Client();
        await Task.WhenAll(Enumerable.Range(0, 5000).Select(_ => client.IncrementAsync("n"))).Soon();
        Assert.Equal("5000", await client.GetStringAsync("n"));
        Assert.InRange(connections.Count, 1, 500);
    }

    [Fact]
    public async Task A_node_is_probed_for_an_overdue_call_only_once_it_answers_no_others()
    {
        await using var cluster = await KvCluster.StartAsync(2);
        cluster.A.ExemptsStatus = false;
        cluster.A.Fault = (context, next) => context.Request.Path == "/late" ? Faults.Hang(context, next) : next();
        var client = cluster.Client(time: _time);
        _ = client.TryGetAsync("late");
        for (var i = 0; i < 15; i++)
        {
            await client.TryGetAsync("k").Soon();
            _time.Advance(OverdueCalls.Interval);
        }
        Assert.False(WasProbed());

        _time.Advance(OverdueCalls.Interval);
        await Poll.UntilAsync("A is probed", WasProbed);

        bool WasProbed() => cluster.A.Requests.Any(seen => seen.Target == "/_/cluster");
    }
}
