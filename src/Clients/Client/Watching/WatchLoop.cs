using System.Net.ServerSentEvents;
using System.Runtime.CompilerServices;
using System.Text.Json;

namespace OrleansKv.Client;

/// <summary>
/// An item that the watch loop yields: an event from the server, or a change in the connection's state.
/// </summary>
internal abstract record WatchStep
{
    /// <summary>The server accepted the watch.</summary>
    public sealed record Opened(Server Server) : WatchStep;

    /// <summary>The server sent an event.</summary>
    /// <param name="Data">The JSON as it was sent; valid until the next step.</param>
    /// <param name="Token">The token with which a watch resumes after this event.</param>
    public sealed record Event(string Kind, JsonElement Data, string? Token) : WatchStep;

    /// <summary>The watch restarts with a full snapshot, because the server has rejected its resume token.</summary>
    public sealed record Restarted(string Reason) : WatchStep;

    /// <summary>The connection failed or broke; another server is tried next.</summary>
    /// <param name="WasOpen">The server had accepted the watch.</param>
    public sealed record Lost(Server Server, string Reason, bool WasOpen) : WatchStep;

    /// <summary>The watch has closed its stream to a slow or silent server, and resumes at a better one.</summary>
    public sealed record Left(Server Server, string Reason) : WatchStep;

    /// <summary>No server will accept such a watch.</summary>
    public sealed record Rejected(KvReply Reply) : WatchStep;

    /// <summary>
    /// The server has not confirmed the request for histories, so the watch would silently skip revisions.
    /// </summary>
    public sealed record Unsupported : WatchStep;
}

/// <param name="Open">Longest wait until a server accepts the watch.</param>
/// <param name="Silence">A stream without events and heartbeats for longer than this counts as lost.</param>
/// <param name="Pauses">The pauses between connections, growing while no event arrives.</param>
internal sealed record WatchTiming(TimeSpan Open, TimeSpan Silence, RetryPolicy Pauses);

