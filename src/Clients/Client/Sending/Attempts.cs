using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net.Http.Headers;
using System.Net.Sockets;
using OrleansKv.Client.Retrying;

namespace OrleansKv.Client;

/// <summary>
/// Sends single HTTP requests without retries, and reports for each whether it may have taken effect.
/// </summary>
internal sealed class Attempts : IDisposable
{
    /// <summary>
    /// The failure message for an attempt that was abandoned before its timeout, because its node seems to be down.
    /// </summary>
    public const string GivenUp = "no answer, although other nodes answer";

    private static readonly TimeSpan ProxyPause = TimeSpan.FromSeconds(1);

    /// <summary>How long a request may be unanswered before the client checks whether its node is down.</summary>
    public static readonly TimeSpan UsualTime = TimeSpan.FromMilliseconds(300);

    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(2);
    private static readonly string NoConnection = $"no connection within {ConnectTimeout.TotalSeconds} s";

    private readonly HttpMessageInvoker _http;
    private readonly TimeProvider _time;
    private readonly Access _access;
    private readonly bool _isOwnHandler;

    /// <summary>The addresses of the servers whose host names have been resolved once.</summary>
    private readonly ConcurrentDictionary<string, object?> _resolved = new();

    /// <summary>When the last TLS connection to each host and port was established.</summary>
    private readonly ConcurrentDictionary<string, long> _securedAt = new();

    /// <summary>Null with a handler of the user, which may reach the nodes only through a proxy.</summary>
    private PortCheck? _ports;

    /// <summary>The id of the data that this client saw first; null until a node has sent one.</summary>
    private string? _dataId;

    /// <param name="handler">Null: a handler of its own, disposed with this object.</param>
    /// <param name="access">Null: no credentials. Its certificates are used only without a handler.</param>
    /// <exception cref="IOException">The file of the CA cannot be used.</exception>
    public Attempts(TimeProvider time, HttpMessageHandler? handler = null, Access? access = null)
    {
        (_time, _access, _isOwnHandler) = (time, access ?? Access.None, handler is null);
        OverdueCalls = new(time);
        handler ??= NewHandler(_access);
        if (_access.TokenFile is { } file) handler = new TokenFileHandler(handler, file, time, _access.Warn);
        _http = new(handler, disposeHandler: _isOwnHandler);
    }

    /// <summary>Decides whether to abandon an attempt that has no answer yet.</summary>
    /// <param name="isConnecting">
    /// Whether the attempt is a change that waits for a connection and cannot be withdrawn, while the connect timeout
    /// would leave time for another attempt.
    /// </param>
    public delegate bool LossCheck(Server server, TimeSpan overdue, bool isConnecting);

    public OverdueCalls OverdueCalls { get; }

    /// <summary>
    /// Whether requests name the data that the first one reached, so that a different cluster rejects them (rule R177).
    /// </summary>
    public bool PinsData { get; init; }

    /// <summary>How long the first answer took; zero until there is one.</summary>
    public TimeSpan FirstRoundTrip { get; private set; }

    public TimeProvider Time => _time;

    /// <param name="isLost">Is asked while the server is silent: true ends the attempt before its time.</param>
    /// <exception cref="OperationCanceledException">It has the caller's token.</exception>
    public async Task<Attempt<KvReply>> TryAsync(
        Server server, KvRequest request, TimeSpan maxWait, CancellationToken cancellation,
        LossCheck? isLost = null)
    {
        var start = _time.GetTimestamp();
        var (reply, failure) = await SendAsync(server, request, maxWait, cancellation, isLost).ConfigureAwait(false);
        if (reply is null) return failure!;
        if (FirstRoundTrip == TimeSpan.Zero && request.Wait == TimeSpan.Zero)
            FirstRoundTrip = _time.GetElapsedTime(start);
        if (AnswerOrigin.Has(request, reply)) return Classify(reply);
        if (ProxyLimit.RefusalIn(request, reply) is { } refusal) return Classify(refusal);
        var left = maxWait - _time.GetElapsedTime(start);
        return left > TimeSpan.Zero && AnswerOrigin.MayHave(request, reply)
            && await IsNodeAsync(server, AnswerOrigin.Question(request), left, cancellation).ConfigureAwait(false)
                ? Classify(reply)
                : OfForeignServer(request, reply);
    }

