using OrleansKv.Client.Tests.Support;

namespace OrleansKv.Client.Tests;

/// <summary>docs/proxy.md, What the clients do.</summary>
public sealed class ProxyLimitTests
{
    private const string Page = "<title>Too large</title>";

    private static readonly BatchOperation[] TwoDeletes =
        [new BatchOperation.Delete("a"), new BatchOperation.Delete("b")];

    [Fact]
    public async Task A_batch_is_split_and_keeps_its_order_and_results()
    {
        await using var cluster = await KvCluster.StartAsync();
        cluster.A.Fault = async (context, next) =>
        {
            if (context.Request.ContentLength > 1000) context.Response.StatusCode = 413;
            else await next();
        };
        var fits = new Value(new byte[1000], Value.Binary);
        var results = await cluster.Client().BatchAsync(
        [
            new BatchOperation.Set("a", fits),
            new BatchOperation.Set("a", fits, WriteOptions.IfRevision(7)),
            new BatchOperation.Set("a", new(new byte[1001], Value.Binary)),
            new BatchOperation.Get("a"),
        ]);
        Assert.Equal(new BatchResult.Written(new WriteResult.Committed(1, true)), results[0]);
        Assert.Equal(new BatchResult.Written(new WriteResult.ConditionFailed(1)), results[1]);
        Assert.Equal("proxy-limit", Assert.IsType<BatchResult.Refused>(results[2]).Reason.Type);
        Assert.Equal(new BatchResult.Read(new ReadResult.Found(fits, 1, null)), results[3]);
    }

    [Theory]
    [InlineData(413)]
    [InlineData(414)]
    [InlineData(431)]
    public async Task A_transaction_is_neither_split_nor_retried(int status)
    {
        using var network = new Scripted().ThenBody(status, Page);
        using var client = network.Client(nodes: 2);
        var refusal = await Assert.ThrowsAsync<RequestRefusedException>(
            () => network.RunAsync(client.TryTransactAsync(new Transaction().Then(TwoDeletes))));
        Assert.Equal((status, "proxy-limit", 1), (refusal.Status, refusal.Type, network.Sent.Count));
    }

    [Fact]
    public async Task A_batch_whose_answer_was_lost_is_not_sent_again_in_parts()
    {
        using var network = new Scripted().Then(504).ThenBody(413, Page);
        using var client = network.Client();
        var results = await network.RunAsync(client.BatchAsync(TwoDeletes));
        Assert.All(results, result => Assert.True(result is BatchResult.Written(WriteResult.Unknown)));
        Assert.Equal(2, network.Sent.Count);
    }

    [Fact]
    public async Task The_parts_of_a_batch_share_its_deadline()
    {
        using var network = new Scripted().ThenBody(413, Page).ThenHang();
        using var client = network.Client();
        var results = await network.RunAsync(client.BatchAsync(TwoDeletes, TimeSpan.FromSeconds(1)));
        Assert.True(results is [BatchResult.Written(WriteResult.Unknown), BatchResult.Written(WriteResult.NotApplied)]);
        Assert.Equal(2, network.Sent.Count);
    }
}
