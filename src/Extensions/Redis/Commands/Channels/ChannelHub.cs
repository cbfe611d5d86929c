using System.Globalization;
using System.Text;
using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis.Commands;

/// <summary>
/// The subscriptions of a node, and the messages for them. A message is not stored: it goes to the nodes that are
/// reachable, and each hands it to the subscribers that it has then.
/// </summary>
internal sealed class ChannelHub
{
    private const string Publish = "publish";
    private const string ShardPublish = "spublish";
    private const string Topics = "topics";

    /// <summary>The estimated bytes of a subscription, excluding its name.</summary>
    private const int Overhead = 256;

    private readonly PeerPorts _peers;
    private readonly Admission _admission;
    private readonly LimitOptions _limits;

    /// <summary>The memory of the messages that wait in subscribers' queues.</summary>
    private readonly ByteBudget _unsent;

    private readonly Lock _gate = new();
    private readonly Dictionary<Topic, HashSet<Subscription>> _byTopic = [];
    private readonly HashSet<Subscription> _patterns = [];
    private long _bytes;

    /// <summary>The latest delivery. Each new one waits for it, which keeps messages in order.</summary>
    private Task _delivered = Task.CompletedTask;

    public ChannelHub(PeerPorts peers, StoreEngine engine)
    {
        (_peers, _admission) = (peers, engine.Admission);
        _limits = engine.Options;
        _unsent = new(engine.Options.MaxWatchBytes);
        foreach (var (question, kind) in new[] { (Publish, TopicKind.Channel), (ShardPublish, TopicKind.Shard) })
            peers.Answer(question, said => DeliverForPeerAsync(new(said[0], kind), said[1]));
        peers.Answer(Topics, asked => Task.Run(() => OwnTopics(asked[0], asked[1..])));
    }

    public event Action<Topic>? Subscribed;

    public bool HasSubscribers => Volatile.Read(ref _bytes) > 0;

    /// <summary>
    /// Whether so many messages await delivery that none may be delayed. This node's publishers, whose messages are
    /// charged twice, cannot cause it. Those at other nodes can, because they stop waiting after a timeout.
    /// </summary>
    private bool IsOverrun => _admission.Bytes > 2 * _limits.MaxRequestBytes;

    /// <summary>
    /// Whether the caller may use channels with this prefix. A channel is authorized like a key of the same name in
    /// database 0.
    /// </summary>
    public static bool Allows(Caller caller, Role role, string prefix) =>
        Databases.In(caller, 0).Lacks(role, prefix) is null;

    public static void Demand(Caller caller, Role role, string prefix)
    {
        if (!Allows(caller, role, prefix)) throw new CommandException("NOPERM No permissions to access a channel");
    }

    public void Add(Subscription subscription)
    {
        lock (_gate)
        {
            if (_bytes + SizeOf(subscription) > RedisLimits.SubscriptionBytes * MemoryLimit.Share)
                throw CommandException.NotDone("The node has too many subscriptions: end some, or use another node.");
            if (!_byTopic.TryGetValue(subscription.Topic, out var same)) _byTopic[subscription.Topic] = same = [];
            same.Add(subscription);
            if (subscription.Topic.IsPattern) _patterns.Add(subscription);
            _bytes += SizeOf(subscription);
        }
        Subscribed?.Invoke(subscription.Topic);
    }

    public void Remove(Subscription subscription)
    {
        lock (_gate)
        {
            if (!_byTopic.TryGetValue(subscription.Topic, out var same) || !same.Remove(subscription)) return;
            if (same.Count == 0) _byTopic.Remove(subscription.Topic);
            _patterns.Remove(subscription);
            _bytes -= SizeOf(subscription);
        }
    }

    /// <summary>Publishes a message at all reachable nodes. Messages are delivered in the order of the calls.</summary>
    /// <returns>The number of subscriptions that received it.</returns>
    public async Task<long> PublishAsync(Topic channel, byte[] message)
    {
        var others = _peers.AskAsync(
            channel.IsShard ? ShardPublish : Publish, channel.Name, Encoding.Latin1.GetString(message));
        return await DeliverAsync(channel, message) + (await others).Values.Sum(answer => Number(answer[0]));
    }

    /// <summary>Delivers a message to the subscribers of this node only.</summary>
    /// <param name="isForEveryone">
    /// Whether to deliver even to subscribers whose tokens do not cover the channel.
    /// </param>
    public Task<int> DeliverAsync(Topic channel, byte[] message, bool isForEveryone = false)
    {
        if (!HasSubscribers) return Task.FromResult(0);
        _admission.Take(message.Length);
        lock (_gate)
        {
            var next = DeliverAfterAsync(_delivered, channel, message, isForEveryone);
            _delivered = next;
            return next;
        }
    }

    public List<Subscription> SubscribersOf(Topic channel)
    {
        var name = channel.Bytes;
        lock (_gate)
            return [.. _byTopic.GetValueOrDefault(channel) ?? [], .. channel.IsShard ? [] : _patterns.Where(Matches)];

        bool Matches(Subscription subscription)
        {
            try
            {
                return subscription.Pattern!.Matches(name);
            }
            catch (CommandException)
            {
                _ = Task.Run(() => subscription.Session.DropSubscriber("its pattern takes too many steps to match"));
                return false;
            }
        }
    }