    /// <summary>
    /// Waits for the first lookup of the server's name. A request without retries calls it first, so that slow DNS does
    /// not use up its time limit. Later connections do not wait for slow DNS.
    /// </summary>
    /// <returns>Why the name was not resolved; null if it was, or if a handler of the user resolves it.</returns>
    /// <param name="limit">Ends the wait as a failure, without an exception.</param>
    public async Task<Attempt<KvReply>.Refused?> ResolveAsync(Server server, CancellationToken limit)
    {
        if (!_isOwnHandler || _resolved.ContainsKey(server.Address)) return null;
        var host = new Uri(server.Address).IdnHost;
        try
        {
            await _access.Names.ResolveAsync(host, HostNames.MaxLookup, limit).ConfigureAwait(false);
            _resolved[server.Address] = null;
            return null;
        }
        catch (Exception e) when (e is SlowDnsException or OperationCanceledException)
        {
            return new(new SlowDnsException(host).Message) { Cause = FailureCause.SlowDns };
        }
        catch (DnsException e)
        {
            return new(e.Message) { Cause = FailureCause.UnresolvedName };
        }
    }

    /// <summary>
    /// Sends a request, and returns the response as soon as its headers arrive. The time limit does not cover the body.
    /// </summary>
    /// <exception cref="HttpRequestException">There was no answer.</exception>
    public async Task<HttpResponseMessage> OpenAsync(
        Server server, KvRequest request, CancellationToken cancellation)
    {
        var message = ToMessage(server, request);
        try
        {
            var response = await _http.SendAsync(message, cancellation).ConfigureAwait(false);
            NoteAnswer(server, response);
            return response;
        }
        catch (HttpRequestException e) when (_ports is not null)
        {
            var failure = FailureOf(e, message.RequestUri!, isRedirected: false);
            if (await _ports.ExplainAsync(server, failure, cancellation).ConfigureAwait(false)
                is { Cause: FailureCause.ForeignServer } wrong)
                throw new HttpRequestException(wrong.Failure);
            throw;
        }
    }

    /// <summary>Sends the request once, and returns either the reply or the failure.</summary>
    private async Task<(KvReply? Reply, Attempt<KvReply>? Failure)> SendAsync(
        Server server, KvRequest request, TimeSpan maxWait, CancellationToken cancellation,
        LossCheck? isLost = null)
    {
        using var timeout = new CancellationTokenSource(maxWait, _time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellation);
        using var message = ToMessage(server, request);
        // A handler of the user may read the body in other ways, so only our own shows whether it was sent.
        var body = _isOwnHandler ? message.Content as RequestContent : null;
        var awaitsConnection = body is { CanBeWithdrawn: false } && maxWait >= 2 * ConnectTimeout;
        using var check = isLost is null ? null : OverdueCalls.Watch(
            UsualTime + request.Wait, late => isLost(server, late, awaitsConnection && body!.IsWaiting), linked);
        var address = message.RequestUri;
        var start = new AgeClock(_time);
        try
        {
            // A separate step, so that a change whose time ends here is known not to have been sent.
            if (await ResolveAsync(server, linked.Token).ConfigureAwait(false) is { } unresolved)
            {
                cancellation.ThrowIfCancellationRequested();
                return (null, unresolved);
            }
            // The lookup may have taken longer than the margin that a node adds to the age of a retry (rule R60).
            if (request.Age is { } age) KvRequest.SetAge(message, age + start.Elapsed);
            using var response = await _http.SendAsync(message, linked.Token).ConfigureAwait(false);
            NoteAnswer(server, response);
            var reply = await ReadAsync(server, response, linked.Token).ConfigureAwait(false);
            // A changed method means that the handler followed a redirect, which turns a POST into a GET.
            return (message.Method == request.Method ? reply : reply with { Location = message.RequestUri }, null);
        }
        catch (Exception e) when (IsFailure(e))
        {
            if (cancellation.IsCancellationRequested) throw Canceled(e, cancellation);
            var within = $"within {maxWait.TotalSeconds:0.#} s";
            if (timeout.IsCancellationRequested)
                return (null, body?.TryWithdraw() == true
                    ? TimedOut($"no connection {within}")
                    : new Attempt<KvReply>.Lost($"no answer {within}"));
            if (linked.IsCancellationRequested)
                return (null, body?.TryWithdraw() == true ? TimedOut(GivenUp) : new Attempt<KvReply>.Lost(GivenUp));
            var failure = FailureOf(e, address!, isRedirected: message.RequestUri != address);
            if (_ports is not null)
                failure = await _ports.ExplainAsync(server, failure, linked.Token).ConfigureAwait(false);
            cancellation.ThrowIfCancellationRequested();
            return (null, failure);
        }
    }

    /// <summary>The result of a request that was not sent, because it got no connection in time.</summary>
    private static Attempt<KvReply>.Refused TimedOut(string reason) =>
        new(reason) { Cause = FailureCause.ConnectTimeout };

