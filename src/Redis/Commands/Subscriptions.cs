using OrleansKv.Redis.Wire;
using static OrleansKv.Redis.Wire.RespReply;

namespace OrleansKv.Redis.Commands;

/// <summary>The subscriptions of one connection.</summary>
internal sealed class Subscriptions
{
    private readonly Dictionary<Topic, Subscription> _active = [];

    public int Count => _active.Count;

    public async Task EndAllAsync()
    {
        foreach (var subscription in _active.Values) await subscription.DisposeAsync();
        _active.Clear();
    }

    /// <summary>Subscribes to all of the channels or, with an error, to none.</summary>
    public async ValueTask<RespReply> AddAsync(RedisCall call, bool isPattern)
    {
        var (added, replies) = (new List<Topic>(), new List<RespReply>());
        try
        {
            foreach (var topic in TopicsOf(call, isPattern))
            {
                if (!_active.ContainsKey(topic))
                {
                    _active.Add(topic, await Subscription.OpenAsync(call, topic));
                    added.Add(topic);
                }
                replies.Add(Confirmation(call, Bulk(topic.Bytes), Count));
            }
            return call.Afford(Of(RespType.Series, replies));
        }
        catch
        {
            foreach (var topic in added) await EndAsync(topic);
            throw;
        }
    }

    public async ValueTask<RespReply> RemoveAsync(RedisCall call, bool isPattern)
    {
        var (ended, replies) = (new HashSet<Topic>(), new List<RespReply>());
        var named = TopicsOf(call, isPattern);
        foreach (var topic in named.Length > 0 ? named : [.. _active.Keys.Where(one => one.IsPattern == isPattern)])
        {
            if (_active.ContainsKey(topic)) ended.Add(topic);
            replies.Add(Confirmation(call, Bulk(topic.Bytes), Count - ended.Count));
        }
        var reply = call.Afford(replies.Count > 0 ? Of(RespType.Series, replies) : Confirmation(call, Null, Count));
        foreach (var topic in ended) await EndAsync(topic);
        return reply;
    }

    private static Topic[] TopicsOf(RedisCall call, bool isPattern) =>
        [.. call.From(1).Select(name => Topic.Of(name, isPattern))];

    private static RespReply Confirmation(RedisCall call, RespReply name, int count) =>
        Of(RespType.Push, Bulk(call.Command.Name), name, count);

    private ValueTask EndAsync(Topic topic) => _active.Remove(topic, out var ended) ? ended.DisposeAsync() : default;
}
