using System.Runtime.CompilerServices;
using System.Text.Json;

namespace OrleansKv.Client;

/// <summary>Runs a watch over HTTP, and converts the steps of its <see cref="WatchLoop"/> to store events.</summary>
internal sealed class HttpWatch(NodePool pool, string prefix, WatchOptions options)
{
    private const string Name = "watch";

    private readonly WatchConnection _connection = new(options);
    private readonly WatchOutage _outage = new();

    /// <exception cref="RequestRefusedException">No key can begin with the prefix.</exception>
    public async IAsyncEnumerable<StoreEvent> RunAsync(
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        var retry = pool.Options.Retry;
        var loop = new WatchLoop(
            pool.Attempts, new(retry.AttemptTimeout, pool.Options.WatchSilence, retry), pool.Time, pool.Random,
            () => pool.Current, pool.Leave, prefix, options, pool.NewWatchRoute());
        await foreach (var step in loop.RunAsync(cancellation).ConfigureAwait(false))
            if (EventOf(step) is { } found)
                yield return found;
    }

    /// <returns>The event to deliver for this step, or null if there is none.</returns>
    private StoreEvent? EventOf(WatchStep step)
    {
        if (_outage.Note(step) is { } reasons) pool.Logger.WatchCannotConnect(prefix, reasons);
        switch (step)
        {
            case WatchStep.Event e:
                var parsed = EventParser.Parse(e.Kind, e.Data, e.Token);
                return options.History && parsed is not null
                    ? parsed with { Time = HistoryJson.TimeOf(e.Data, "time") }
                    : parsed;
            case WatchStep.Restarted(var reason):
                pool.Logger.WatchRestarts(prefix, reason);
                return new StoreEvent.Resync(reason, null);
            case WatchStep.Lost(var server, var reason, var wasOpen):
                if (wasOpen) pool.Logger.WatchBroke(prefix, server.Name, reason);
                pool.NoteFailure(Name, server, reason);
                return _connection.Note(failure: $"{server.Name}: {reason}");
            case WatchStep.Left(var server, var reason):
                pool.Logger.WatchBroke(prefix, server.Name, reason);
                return null;
            case WatchStep.Opened:
                pool.Follow();
                return _connection.Note(failure: null);
            case WatchStep.Rejected(var reply):
                throw ProblemText.Refusal(reply);
            case WatchStep.Unsupported:
                throw new NotSupportedException(HistoryJson.Unsupported);
            default:
                return null;
        }
    }
}

/// <summary>Tracks whether a watch is connected, and creates its Disconnected and Reconnected events.</summary>
internal sealed class WatchConnection(WatchOptions options)
{
    private bool _isLost;

    /// <param name="failure">Why the connection failed, or null if a node has answered.</param>
    /// <returns>
    /// The event to deliver; null if nothing has changed, or the caller did not ask for these events.
    /// </returns>
    public StoreEvent? Note(string? failure)
    {
        if (!options.ReportConnection || _isLost == (failure is not null)) return null;
        _isLost = failure is not null;
        return failure is null ? new StoreEvent.Reconnected(null) : new StoreEvent.Disconnected(failure, null);
    }
}

/// <summary>Converts server-sent events to store events.</summary>
internal static class EventParser
{
    /// <returns>
    /// The event, or null for a type that this client does not know. Such types never report key changes.
    /// </returns>
    public static StoreEvent? Parse(string kind, JsonElement data, string? token) => kind switch
    {
        "ready" => new StoreEvent.Ready(token),
        "synced" => new StoreEvent.Synced(token),
        "put" => new StoreEvent.Put(
            KeyOf(data), ValueJson.Read(data), RevisionOf(data), ValueJson.ExpiryOf(data), token),
        "delete" => new StoreEvent.Deleted(KeyOf(data), RevisionOf(data), token),
        "expire" => new StoreEvent.Expired(KeyOf(data), RevisionOf(data), token),
        "gap" => new StoreEvent.Gap(KeyOf(data), RevisionOf(data), ValueJson.Text(data, "reason") ?? "", token),
        "clear" => new StoreEvent.Cleared(data.GetProperty("epoch").GetInt64(), token),
        "resync" => new StoreEvent.Resync(ValueJson.Text(data, "reason") ?? "", token),
        _ => null,
    };

    private static string KeyOf(JsonElement data) => data.GetProperty("key").GetString()!;

    private static long RevisionOf(JsonElement data) => data.GetProperty("revision").GetInt64();
}
