using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using OrleansKv.Hosting.Network;

namespace OrleansKv.Hosting.Tests;

public sealed class ConnectionLimitTests
{
    private readonly ConnectionLimit _limit = new(max: 3, reserve: 1);
    private readonly List<string> _closed = [];

    [Fact]
    public void The_connection_that_has_been_idle_longest_is_closed_for_a_new_one()
    {
        var (a, b, _) = (Open("a"), Open("b"), Open("c"));
        Request(a).SetResult(); // now b has been idle longest
        Open("d");
        Assert.Equal(["b"], _closed);
        b.End.SetResult();
        Open("e");
        Assert.Equal(["b", "c"], _closed);
    }

    [Fact]
    public void A_busy_connection_is_not_closed_and_too_many_of_them_close_the_new_one()
    {
        var busy = new[] { "a", "b", "c" }.Select(name => Request(Open(name))).ToArray();
        Assert.NotNull(Request(Open("reserve")));
        Open("refused");
        Assert.Equal(["refused"], _closed);
        busy[1].SetResult();
        Open("next");
        Assert.Equal(["refused", "b"], _closed);
    }

    /// <summary>With the reserve for when all are busy.</summary>
    [Theory]
    [InlineData(10_000, 512, 512)]
    [InlineData(500, 512, 512)]
    [InlineData(100, 512, 164)]
    [InlineData(256, 32, 32)]
    public void There_are_never_more_connections_than_the_process_may_have(int configured, int files, int expected)
    {
        var limit = ConnectionLimit.Within(configured, files);
        for (var i = 0; i < 600; i++)
        {
            var connection = new Connection(() => _closed.Add("refused"));
            if (limit.TryAdmit(connection.Context)) Request(connection, limit);
        }
        Assert.Equal(600 - expected, _closed.Count);
    }

    [Fact]
    public void A_connection_that_has_ended_makes_room()
    {
        foreach (var i in Enumerable.Range(0, 10)) Open($"{i}").End.SetResult();
        Assert.Empty(_closed);
    }

    private Connection Open(string name)
    {
        var connection = new Connection(() => _closed.Add(name));
        if (_limit.TryAdmit(connection.Context))
            _ = ConnectionLimit.Release(_ => connection.End.Task)(connection.Context);
        return connection;
    }

    /// <returns>Ends the request.</returns>
    private TaskCompletionSource Request(Connection connection, ConnectionLimit? limit = null)
    {
        var end = new TaskCompletionSource();
        _ = (limit ?? _limit).Before(_ => end.Task)(new DefaultHttpContext(connection.Context.Features));
        return end;
    }

    private sealed class Connection(Action onAbort)
    {
        public TaskCompletionSource End { get; } = new();

        public ConnectionContext Context { get; } = new Aborted(onAbort);
    }

    private sealed class Aborted(Action onAbort) : DefaultConnectionContext
    {
        public override IFeatureCollection Features { get; } = new FeatureCollection();

        public override void Abort(ConnectionAbortedException abortReason) => onAbort();
    }
}
