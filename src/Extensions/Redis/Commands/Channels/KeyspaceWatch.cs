using System.Text;
using System.Text.RegularExpressions;
using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis.Commands;

/// <summary>
/// Produces keyspace notifications for one subscription from a watch on the store. If events may have been missed, it
/// closes the connection, which is the only sign of a loss that Redis clients understand.
/// </summary>
internal sealed partial class KeyspaceWatch(Subscription subscription, int database, string prefix)
{
    private static readonly string[] Names = ["set", "del", "expired"];

    private readonly string _ofKey = OfKey(database);
    private readonly string _ofEvent = OfEvent(database);
    private readonly GlobPattern? _pattern = subscription.Topic.NewPattern();

    /// <summary>
    /// Whether the subscription can match "set" events. False for a channel such as __keyevent@0__:expired.
    /// </summary>
    private bool ReportsPuts => subscription.Topic.Prefix.StartsWith(_ofKey, StringComparison.Ordinal)
        || _pattern?.MayMatchAfter(_ofKey) == true || Matches(_ofEvent + "set");

    public static bool IsNotification(string channel) => Channel().IsMatch(channel);

    /// <returns>
    /// A watch for the subscription; null if its channel or pattern matches no keyspace notification.
    /// </returns>
    /// <exception cref="CommandException">The subscription names a kind of event that is not supported.</exception>
    public static KeyspaceWatch? For(Subscription subscription)
    {
        var pattern = subscription.Topic.NewPattern();
        var literal = subscription.Topic.Prefix;
        var named = Channel().Match(literal);
        // If the pattern names no database, watch only the selected one: each watch counts against a limit.
        var database = named.Success ? int.Parse(named.Groups[1].Value, null) : subscription.Session.Database;
        if (database >= Databases.Count) return null;
        if (literal.StartsWith(OfKey(database), StringComparison.Ordinal))
            return new(subscription, database, literal[OfKey(database).Length..]);
        if (pattern?.MayMatchAfter(OfKey(database)) == true
            || Names.Select(name => OfEvent(database) + name).Any(name => pattern?.Matches(name) ?? name == literal))
            return new(subscription, database, "");
        return named.Success
            ? throw CommandException.NotSupported("this kind of keyspace event", "there are set, del and expired")
            : null;
    }

    /// <summary>Opens the watch. Once this completes, later changes are reported.</summary>
    /// <param name="started">Receives the delivery task, which runs until the subscription ends.</param>
    public async Task StartAsync(RedisCall call, Action<Task> started)
    {
        var (engine, caller) = (call.Node.Engine, Databases.In(call.Caller, database));
        if (prefix.Length > 0) CommandException.Checked(engine.KeyOf(caller, prefix, mustExist: false));
        var query = new WatchQuery(prefix)
        {
            SkipRenewals = subscription.Session.SkipsRenewals,
            SkipsWithoutValues = subscription.Session.SkipsRenewals,
            IgnoresPuts = !ReportsPuts,
        };
        var opening = CommandException.Checked(await engine.WatchAsync(caller, query, default));
        if (opening is not WatchOpening.Opened { Events: var events })
            throw CommandException.NotDone((opening as WatchOpening.Unavailable)?.Reason ?? "");
        var ready = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        started(RunAsync(events, ready));
        await ((Task)ready.Task.WaitAsync(RedisLimits.WatchTimeout, call.Node.Time))
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!ready.Task.IsCompleted || !await ready.Task)
            throw CommandException.NotDone("The node cannot watch keys now: try again, or use another node.");
    }

    private static string OfKey(int database) => $"__keyspace@{database}__:";

    private static string OfEvent(int database) => $"__keyevent@{database}__:";

    [GeneratedRegex("^__key(?:space|event)@(0|[1-9][0-9]?)__:")]
    private static partial Regex Channel();

    private async Task RunAsync(IAsyncEnumerable<WatchEvent> events, TaskCompletionSource<bool> ready)
    {
        await DeliverAsync(events, ready).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (ready.TrySetResult(false) || subscription.Ended.IsCancellationRequested) return;
        subscription.Session.CloseSubscriber("its keyspace notifications were interrupted");
    }

    private async Task DeliverAsync(IAsyncEnumerable<WatchEvent> events, TaskCompletionSource<bool> ready)
    {
        await foreach (var e in events.WithCancellation(subscription.Ended))
        {
            var caller = Databases.In(await subscription.Session.CallerAsync(), database);
            if (e.Kind == WatchKind.Resync || caller.Lacks(Role.Read, prefix) is not null) return;
            ready.TrySetResult(true);
            if (e.Key is not { Text: var key }) continue;
            var name = e.Kind switch { WatchKind.Put => "set", WatchKind.Delete => "del", _ => "expired" };
            await SendAsync(_ofKey + key, name);
            if (prefix.Length == 0) await SendAsync(_ofEvent + name, key);
        }
    }

    private bool Matches(string channel) => _pattern?.Matches(channel) ?? channel == subscription.Topic.Prefix;

    private Task SendAsync(string channel, string message) =>
        Matches(channel)
            ? subscription.Session.Pushes.PushAsync(
                subscription.Topic.Push(Encoding.UTF8.GetBytes(channel), Encoding.UTF8.GetBytes(message)),
                subscription.Session.IsResp3, subscription.Ended)
            : Task.CompletedTask;
}
