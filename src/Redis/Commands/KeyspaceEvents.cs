using System.Text;
using OrleansKv.Redis.Wire;
using static OrleansKv.Redis.Wire.RespReply;

namespace OrleansKv.Redis.Commands;

/// <summary>
/// The subscriptions of one connection to keyspace notifications; each is a watch. When one may have missed something,
/// the connection is closed: that is the only sign of a loss that Redis clients know.
/// </summary>
internal sealed class KeyspaceEvents
{
    public const string Instead = "write a key, and subscribe to __keyspace@0__:KEY";

    private const string OfKey = "__keyspace@0__:";
    private const string OfEvent = "__keyevent@0__:";

    /// <summary>StackExchange.Redis listens here for a new primary. There never is one.</summary>
    private const string PrimaryChanged = "__Booksleeve_MasterChanged";

    private static readonly string[] Names = ["set", "del", "expired"];

    public static readonly RedisCommand[] All =
    [
        Command("subscribe", -2, call => call.Session.Subscriptions.AddAsync(call, isPattern: false)),
        Command("psubscribe", -2, call => call.Session.Subscriptions.AddAsync(call, isPattern: true)),
        Command("unsubscribe", -1, call => call.Session.Subscriptions.RemoveAsync(call, isPattern: false)),
        Command("punsubscribe", -1, call => call.Session.Subscriptions.RemoveAsync(call, isPattern: true)),
    ];

    private readonly Dictionary<Topic, Subscription> _active = [];

    public int Count => _active.Count;

    public async Task EndAllAsync()
    {
        foreach (var subscription in _active.Values) await subscription.DisposeAsync();
        _active.Clear();
    }

    private static RedisCommand Command(string name, int arity, Func<RedisCall, ValueTask<RespReply>> run) =>
        RedisCommand.Alone(name, arity, Role.Read, run) with { IsForSubscribers = true };

    private static Topic[] TopicsOf(RedisCall call, bool isPattern) =>
        [.. call.From(1).Select(name => new Topic(Encoding.UTF8.GetString(name), isPattern))];

    /// <summary>Subscribes to all of the channels or, with an error, to none.</summary>
    private async ValueTask<RespReply> AddAsync(RedisCall call, bool isPattern)
    {
        var (added, replies) = (new List<Topic>(), new List<RespReply>());
        try
        {
            foreach (var topic in TopicsOf(call, isPattern))
            {
                if (!_active.ContainsKey(topic))
                {
                    _active.Add(topic, await OpenAsync(call, topic));
                    added.Add(topic);
                }
                replies.Add(Confirmation(call, topic.Name, Count));
            }
            return call.Afford(Of(RespType.Series, replies));
        }
        catch
        {
            foreach (var topic in added) await EndAsync(topic);
            throw;
        }
    }

    private async ValueTask<RespReply> RemoveAsync(RedisCall call, bool isPattern)
    {
        var (ended, replies) = (new HashSet<Topic>(), new List<RespReply>());
        var named = TopicsOf(call, isPattern);
        foreach (var topic in named.Length > 0 ? named : [.. _active.Keys.Where(one => one.IsPattern == isPattern)])
        {
            if (_active.ContainsKey(topic)) ended.Add(topic);
            replies.Add(Confirmation(call, topic.Name, Count - ended.Count));
        }
        var reply = call.Afford(replies.Count > 0 ? Of(RespType.Series, replies) : Confirmation(call, null, Count));
        foreach (var topic in ended) await EndAsync(topic);
        return reply;
    }

    private ValueTask EndAsync(Topic topic) => _active.Remove(topic, out var ended) ? ended.DisposeAsync() : default;

    private static RespReply Confirmation(RedisCall call, string? name, int count) =>
        Of(RespType.Push, Bulk(call.Command.Name), Bulk(name), count);

