using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;
using OrleansKv.Grains;

namespace OrleansKv.Client;

/// <summary>
/// Runs a watch over Orleans. The underlying stream fails over between silos; this class restarts it with a snapshot if
/// the missed changes can no longer be delivered.
/// </summary>
/// <remarks>
/// It uses ordinary calls, which any silo can answer. A grain's IAsyncEnumerable would die with its silo.
/// </remarks>
internal sealed class GrainWatch(
    GrainAttempts attempts, TimeProvider time, ILogger logger, string prefix, WatchOptions options)
{
    private static readonly TimeSpan ConnectionPause = TimeSpan.FromMilliseconds(100);

    private readonly WatchConnection _connection = new(options);
    private readonly DeliveredRevisions? _revisions = options.History ? new() : null;
    private string? _token = options.ResumeAfter;
    private bool _snapshot = options.Snapshot;

    public async IAsyncEnumerable<StoreEvent> RunAsync(
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        IStoreGrain? store;
        while ((store = attempts.FindStore()) is null)
        {
            if (_connection.Note("the Orleans client has not connected yet") is { } lost) yield return lost;
            await Task.Delay(ConnectionPause, time, cancellation).ConfigureAwait(false);
        }
        while (true)
        {
            var query = options.ToQuery(prefix) with { Token = _token, Snapshot = _snapshot };
            var events = StoreWatch.StepsAsync(store, query, options.Values, cancellation)
                .GetAsyncEnumerator(cancellation);
            await using (events.ConfigureAwait(false))
                while (await NextAsync(events).ConfigureAwait(false) is { } found)
                    if (_revisions?.IsNew(found) is not false)
                        yield return found;
            _revisions?.Clear();
            yield return new StoreEvent.Resync("The watch token is from another cluster, or too old.", null);
        }
    }

    /// <returns>The next event, or null if the watch cannot resume from its position.</returns>
    private async Task<StoreEvent?> NextAsync(IAsyncEnumerator<(KeyEvent? Event, string? Failure)> steps)
    {
        try
        {
            // The stream never ends except by throwing, so Current is valid after the loop.
            while (await steps.MoveNextAsync().ConfigureAwait(false) && steps.Current.Event is null)
                if (_connection.Note(steps.Current.Failure) is { } change)
                    return change;
        }
        catch (InvalidOperationException e)
        {
            logger.WatchRestarts(prefix, e.Message);
            (_token, _snapshot) = (null, true);
            return null;
        }
        _token = steps.Current.Event!.Token;
        return Form(steps.Current.Event) with { Time = steps.Current.Event.Time };
    }

    private static StoreEvent Form(KeyEvent e) => e.Kind switch
    {
        WatchKind.Ready => new StoreEvent.Ready(e.Token),
        WatchKind.Put => new StoreEvent.Put(e.Key!, ValueOf(e), e.Revision, e.ExpiresAt, e.Token),
        WatchKind.Delete => new StoreEvent.Deleted(e.Key!, e.Revision, e.Token),
        WatchKind.Expire => new StoreEvent.Expired(e.Key!, e.Revision, e.Token),
        WatchKind.Gap => new StoreEvent.Gap(e.Key!, e.Revision, e.Reason ?? "", e.Token),
        WatchKind.Clear => new StoreEvent.Cleared(e.Revision, e.Token),
        WatchKind.Resync => new StoreEvent.Resync(e.Reason ?? "", e.Token),
        WatchKind.Synced => new StoreEvent.Synced(e.Token),
        _ => throw new NotSupportedException(
            $"{e.Kind} is not an event that this version of the client knows: update the OrleansKv packages."),
    };

    private static Value? ValueOf(KeyEvent e) => Bytes.ToValue(e.Value, e.ContentType);
}
