using Microsoft.Extensions.Logging.Abstractions;
using OrleansKv.Hosting.Network;
using OrleansKv.Replication.Hosts;

namespace OrleansKv.Replication.Peers;

/// <summary>How much memory of a node can be taken through its peer port.</summary>
public sealed class PeerStreamsTests
{
    private static readonly FrameIdentity Identity = new(Guid.NewGuid(), 1);

    [Fact]
    public void Of_too_many_streams_the_oldest_that_never_carried_a_message_ends()
    {
        var (streams, ended) = (new PeerStreams(), new List<int>());
        for (var i = 0; i < PeerStreams.MaxOpen + 3; i++)
        {
            var number = i;
            streams.Add(new(null!, Identity, NullLogger.Instance), () => ended.Add(number));
        }
        Assert.Equal([0, 1, 2], ended);
    }

    [Fact]
    public async Task Replies_that_are_not_read_are_bounded_over_all_streams_and_released_when_one_ends()
    {
        var budget = new SendBudget();
        var senders = Enumerable.Range(0, 20).Select(_ => new FrameSender(Identity, () => default, budget)).ToArray();
        var reply = new PeerReply.ReadDone(new ReadResult.Found(new(new byte[Limits.ValueBytes], ""), 1, null));
        var added = senders.Sum(sender =>
        {
            var count = 0;
            while (sender.TryAdd(1, reply, PeerReplyCodec.Write)) count++;
            return count;
        });
        Assert.Equal(Limits.PeerReplyBytes / Limits.ValueBytes, added);
        Assert.False(senders[^1].TryAdd(1, reply, PeerReplyCodec.Write));

        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            () => senders[0].RunAsync(Stream.Null, new(canceled: true)));
        Assert.True(senders[^1].TryAdd(1, reply, PeerReplyCodec.Write));
    }

    /// <summary>
    /// Unknown connections that open a stream and send nothing do not keep the nodes from connecting.
    /// </summary>
    [Fact]
    public async Task Nodes_stay_connected_while_a_stranger_opens_streams()
    {
        await using var cluster = await HostCluster.FormedAsync("A", "B", "C");
        var strangers = new List<IPeerStream>();
        using var transport = new HttpPeerTransport(NodeId.Parse("A"), cluster.PeerAddress("A"));
        for (var i = 0; i < 4 * PeerStreams.MaxOpen; i++)
            strangers.Add(await transport.OpenAsync(new(Identity, () => default), CancellationToken.None));
        foreach (var node in cluster.Hosts.Keys)
            Assert.IsType<Outcome.Committed>(await cluster.SetAsync(node, "k", node));
        Assert.All(cluster["B"].Status.Nodes, node => Assert.True(node.State is "self" or "up", node.State));
        foreach (var stranger in strangers) await stranger.DisposeAsync();
    }
}
