using System.Text;
using OrleansKv.Redis.Wire;
using static OrleansKv.Redis.Wire.RespReply;

namespace OrleansKv.Redis.Commands;

internal enum TopicKind
{
    Channel,
    Pattern,

    /// <summary>
    /// A sharded channel, as used by SPUBLISH. These have their own namespace, which no pattern matches.
    /// </summary>
    Shard,
}

/// <summary>A channel or a pattern.</summary>
/// <param name="Name">The name's bytes as Latin-1 text, one character per byte.</param>
internal readonly record struct Topic(string Name, TopicKind Kind)
{
    public bool IsPattern => Kind == TopicKind.Pattern;

    public bool IsShard => Kind == TopicKind.Shard;

    public byte[] Bytes => Encoding.Latin1.GetBytes(Name);

    /// <summary>
    /// The channel's name, or the literal prefix of the pattern. Access tokens are checked against it.
    /// </summary>
    public string Prefix => NewPattern()?.Prefix ?? Encoding.UTF8.GetString(Bytes);

    public static Topic Of(byte[] name, TopicKind kind) => new(Encoding.Latin1.GetString(name), kind);

    public GlobPattern? NewPattern() => IsPattern ? new(Bytes) : null;

    public RespReply Push(byte[] channel, byte[] message) => IsPattern
        ? RespReply.Of(RespType.Push, Bulk("pmessage"), Bulk(Bytes), Bulk(channel), Bulk(message))
        : RespReply.Of(RespType.Push, Bulk(IsShard ? "smessage" : "message"), Bulk(channel), Bulk(message));
}

/// <summary>
/// One connection's subscription to a channel or pattern, including any keyspace notifications that match.
/// </summary>
internal sealed class Subscription : IAsyncDisposable
{
    private readonly ChannelHub _hub;
    private readonly CancellationTokenSource _end = new();
    private Task _watching = Task.CompletedTask;

    private Subscription(RedisCall call, Topic topic)
    {
        (_hub, Session, Ended) = (call.Node.Channels, call.Session, _end.Token);
        (Topic, Pattern) = (topic, topic.NewPattern());
    }

    public RedisSession Session { get; }

    public Topic Topic { get; }

    /// <summary>
    /// The matcher of a pattern subscription; null for a channel. Not thread-safe: the hub uses it under its lock.
    /// </summary>
    public GlobPattern? Pattern { get; }

    public CancellationToken Ended { get; }

    public static async Task<Subscription> OpenAsync(RedisCall call, Topic topic)
    {
        var subscription = new Subscription(call, topic);
        try
        {
            if (!topic.IsShard && KeyspaceWatch.For(subscription) is { } watch)
                await watch.StartAsync(call, watching => subscription._watching = watching);
            else if (!Sentinel.IsForEveryone(topic.Name)) ChannelHub.Demand(call.Caller, Role.Read, topic.Prefix);
            subscription._hub.Add(subscription);
            return subscription;
        }
        catch
        {
            await subscription.DisposeAsync();
            throw;
        }
    }

    public async ValueTask DisposeAsync()
    {
        _hub.Remove(this);
        await _end.CancelAsync();
        await _watching;
        _end.Dispose();
    }
}