    private bool HasLatelyConnected(Uri address) =>
        _securedAt.TryGetValue(address.Authority, out var at) && _time.GetElapsedTime(at) < ConnectTimeout / 2;

    private async Task<bool> IsNodeAsync(
        Server server, KvRequest question, TimeSpan maxWait, CancellationToken cancellation) =>
        await SendAsync(server, question, maxWait, cancellation).ConfigureAwait(false) is ({ } reply, _)
        && AnswerOrigin.Has(question, reply);

    /// <summary>Decides by its status code whether a reply is final, or the request should be retried.</summary>
    /// <param name="reply">A node's reply, or a proxy's refusal that was converted to the same format.</param>
    private static Attempt<KvReply> Classify(KvReply reply) => reply.Status switch
    {
        503 or 429 => new Attempt<KvReply>.Busy(ProblemText.Describe(reply), reply.RetryAfter)
        {
            Cause = ProblemText.TypeOf(reply.Body) == "overloaded" ? FailureCause.Overloaded : FailureCause.NotServing,
            Reply = reply,
        },
        504 => new Attempt<KvReply>.Lost(ProblemText.Describe(reply)) { Received = reply.Received },
        _ => new Attempt<KvReply>.Answered(reply, reply.Succeeded)
        {
            FailedCondition = reply.Status is 404 or 412,
            Bytes = reply.Body.Length,
        },
    };

    /// <summary>
    /// Classifies a response that is not from a node. The outcome of a change is then unknown, because a proxy may have
    /// forwarded it and replaced the response.
    /// </summary>
    private static Attempt<KvReply> OfForeignServer(KvRequest request, KvReply reply)
    {
        var reason = ForeignAnswer.Describe(reply);
        // From a proxy, which may need a moment to find a node that answers.
        if (reply.Status is >= 502 and <= 504 or 429)
            return new Attempt<KvReply>.Lost(reason, reply.RetryAfter ?? ProxyPause) { Cause = FailureCause.Proxy };
        return request.Repetition == Repetition.Read
            ? new Attempt<KvReply>.Refused(reason) { Cause = FailureCause.ForeignServer }
            : new Attempt<KvReply>.Lost(reason) { Cause = FailureCause.ForeignServer };
    }

    public async Task<KvReply> ReadAsync(
        Server server, HttpResponseMessage response, CancellationToken cancellation)
    {
        var body = await response.Content.ReadAsByteArrayAsync(cancellation).ConfigureAwait(false);
        return new(
            server, (int)response.StatusCode, body, ContentType(response.Content.Headers),
            AnswerOrigin.RevisionIn(response.Headers.ETag?.Tag), RetryAfter(response.Headers.RetryAfter))
        {
            ExpiresAt = TimeIn(response, "Expires-At"),
            StoreTime = TimeIn(response, "Store-Time"),
            Received = response.Headers.NonValidated.TryGetValues("Idempotency-Received", out var at) ? $"{at}" : null,
            IsLast = response.Headers.ConnectionClose == true,
            IsMarked = AnswerOrigin.AreMarked(response.Headers),
            Location = response.Headers.Location is { } target ? new(new Uri(server.Address), target) : null,
        };
    }

    /// <summary>
    /// Whether an exception counts as a failed attempt. Nearly any type does, because custom handlers throw their own.
    /// Disposal does not, because a disposed client must not retry.
    /// </summary>
    public static bool IsFailure(Exception e) => e is not (OutOfMemoryException or ObjectDisposedException);

    /// <summary>Creates a cancellation exception that carries the caller's token instead of a linked one.</summary>
    public static TaskCanceledException Canceled(Exception e, CancellationToken cancellation) =>
        new("The operation was canceled.", e, cancellation);

    /// <summary>Classifies an exception by whether the request may have been sent.</summary>
    /// <param name="isRedirected">
    /// Whether the handler followed a redirect, in which case the original request was sent.
    /// </param>
    private Attempt<KvReply> FailureOf(Exception e, Uri address, bool isRedirected) => e switch
    {
        HttpRequestException { InnerException: SocketException { SocketErrorCode: SocketError.TimedOut } } http
            when _isOwnHandler && NeverSent(http) => TimedOut(NoConnection),
        HttpRequestException http when NeverSent(http) && !isRedirected => new Attempt<KvReply>.Refused(ReasonOf(http))
        {
            Cause = http.GetBaseException() is SocketException { SocketErrorCode: SocketError.ConnectionRefused }
                ? FailureCause.ConnectionRefused
                : FailureCause.Other,
        },
        // The request has only waited behind other handshakes, so the node is not down.
        OperationCanceledException { InnerException: TimeoutException } when HasLatelyConnected(address) =>
            Attempt<KvReply>.NotServed($"{NoConnection}, because too many were being opened", isOverloaded: true),
        // In our own handler this is the connect timeout. In any other, it may be a response timeout.
        OperationCanceledException { InnerException: TimeoutException } when _isOwnHandler => TimedOut(NoConnection),
        // HttpClient throws a SocketException if a connection ends in the moment in which it is established.
        HttpRequestException or IOException or SocketException =>
            new Attempt<KvReply>.Lost($"the connection broke: {ReasonOf(e)}"),
        _ => new Attempt<KvReply>.Lost($"the handler of the client gave up: {ReasonOf(e)}"),
    };

