using System.Text;
using System.Text.RegularExpressions;
using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis.Commands;

/// <summary>
/// The keyspace notifications of one subscription: a watch. When it may have missed something, the connection is
/// closed: that is the only sign of a loss that Redis clients know.
/// </summary>
internal sealed partial class KeyspaceWatch(Subscription subscription, int database, string prefix)
{
    private static readonly string[] Names = ["set", "del", "expired"];

    private readonly string _ofKey = OfKey(database);
    private readonly string _ofEvent = OfEvent(database);
    private readonly GlobPattern? _pattern = subscription.Topic.NewPattern();

    /// <summary>False for a topic such as __keyevent@0__:expired, which watches all keys but wants no write.</summary>
    private bool ReportsPuts => subscription.Topic.Prefix.StartsWith(_ofKey, StringComparison.Ordinal)
        || _pattern?.MayMatchAfter(_ofKey) == true || Matches(_ofEvent + "set");

    public static bool IsNotification(string channel) => Channel().IsMatch(channel);

    /// <returns>Null if no notification is sent to its topic.</returns>
    /// <exception cref="CommandException">It waits for an event that is never reported.</exception>
    public static KeyspaceWatch? For(Subscription subscription)
    {
        var pattern = subscription.Topic.NewPattern();
        var literal = subscription.Topic.Prefix;
        var named = Channel().Match(literal);
        // A pattern that leaves the database open gets the selected one: each watch counts against a limit.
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

    /// <summary>Completes when every later change will be delivered.</summary>
    /// <param name="started">Gets the task that delivers, which ends with the subscription.</param>
    public async Task StartAsync(RedisCall call, Action<Task> started)
    {
        var (engine, caller) = (call.Node.Engine, Databases.In(call.Caller, database));
        if (prefix.Length > 0) CommandException.Checked(engine.KeyOf(caller, prefix, mustExist: false));
        var query = new WatchQuery(prefix)
        {
            SkipRenewals = subscription.Session.SkipsRenewals,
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
            throw CommandException.NotDone("The node cannot watch keys now.");
    }

    private static string OfKey(int database) => $"__keyspace@{database}__:";

    private static string OfEvent(int database) => $"__keyevent@{database}__:";

    [GeneratedRegex("^__key(?:space|event)@(0|[1-9][0-9]?)__:")]
    private static partial Regex Channel();

    private async Task RunAsync(IAsyncEnumerable<WatchEvent> events, TaskCompletionSource<bool> ready)
    {
        await DeliverAsync(events, ready).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!ready.TrySetResult(false) && !subscription.Ended.IsCancellationRequested) subscription.Session.Close();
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
