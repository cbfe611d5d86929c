using System.Text;
using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis.Commands;

/// <summary>Commands that publish and subscribe.</summary>
internal static class ChannelCommands
{
    public static readonly RedisCommand Publish = new("publish", 3, Role.Write, KeyPlaces.None)
    {
        Run = async call => await call.Node.Channels.PublishAsync(ChannelOf(call), call[2]),
        OnDrafts = PublishAfterCommit,
    };

    public static readonly RedisCommand[] All =
    [
        Publish,
        RedisCommand.Alone("pubsub", -2, Role.Read, DescribeAsync),
        Command("subscribe", -2, call => call.Session.Subscriptions.AddAsync(call, isPattern: false)),
        Command("psubscribe", -2, call => call.Session.Subscriptions.AddAsync(call, isPattern: true)),
        Command("unsubscribe", -1, call => call.Session.Subscriptions.RemoveAsync(call, isPattern: false)),
        Command("punsubscribe", -1, call => call.Session.Subscriptions.RemoveAsync(call, isPattern: true)),
    ];

    private static RedisCommand Command(string name, int arity, Func<RedisCall, ValueTask<RespReply>> run) =>
        RedisCommand.Alone(name, arity, Role.Read, run) with { IsForSubscribers = true, NoScript = true };

    private static byte[] ChannelOf(RedisCall call)
    {
        var name = Encoding.UTF8.GetString(call[1]);
        ChannelHub.Demand(call.Caller, Role.Write, name);
        return KeyspaceWatch.IsNotification(name) || Sentinel.Announces(name)
            ? throw CommandException.NotSupported("PUBLISH to a channel of the node", "choose another name")
            : call[1];
    }

    /// <returns>The subscribers of this node: the others cannot be asked in the middle of a transaction.</returns>
    private static RespReply PublishAfterCommit(RedisCall call, KeyDraft[] _)
    {
        call.Scope!.Publications.Add((ChannelOf(call), call[2]));
        return call.Node.Channels.SubscribersOf(call[1]).Count;
    }

    private static async ValueTask<RespReply> DescribeAsync(RedisCall call)
    {
        var (hub, kind) = (call.Node.Channels, call.Word(1));
        Topic[] named = [.. call.From(2).Select(name => Topic.Of(name, isPattern: kind == "CHANNELS"))];
        if (named.Sum(topic => topic.Name.Length + 16L) > Limits.ValueBytes)
            throw new CommandException("ERR too many channels: ask for fewer");
        switch (kind, call.Count)
        {
            case ("CHANNELS", <= 3):
                var channels = await hub.TopicsAsync(kind, [named.FirstOrDefault().Name ?? "*"]);
                return RespReply.Array(channels.Keys.Select(name => new Topic(name, false))
                    .Where(topic => ChannelHub.Allows(call.Caller, Role.Read, topic.Prefix))
                    .Select(topic => RespReply.Bulk(topic.Bytes)));
            case ("NUMSUB", _):
                foreach (var topic in named) ChannelHub.Demand(call.Caller, Role.Read, topic.Prefix);
                var counts = await hub.TopicsAsync(kind, [.. named.Select(topic => topic.Name)]);
                return RespReply.Array(named.SelectMany(topic =>
                    new[] { RespReply.Bulk(topic.Bytes), counts.GetValueOrDefault(topic.Name) }));
            case ("NUMPAT", 2): return (await hub.TopicsAsync(kind, [])).Count;
            case ("CHANNELS" or "NUMPAT", _): throw ConnectionCommands.SubcommandArity(call);
            default: throw ConnectionCommands.NoSubcommand(call);
        }
    }
}