    public void Dispose() => _http.Dispose();

    private HttpRequestMessage ToMessage(Server server, KvRequest request)
    {
        var message = request.ForApplication(_access.Application).ToMessage(server);
        _access.Authorize(message);
        if (_isOwnHandler && Activity.Current is { } span)
            DistributedContextPropagator.Current.Inject(
                span, message.Headers,
                static (headers, name, value) => ((HttpHeaders)headers!).TryAddWithoutValidation(name, value));
        if (PinsData) message.Headers.TryAddWithoutValidation(DataIdHeader.Name, _dataId ?? DataIdHeader.Ask);
        return message;
    }

    private void NoteAnswer(Server server, HttpResponseMessage response)
    {
        _ports?.NoteAnswer(server);
        if (_dataId is null && response.Headers.NonValidated.TryGetValues(DataIdHeader.Name, out var sent)
            && Guid.TryParseExact(sent.ToString(), "N", out var id))
            Interlocked.CompareExchange(ref _dataId, id.ToString("N"), null);
    }

    private SocketsHttpHandler NewHandler(Access access)
    {
        // A lookup ends before the handler's limit does, so that its failure names DNS.
        var dialer = new Dialer(ConnectTimeout) { Names = access.Names, MaxLookup = ConnectTimeout / 2 };
        var tls = access.CaFile is { } file ? new ClientTls(file, access, dialer) : null;
        _ports = new(access.Names, address =>
        {
            var options = tls?.OptionsFor(address) ?? new();
            options.TargetHost = address.IdnHost;
            return options;
        });
        return new()
        {
            // Turns off the handler's spans. They would start a trace for every status poll, report an absent key as an
            // error, and record keys. The operation has its own span, and ToMessage propagates it.
            ActivityHeadersPropagator = null,
            UseProxy = false,
            UseCookies = false,
            AllowAutoRedirect = false,
            ConnectTimeout = ConnectTimeout,
            PooledConnectionIdleTimeout = TimeSpan.FromSeconds(30),
            ConnectCallback = tls is null ? dialer.OpenAsync : tls.ConnectAsync,
            // The handler calls this when a connection is established, including its TLS handshake.
            PlaintextStreamFilter = (connection, _) =>
            {
                if (connection.InitialRequestMessage.RequestUri is { Scheme: "https" } address)
                    _securedAt[address.Authority] = _time.GetTimestamp();
                return ValueTask.FromResult(connection.PlaintextStream);
            },
        };
    }

    private TimeSpan? RetryAfter(RetryConditionHeaderValue? header) =>
        header?.Delta ?? (header?.Date is { } date ? date - _time.GetUtcNow() : null);

    /// <summary>
    /// Returns the raw Content-Type header. Parsing and formatting it could alter the stored media type.
    /// </summary>
    private static string? ContentType(HttpContentHeaders headers) =>
        headers.NonValidated.TryGetValues("Content-Type", out var values) ? values.ToString() : null;

    private static DateTimeOffset? TimeIn(HttpResponseMessage response, string header) =>
        response.Headers.TryGetValues(header, out var values)
        && DateTimeOffset.TryParse(values.First(), null, out var time)
            ? time
            : null;

    private static bool NeverSent(HttpRequestException e) => e.HttpRequestError
        is HttpRequestError.ConnectionError or HttpRequestError.NameResolutionError
        or HttpRequestError.SecureConnectionError or HttpRequestError.ProxyTunnelError;

    /// <summary>Why a connection failed, in a few words.</summary>
    public static string ReasonOf(Exception e) => e.GetBaseException() is SocketException socket
        ? socket.SocketErrorCode switch
        {
            _ when socket is DnsException => socket.Message,
            SocketError.ConnectionRefused => "connection refused",
            SocketError.ConnectionReset or SocketError.NotConnected => "connection reset",
            SocketError.HostNotFound or SocketError.TryAgain => "unknown host: DNS did not resolve its name",
            var code => code.ToString(),
        }
        : TlsFailure.Explain(e.GetBaseException());
}