    /// <summary>Collects the answer to a PUBSUB subcommand from all reachable nodes.</summary>
    /// <param name="kind">A subcommand of PUBSUB.</param>
    /// <param name="filter">A pattern for CHANNELS, the channels for NUMSUB.</param>
    /// <returns>The number of subscribers, by channel or pattern.</returns>
    public async Task<Dictionary<string, long>> TopicsAsync(string kind, string[] filter)
    {
        var own = OwnTopics(kind, filter);
        return (await _peers.AskAsync(Topics, [kind, .. filter])).Values.Append(own)
            .SelectMany(answer => answer.Chunk(2))
            .AggregateBy(pair => pair[0], 0L, (sum, pair) => sum + Number(pair[1])).ToDictionary();
    }

    private static TopicKind KindOf(string subcommand) => subcommand switch
    {
        "NUMPAT" => TopicKind.Pattern,
        "SHARDCHANNELS" or "SHARDNUMSUB" => TopicKind.Shard,
        _ => TopicKind.Channel,
    };

    private static int SizeOf(Subscription subscription) => Overhead + (sizeof(char) * subscription.Topic.Name.Length);

    private static byte[] Bytes(string text) => Encoding.Latin1.GetBytes(text);

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);

    private static long Number(string text) => long.Parse(text, CultureInfo.InvariantCulture);

    /// <returns>
    /// This node's matching topics as alternating names and subscriber counts, cut off to fit one peer message.
    /// </returns>
    private string[] OwnTopics(string kind, string[] filter)
    {
        (Topic Topic, int Count)[] all;
        lock (_gate) all = [.. _byTopic.Select(one => (one.Key, one.Value.Count))];
        var pattern = kind is "CHANNELS" or "SHARDCHANNELS" ? new GlobPattern(Bytes(filter[0])) : null;
        var (named, bytes) = (filter.ToHashSet(), 0L);
        return [.. all.Where(one => one.Topic.Kind == KindOf(kind))
            .Where(one => pattern?.Matches(one.Topic.Bytes) ?? (one.Topic.IsPattern || named.Contains(one.Topic.Name)))
            .TakeWhile(one => (bytes += one.Topic.Name.Length + 32) < 2 * Limits.ValueBytes)
            .SelectMany(one => new[] { one.Topic.Name, Text(one.Count) })];
    }

    private async Task<int> DeliverAfterAsync(Task earlier, Topic channel, byte[] message, bool isForEveryone)
    {
        // Yields, so that no subscriber is served under the lock or on the thread of a peer's stream.
        await earlier.ConfigureAwait(ConfigureAwaitOptions.ForceYielding | ConfigureAwaitOptions.SuppressThrowing);
        var subscribers = SubscribersOf(channel);
        await MakeRoomAsync(subscribers);
        _admission.Return(message.Length);
        var (count, name, bytes) = (0, channel.Prefix, channel.Bytes);
        var (shared, pushes) = (new SharedMessage(_unsent), new Dictionary<Topic, RespReply>());
        shared.Hold();
        shared.Add(message.Length);
        foreach (var subscription in subscribers)
        {
            var session = subscription.Session;
            if (session.IsDropped) continue;
            try
            {
                if (!Allows(await session.CallerAsync(), Role.Read, name) && !isForEveryone) continue;
            }
            catch (CommandException)
            {
                session.DropSubscriber("its token is revoked, or cannot be checked");
                continue;
            }
            session.Pushes.Push(PushOf(subscription.Topic), shared, session.IsResp3, subscription.Ended);
            count++;
        }
        shared.Release();
        return count;

        RespReply PushOf(Topic topic)
        {
            if (pushes.TryGetValue(topic, out var push)) return push;
            push = pushes[topic] = topic.Push(bytes, message);
            shared.Add(push.Size - message.Length);
            return push;
        }
    }

    private async Task<string[]> DeliverForPeerAsync(Topic channel, string message)
    {
        // Until it is answered, the peer's request is kept too, both as bytes and as UTF-16.
        var held = 3L * message.Length;
        _admission.Take(held);
        try
        {
            return [Text(await DeliverAsync(channel, Bytes(message)))];
        }
        finally
        {
            _admission.Return(held);
        }
    }

    /// <summary>
    /// Delays a delivery, and with it the publishers, until its subscribers have room for it. Those that do not catch
    /// up in time are disconnected.
    /// </summary>
    private async ValueTask MakeRoomAsync(List<Subscription> subscribers)
    {
        // The timeout restarts whenever one catches up, since it may be this node that is slow to serve them all.
        while (Obstacles() is > 0 and var before && !IsOverrun)
            if (!await _admission.WaitForRoomAsync(() => Obstacles() < before || IsOverrun))
                break;
        foreach (var subscription in subscribers.Where(IsFull))
            subscription.Session.DropSubscriber("its unread messages exceed maxBatchAnswerBytes");
        if (_unsent.IsExceeded) DropFurthestBehind();

        int Obstacles() => subscribers.Count(IsFull) + (_unsent.IsExceeded ? 1 : 0);

        bool IsFull(Subscription subscription) => subscription.Session.Pushes.Backlog >= _limits.MaxBatchAnswerBytes;
    }

    private void DropFurthestBehind()
    {
        RedisSession[] sessions;
        lock (_gate) sessions = [.. _byTopic.Values.SelectMany(same => same).Select(one => one.Session).Distinct()];
        var longest = sessions.Max(session => (long?)session.Pushes.Backlog) ?? 0;
        foreach (var session in sessions.Where(session => session.Pushes.Backlog > longest / 2))
            session.DropSubscriber("unread messages exceed maxWatchBytes, and it is among the furthest behind");
    }
}
