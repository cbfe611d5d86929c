using OrleansKv.Redis.Wire;
using static OrleansKv.Redis.Wire.RespReply;

namespace OrleansKv.Redis.Commands;

/// <summary>The subscriptions of one connection.</summary>
internal sealed class Subscriptions
{
    private readonly Dictionary<Topic, Subscription> _active = [];
    private int _shards;

    public int Count => _active.Count;

    public async Task EndAllAsync()
    {
        foreach (var subscription in _active.Values) await subscription.DisposeAsync();
        _active.Clear();
        _shards = 0;
    }

    /// <summary>Subscribes to all of the channels or, with an error, to none.</summary>
    public async ValueTask<RespReply> AddAsync(RedisCall call, TopicKind kind)
    {
        var (added, replies, count) = (new List<Topic>(), new List<RespReply>(), CountWith(kind));
        try
        {
            foreach (var topic in TopicsOf(call, kind))
            {
                if (!_active.ContainsKey(topic))
                {
                    _active.Add(topic, await Subscription.OpenAsync(call, topic));
                    added.Add(topic);
                    if (topic.IsShard) _shards++;
                }
                replies.Add(Confirmation(call, Bulk(topic.Bytes), count + added.Count));
            }
            return call.Afford(Of(RespType.Series, replies));
        }
        catch
        {
            foreach (var topic in added) await EndAsync(topic);
            throw;
        }
    }

    public async ValueTask<RespReply> RemoveAsync(RedisCall call, TopicKind kind)
    {
        var (ended, replies) = (new HashSet<Topic>(), new List<RespReply>());
        var (named, count) = (TopicsOf(call, kind), CountWith(kind));
        foreach (var topic in named.Length > 0 ? named : [.. _active.Keys.Where(one => one.Kind == kind)])
        {
            if (_active.ContainsKey(topic)) ended.Add(topic);
            replies.Add(Confirmation(call, Bulk(topic.Bytes), count - ended.Count));
        }
        var reply = call.Afford(replies.Count > 0 ? Of(RespType.Series, replies) : Confirmation(call, Null, count));
        foreach (var topic in ended) await EndAsync(topic);
        return reply;
    }

    private static Topic[] TopicsOf(RedisCall call, TopicKind kind) =>
        [.. call.From(1).Select(name => Topic.Of(name, kind))];

    private static RespReply Confirmation(RedisCall call, RespReply name, int count) =>
        Of(RespType.Push, Bulk(call.Command.Name), name, count);

    /// <summary>
    /// The subscription count to report in a confirmation. Sharded channels are counted separately from the rest.
    /// </summary>
    private int CountWith(TopicKind kind) => kind == TopicKind.Shard ? _shards : Count - _shards;

    private ValueTask EndAsync(Topic topic)
    {
        if (!_active.Remove(topic, out var ended)) return default;
        if (topic.IsShard) _shards--;
        return ended.DisposeAsync();
    }
}
