using Microsoft.Extensions.Time.Testing;

namespace OrleansKv.Redis.Tests;

/// <summary>Messages across nodes, and the node as a Sentinel.</summary>
/// <remarks>docs/redis.md, Publish and subscribe, and Failover.</remarks>
public sealed class ChannelTests : RespTest
{
    [Fact]
    public async Task Messages_reach_the_subscribers_of_all_nodes_in_order()
    {
        var (a, b) = (await StartAsync(), await StartAsync());
        var (publisher, near, far) = (await ConnectAsync(a), await ConnectAsync(a), await ConnectAsync(b));
        await near.AskAsync("SUBSCRIBE \"n\\xff\"");
        await far.AskAsync("PSUBSCRIBE n*", "SUBSCRIBE other");
        Assert.Equal(
            @"*4 $2 n\xff :1 $5 other :1 | *1 $5 other | :1",
            await publisher.AskAsync("PUBSUB NUMSUB \"n\\xff\" other", "PUBSUB CHANNELS o*", "PUBSUB NUMPAT"));
        int[] numbers = [.. Enumerable.Range(100, 200)];
        var counts = await publisher.AskAsync([.. numbers.Select(n => $"PUBLISH \"n\\xff\" {n}")]);
        Assert.All(counts.Split(" | "), count => Assert.Equal(":2", count));
        foreach (var n in numbers)
        {
            Assert.Equal($@"*3 $7 message $2 n\xff $3 {n}", await near.ReadAsync());
            Assert.Equal($@"*4 $8 pmessage $2 n* $2 n\xff $3 {n}", await far.ReadAsync());
        }
        await far.AskAsync("PUNSUBSCRIBE");
        Assert.Equal(":0", await publisher.AskAsync("PUBLISH news x"));
    }

    [Fact]
    public async Task Sharded_channels_cross_nodes_and_are_apart_from_the_others()
    {
        var (publisher, subscriber) = (await ConnectAsync(), await ConnectAsync());
        Assert.Matches(
            @"\* :1 \| .* c :1 \| .* d :2 \| .* d :1$",
            await subscriber.AskAsync("PSUBSCRIBE c*", "SSUBSCRIBE c", "SSUBSCRIBE d", "SUNSUBSCRIBE d"));
        Assert.Equal(
            "*1 $1 c | *2 $1 c :1 | *2 $1 c :0 | :1 | :1", await publisher.AskAsync(
                "PUBSUB SHARDCHANNELS", "PUBSUB SHARDNUMSUB c", "PUBSUB NUMSUB c", "SPUBLISH c 1", "PUBLISH c 2"));
        Assert.Equal("*3 $8 smessage $1 c $1 1 | *4 $8 pmessage $2 c* $1 c $1 2", await subscriber.ReadAsync(2));
    }

    [Fact]
    public async Task A_message_of_a_transaction_is_sent_only_after_its_commit()
    {
        var store = new MemoryStore(TimeProvider.System) { BeforeTransaction = _ => new Outcome.NotApplied("") };
        var node = await StartAsync(store);
        var (client, subscriber) = (await ConnectAsync(node), await ConnectAsync(node));
        await subscriber.AskAsync("SUBSCRIBE c");
        Assert.Contains("-TRYAGAIN", await client.AskAsync("MULTI", "PUBLISH c lost", "MSET a 1 b 1", "EXEC"));
        Assert.EndsWith("*2 :1 +OK", await client.AskAsync("MULTI", "PUBLISH c sent", "SET a 1", "EXEC"));
        Assert.EndsWith("sent", await subscriber.ReadAsync());
    }

    [Fact]
    public async Task A_subscriber_that_does_not_read_is_closed_and_logged()
    {
        var time = new FakeTimeProvider();
        var node = await StartAsync(time: time);
        var (publisher, subscriber) = (await ConnectAsync(node), await ConnectAsync(node));
        await subscriber.AskAsync("SUBSCRIBE c");
        await Poll.UntilAsync("it has no subscriber", async () =>
        {
            await publisher.SendAsync(RespClient.Frame("PUBLISH", "c", new('x', 1_000_000)));
            Assert.InRange(node.Admission.Bytes, 0, 2 * Limits.MaxBatchAnswerBytes);
            var reply = publisher.ReadAsync();
            await Poll.UntilAsync("it is answered", () =>
            {
                if (IsDelivering(node, 1_000_000)) time.Advance(EngineLimits.RoomTimeout);
                return reply.IsCompleted;
            });
            return await reply == ":0";
        });
        Assert.EndsWith(RespClient.Closed, await subscriber.ReadAsync(1000));
        Assert.Contains("disconnected the subscriber at 127.0.0.1:", Assert.Single(Warnings.Errors));
    }

    [Fact]
    public async Task A_message_is_charged_once_however_many_subscribers_wait_for_it()
    {
        const int Subscribers = 40;
        Limits.MaxRequestBytes = 4 * 1024 * 1024;
        var node = await StartAsync(time: new FakeTimeProvider());
        var subscribers = await Task.WhenAll(Enumerable.Range(0, Subscribers).Select(_ => ConnectAsync(node)));
        foreach (var subscriber in subscribers) await subscriber.AskAsync("SUBSCRIBE c");
        var publisher = await ConnectAsync(node);
        for (var i = 0; i < 12; i++)
        {
            await publisher.SendAsync(RespClient.Frame("PUBLISH", "c", new('x', 500_000)));
            Assert.Equal($":{Subscribers}", await publisher.ReadAsync());
        }
    }

