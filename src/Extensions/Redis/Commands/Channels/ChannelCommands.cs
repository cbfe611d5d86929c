using System.Text;
using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis.Commands;

/// <summary>Commands that publish and subscribe.</summary>
internal static class ChannelCommands
{
    private static readonly RedisCommand Publish = Publishing("publish", TopicKind.Channel);
    private static readonly RedisCommand ShardPublish = Publishing("spublish", TopicKind.Shard);

    public static readonly RedisCommand[] All =
    [
        Publish, ShardPublish,
        RedisCommand.Alone("pubsub", -2, Role.Read, DescribeAsync),
        .. Subscribing("", TopicKind.Channel), .. Subscribing("p", TopicKind.Pattern),
        .. Subscribing("s", TopicKind.Shard),
    ];

    public static bool Publishes(RedisCall call) =>
        ReferenceEquals(call.Command, Publish) || ReferenceEquals(call.Command, ShardPublish);

    private static RedisCommand Publishing(string name, TopicKind kind) => new(name, 3, Role.Write, KeyPlaces.None)
    {
        Run = async call => await call.Node.Channels.PublishAsync(ChannelOf(call, kind), call[2]),
        OnDrafts = (call, _) => PublishAfterCommit(call, ChannelOf(call, kind)),
    };

    private static RedisCommand[] Subscribing(string prefix, TopicKind kind) =>
    [
        Command($"{prefix}subscribe", -2, call => call.Session.Subscriptions.AddAsync(call, kind)),
        Command($"{prefix}unsubscribe", -1, call => call.Session.Subscriptions.RemoveAsync(call, kind)),
    ];

    private static RedisCommand Command(string name, int arity, Func<RedisCall, ValueTask<RespReply>> run) =>
        RedisCommand.Alone(name, arity, Role.Read, run) with { IsForSubscribers = true, NoScript = true };

    private static Topic ChannelOf(RedisCall call, TopicKind kind)
    {
        var name = Encoding.UTF8.GetString(call[1]);
        ChannelHub.Demand(call.Caller, Role.Write, name);
        return KeyspaceWatch.IsNotification(name) || Sentinel.Announces(name)
            ? throw CommandException.NotSupported("PUBLISH to a channel of the node", "choose another name")
            : Topic.Of(call[1], kind);
    }

    /// <summary>Defers a PUBLISH in a transaction or script until the commit.</summary>
    /// <returns>
    /// The number of subscribers at this node only; other nodes cannot be asked in the middle of a transaction.
    /// </returns>
    private static RespReply PublishAfterCommit(RedisCall call, Topic channel)
    {
        call.Scope!.Publications.Add((channel, call[2]));
        return call.Node.Channels.SubscribersOf(channel).Count;
    }

    private static async ValueTask<RespReply> DescribeAsync(RedisCall call)
    {
        var (hub, kind) = (call.Node.Channels, call.Word(1));
        Topic[] named = [.. call.From(2).Select(name => Topic.Of(name, TopicKind.Channel))];
        if (named.Sum(topic => topic.Name.Length + 16L) > Limits.ValueBytes)
            throw new CommandException("ERR too many channels: ask for fewer");
        switch (kind, call.Count)
        {
            case ("CHANNELS" or "SHARDCHANNELS", <= 3):
                var channels = await hub.TopicsAsync(kind, [named.FirstOrDefault().Name ?? "*"]);
                return RespReply.Array(channels.Keys.Select(name => new Topic(name, TopicKind.Channel))
                    .Where(topic => ChannelHub.Allows(call.Caller, Role.Read, topic.Prefix))
                    .Select(topic => RespReply.Bulk(topic.Bytes)));
            case ("NUMSUB" or "SHARDNUMSUB", _):
                foreach (var topic in named) ChannelHub.Demand(call.Caller, Role.Read, topic.Prefix);
                var counts = await hub.TopicsAsync(kind, [.. named.Select(topic => topic.Name)]);
                return RespReply.Array(named.SelectMany(topic =>
                    new[] { RespReply.Bulk(topic.Bytes), counts.GetValueOrDefault(topic.Name) }));
            case ("NUMPAT", 2): return (await hub.TopicsAsync(kind, [])).Count;
            case ("CHANNELS" or "SHARDCHANNELS" or "NUMPAT", _): throw ConnectionCommands.SubcommandArity(call);
            default: throw ConnectionCommands.NoSubcommand(call);
        }
    }
}