/// <summary>
/// One watch over any number of connections: when one breaks, the next server resumes after the last event. Used by
/// the clients and the command line.
/// </summary>
/// <param name="current">The server to connect to.</param>
/// <param name="leave">Called when a connection to a server has ended, or the server is skipped.</param>
/// <param name="route">Null: the watch stays at a server until its connection ends.</param>
internal sealed class WatchLoop(
    Attempts attempts, WatchTiming timing, TimeProvider time, Random random, Func<Server> current,
    Action<Server> leave, string prefix, WatchOptions options, WatchRoute? route)
{
    /// <summary>
    /// The longest Retry-After that a watch honors. A proxy may ask for hours, and a watch has no deadline.
    /// </summary>
    private static readonly TimeSpan LongestRetryAfter = TimeSpan.FromSeconds(30);

    /// <summary>The servers that refused the watch with a Retry-After, by address.</summary>
    private readonly Dictionary<string, (long At, TimeSpan Pause)> _refusals = [];
    private readonly DeliveredRevisions? _revisions = options.History ? new() : null;
    private string? _token = options.ResumeAfter;

    /// <summary>
    /// Whether a watch without a token begins with a snapshot. A token continues an interrupted snapshot by itself.
    /// </summary>
    private bool _snapshot = options.Snapshot;
    private int _failures;

    private string Address =>
        $"/_/watch?prefix={Uri.EscapeDataString(prefix)}&values={(options.Values ? "true" : "false")}"
        + (_snapshot && _token is null ? "&snapshot=true" : "") + (options.History ? "&history=true" : "")
        + (options.SkipRenewals ? "&skipRenewals=true" : "");

    public async IAsyncEnumerable<WatchStep> RunAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        while (true)
        {
            var server = route?.Choose(current()) ?? current();
            if (IsWithinRetryAfter(server))
            {
                // Waiting for this server would keep the watch from the others, which may accept it sooner.
                route?.NoteFailure(server);
                await MoveOnAsync(server, cancellationToken).ConfigureAwait(false);
                continue;
            }
            var (response, end) = await OpenAsync(server, cancellationToken).ConfigureAwait(false);
            if (response is not null)
            {
                yield return new WatchStep.Opened(server);
                using (response)
                {
                    using var reading = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
                    using var guard = route?.GuardStream(server, reading);
                    var items = ReadAsync(response, reading.Token).GetAsyncEnumerator(reading.Token);
                    await using var disposing = items.ConfigureAwait(false);
                    while (true)
                    {
                        (var data, end) = await NextAsync(server, items, cancellationToken).ConfigureAwait(false);
                        if (data is null) break;
                        using (data)
                            if (IsNew(items.Current.EventType, data.RootElement))
                                yield return new WatchStep.Event(
                                    items.Current.EventType, data.RootElement, TokenOf(items.Current));
                        // Advance the position only after the yield, so that an event that the caller did not process
                        // is delivered again.
                        Note(items.Current);
                    }
                    if (route is not null && reading.IsCancellationRequested)
                        end = new WatchStep.Left(server, route.WhyLeft(server));
                }
            }
            yield return end!;
            if (end is WatchStep.Left) continue;
            if (end is WatchStep.Lost) route?.NoteFailure(server);
            await MoveOnAsync(server, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Gives the next server its turn, after a pause.</summary>
    private Task MoveOnAsync(Server server, CancellationToken cancellation)
    {
        leave(server);
        return Task.Delay(timing.Pauses.Pause(_failures++, random), time, cancellation);
    }

    /// <summary>Whether this server has sent a Retry-After that has not elapsed. Forgets one that has.</summary>
    private bool IsWithinRetryAfter(Server server)
    {
        if (!_refusals.TryGetValue(server.Address, out var refusal)) return false;
        if (time.GetElapsedTime(refusal.At) < refusal.Pause) return true;
        _refusals.Remove(server.Address);
        return false;
    }

    /// <returns>An answer to read from, or how the attempt failed.</returns>
    private async Task<(HttpResponseMessage? Answer, WatchStep? End)> OpenAsync(
        Server server, CancellationToken cancellation)
    {
        var request = new KvRequest(HttpMethod.Get, Address)
        {
            Accept = "text/event-stream",
            LastEventId = _token,
        };
        using var opening = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        using var guard = route?.GuardOpening(server, opening);
        var unresolved = await attempts.ResolveAsync(server, opening.Token).ConfigureAwait(false);
        using var timeout = new CancellationTokenSource(timing.Open, time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, opening.Token);
        try
        {
            cancellation.ThrowIfCancellationRequested();
            if (unresolved is not null) return (null, new WatchStep.Lost(server, unresolved.Reason, WasOpen: false));
            var response = await attempts.OpenAsync(server, request, linked.Token).ConfigureAwait(false);
            if (AnswerOrigin.IsWatch(response))
            {
                if (!options.History || response.Headers.Contains("Watch-History")) return (response, null);
                response.Dispose();
                return (null, new WatchStep.Unsupported());
            }
            using (response)
                return (null, Refusal(
                    server, request, await attempts.ReadAsync(server, response, linked.Token).ConfigureAwait(false)));
        }
        catch (Exception e) when (Attempts.IsFailure(e))
        {
            if (cancellation.IsCancellationRequested) throw Attempts.Canceled(e, cancellation);
            var reason = opening.IsCancellationRequested ? Attempts.GivenUp : ReasonOf(e);
            return (null, new WatchStep.Lost(server, reason, WasOpen: false));
        }
    }

    private WatchStep Refusal(Server server, KvRequest request, KvReply reply)
    {
        if (reply.RetryAfter is { } asked)
        {
            var pause = asked < LongestRetryAfter ? asked : LongestRetryAfter;
            _refusals[server.Address] = (time.GetTimestamp(), RetryPolicy.WithJitter(pause, TimeSpan.MaxValue, random));
        }
        if (!AnswerOrigin.Has(request, reply))
            return new WatchStep.Lost(server, ForeignAnswer.Describe(reply), WasOpen: false);
        if (reply.Status == 410)
        {
            (_token, _snapshot) = (null, true);
            _revisions?.Clear();
            return new WatchStep.Restarted($"{reply}");
        }
        return reply.Status is >= 400 and < 500 and not 429
            ? new WatchStep.Rejected(reply)
            : new WatchStep.Lost(server, $"{reply}", WasOpen: false);
    }

    private async IAsyncEnumerable<SseItem<byte[]>> ReadAsync(
        HttpResponseMessage response, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var body = await response.Content.ReadAsStreamAsync(cancellation).ConfigureAwait(false);
        SseParser<byte[]>? parser = null;
        var stream = new SilenceTimeoutStream(body, timing.Silence, time, () => NoteHeartbeat(parser!));
        await using (stream.ConfigureAwait(false))
        {
            parser = SseParser.Create(stream, (_, data) => data.ToArray());
            await foreach (var item in parser.EnumerateAsync(cancellation).ConfigureAwait(false))
                yield return item;
        }
    }

    /// <returns>The data of the next event, or how the connection ended.</returns>
    private async Task<(JsonDocument? Data, WatchStep? End)> NextAsync(
        Server server, IAsyncEnumerator<SseItem<byte[]>> items, CancellationToken cancellation)
    {
        var reason = "the node ended it";
        try
        {
            if (await items.MoveNextAsync().ConfigureAwait(false))
            {
                var data = JsonDocument.Parse(
                    items.Current.Data is { Length: > 0 } text ? text : "{}"u8.ToArray(), ValueJson.Deep);
                if (AnswerOrigin.IsEvent(items.Current.EventType, data.RootElement)) return (data, null);
                data.Dispose();
                reason = "an event is not from an OrleansKv node";
            }
        }
        catch (Exception e) when (Attempts.IsFailure(e))
        {
            if (cancellation.IsCancellationRequested) throw Attempts.Canceled(e, cancellation);
            reason = ReasonOf(e);
        }
        return (null, new WatchStep.Lost(server, reason, WasOpen: true));
    }

    private bool IsNew(string kind, JsonElement data)
    {
        if (kind == "resync") _revisions?.Clear();
        return _revisions is null || kind is not ("put" or "delete" or "expire" or "gap")
            || _revisions.TryAdd(ValueJson.Text(data, "key")!, data.GetProperty("revision"u8).GetInt64());
    }

    private string? TokenOf(SseItem<byte[]> item) => item.EventId is { Length: > 0 } id ? id : _token;

    private void Note(SseItem<byte[]> item)
    {
        // An event of an unknown, newer type still moves the position.
        _token = TokenOf(item);
        _failures = 0;
    }

    /// <summary>
    /// Advances the resume token to that of the latest heartbeat. All events before it have been delivered.
    /// </summary>
    private void NoteHeartbeat(SseParser<byte[]> parser)
    {
        if (parser.LastEventId.Length > 0) _token = parser.LastEventId;
    }

    private string ReasonOf(Exception e) => e.GetBaseException() switch
    {
        OperationCanceledException => $"no answer within {timing.Open.TotalSeconds:0.#} s",
        HttpIOException => "the connection broke",
        var cause => Attempts.ReasonOf(cause),
    };
}