    [Fact, Tier(2)]
    public async Task A_publisher_waits_for_a_subscriber_that_is_behind_but_catches_up()
    {
        const int Messages = 40;
        Limits.MaxBatchAnswerBytes = 1024;
        var time = new SteppedTime();
        var node = await StartAsync(time: time);
        var (publisher, subscriber) = (await ConnectAsync(node), await ConnectAsync(node));
        await subscriber.AskAsync("SUBSCRIBE c");
        var message = new string('x', 500_000);
        var sending = publisher.SendAsync(
            string.Concat(Enumerable.Repeat(RespClient.Frame("PUBLISH", "c", message), Messages)));
        for (var i = 0; i < Messages; i++) Assert.EndsWith(message, await subscriber.ReadAsync());
        await sending;
        Assert.All((await publisher.ReadAsync(Messages)).Split(" | "), count => Assert.Equal(":1", count));
    }

    [Fact]
    public async Task A_pattern_watches_keys_only_if_it_can_match_a_notification_and_in_the_database_that_it_names()
    {
        var client = await ConnectAsync();
        await client.AskAsync("PSUBSCRIBE [-+]sdown");
        Assert.Null(Watch.LastQuery);
        Watch.Tell(new(WatchKind.Ready, "t"));
        await client.AskAsync("PSUBSCRIBE __keyspace@3__:a*");
        Assert.Equal("_/apps/redis.db3/a", Watch.LastQuery!.Prefix);
    }

    [Fact]
    public async Task A_connection_chooses_whether_its_later_subscriptions_skip_renewals()
    {
        var client = await ConnectAsync();
        Assert.StartsWith("-ERR use CLIENT SKIP-RENEWALS ON", await client.AskAsync("CLIENT SKIP-RENEWALS yes"));
        Assert.Equal("+OK", await client.AskAsync("CLIENT skip-renewals on"));
        foreach (var skips in new[] { true, false })
        {
            Watch.Tell(new(WatchKind.Ready, "t"));
            await client.AskAsync("PSUBSCRIBE __keyspace@0__:a*");
            Assert.Equal(skips, Watch.LastQuery!.SkipRenewals);
            await client.AskAsync("RESET");
        }
    }

    [Theory]
    [InlineData("SUBSCRIBE __keyevent@0__:expired", false)]
    [InlineData("PSUBSCRIBE __keyevent@*__:del", false)]
    [InlineData("SUBSCRIBE __keyevent@0__:set", true)]
    [InlineData("PSUBSCRIBE __key*__:expired", true)]
    public async Task Puts_wake_only_a_subscription_that_can_report_them(string command, bool isWoken)
    {
        var client = await ConnectAsync();
        Watch.Tell(new(WatchKind.Ready, "t"));
        await client.AskAsync(command);
        Assert.Equal(isWoken, Watch.LastQuery == new WatchQuery(""));
    }

    [Fact]
    public async Task A_sentinel_names_another_node_lists_the_others_and_announces_a_switch()
    {
        const string ask = "SENTINEL GET-MASTER-ADDR-BY-NAME orleanskv";
        var (a, b, c) = (await StartAsync(), await StartAsync(), await StartAsync());
        var (client, listener) = (await ConnectAsync(a), await ConnectAsync(a));
        Assert.Equal("*2 $4 kv-B $4 6379", await client.AskAsync(ask));
        Assert.Matches(@"^\*2 .* kv-B .* kv-C ", await client.AskAsync("SENTINEL SENTINELS orleanskv"));
        await listener.AskAsync("SUBSCRIBE +switch-master");
        b.Peer.IsSilent = true;
        Assert.Matches(@"orleanskv kv-B 6379 kv-C 6379 \| .* mymaster kv-B", await listener.ReadAsync(2));
        b.Peer.IsSilent = false;
        Assert.Equal("*2 $4 kv-C $4 6379", await client.AskAsync(ask));
        c.View.Status = c.View.Status with { Ready = false };
        Assert.Contains("orleanskv kv-C 6379 kv-B 6379", await listener.ReadAsync(2));
        (b.Peer.IsSilent, a.View.Status) = (true, a.View.Status with { Ready = false });
        await Poll.UntilAsync("it names none", async () => (await client.AskAsync(ask))[0] == '-');
    }

    [Fact]
    public async Task A_sentinel_that_was_never_asked_announces_any_node_that_joins_or_stops_serving()
    {
        var (a, _, c, d) = (await StartAsync(), await StartAsync(), await StartAsync(), await StartAsync());
        d.Peer.IsSilent = true;
        var listener = await ConnectAsync(a);
        await listener.AskAsync("SUBSCRIBE +sentinel", "SUBSCRIBE +switch-master");
        await Poll.UntilAsync("it has seen the nodes", () => a.Peer.Rounds > 1);
        d.Peer.IsSilent = false;
        Assert.Contains("sentinel D kv-D 6379 @ orleanskv kv-B 6379", await listener.ReadAsync(2));
        c.Peer.IsSilent = true;
        Assert.Contains("orleanskv kv-C 6379 kv-B 6379", await listener.ReadAsync(2));
    }

    /// <summary>Whether a whole message has arrived and waits for delivery, when it is charged twice.</summary>
    private static bool IsDelivering(RespNode node, int bytes) => node.Admission.Bytes >= 2 * bytes;
}