    private static async Task<Subscription> OpenAsync(RedisCall call, Topic topic)
    {
        if (topic == new Topic(PrimaryChanged, IsPattern: false)) return new(call.Session, topic, null, "");
        var pattern = topic.IsPattern ? new GlobPattern(Encoding.UTF8.GetBytes(topic.Name)) : null;
        var prefix = KeysOf(pattern?.Prefix ?? topic.Name, topic.IsPattern)
            ?? throw CommandTable.NotSupported("a channel other than those of keyspace notifications", Instead);
        var engine = call.Node.Engine;
        if (prefix.Length > 0) CommandException.Checked(engine.KeyOf(call.Caller, prefix, mustExist: false));
        var opening = CommandException.Checked(await engine.WatchAsync(call.Caller, new(prefix), default));
        if (opening is not WatchOpening.Opened { Events: var events })
            throw CommandException.NotDone((opening as WatchOpening.Unavailable)?.Reason ?? "");
        var subscription = new Subscription(call.Session, topic, pattern, prefix);
        var ready = subscription.StartAsync(events);
        await ((Task)ready.WaitAsync(RedisLimits.WatchTimeout, call.Node.Time))
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (ready.IsCompleted && await ready) return subscription;
        await subscription.DisposeAsync();
        throw CommandException.NotDone("The node cannot watch keys now.");
    }

    /// <param name="channel">The name of a channel, or the text that the channels of a pattern begin with.</param>
    /// <returns>The prefix of the keys to watch; null if no notification is sent to such a channel.</returns>
    private static string? KeysOf(string channel, bool isPattern)
    {
        bool Fits(string name) => isPattern ? name.StartsWith(channel, StringComparison.Ordinal) : name == channel;
        if (channel.StartsWith(OfKey, StringComparison.Ordinal)) return channel[OfKey.Length..];
        return Fits(OfKey) || Names.Any(name => Fits(OfEvent + name)) ? "" : null;
    }

    private readonly record struct Topic(string Name, bool IsPattern);

    private sealed class Subscription(RedisSession session, Topic topic, GlobPattern? pattern, string prefix)
        : IAsyncDisposable
    {
        private readonly CancellationTokenSource _end = new();
        private Task _running = Task.CompletedTask;

        /// <returns>True once every later change will be delivered; false if the watch ended before that.</returns>
        public Task<bool> StartAsync(IAsyncEnumerable<WatchEvent> events)
        {
            var ready = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
            _running = RunAsync(events, ready);
            return ready.Task;
        }

        public async ValueTask DisposeAsync()
        {
            await _end.CancelAsync();
            await _running;
            _end.Dispose();
        }

        private async Task RunAsync(IAsyncEnumerable<WatchEvent> events, TaskCompletionSource<bool> ready)
        {
            await DeliverAsync(events, ready).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!ready.TrySetResult(false) && !_end.IsCancellationRequested) session.Close();
        }

        private async Task DeliverAsync(IAsyncEnumerable<WatchEvent> events, TaskCompletionSource<bool> ready)
        {
            await foreach (var e in events.WithCancellation(_end.Token))
            {
                if (e.Kind == WatchKind.Resync || (await session.CallerAsync()).Lacks(Role.Read, prefix) is not null)
                    return;
                ready.TrySetResult(true);
                if (e.Key is not { Text: var key }) continue;
                var name = e.Kind switch { WatchKind.Put => "set", WatchKind.Delete => "del", _ => "expired" };
                await SendAsync(OfKey + key, name);
                if (prefix.Length == 0) await SendAsync(OfEvent + name, key);
            }
        }

        private Task SendAsync(string channel, string message)
        {
            if (!(pattern?.Matches(channel) ?? channel == topic.Name)) return Task.CompletedTask;
            RespReply[] head = pattern is null ? [Bulk("message")] : [Bulk("pmessage"), Bulk(topic.Name)];
            return session.PushAsync(Of(RespType.Push, [.. head, Bulk(channel), Bulk(message)]), _end.Token);
        }
    }
}
