using System.Globalization;
using OrleansKv.Client.Retrying;

namespace OrleansKv.Client;

/// <summary>The HTTP request for one operation, which may take several attempts at several nodes.</summary>
internal sealed record KvRequest(HttpMethod Method, string PathAndQuery)
{
    public ReadOnlyMemory<byte>? Body { get; init; }
    public string? ContentType { get; init; }
    public string? Accept { get; init; }
    public string? IfMatch { get; init; }
    public string? IfNoneMatch { get; init; }
    public string? LastEventId { get; init; }

    /// <summary>
    /// The application to which the request is scoped. If null, the client's application applies, if any.
    /// </summary>
    public string? Application { get; init; }

    /// <summary>
    /// An optional check that a response body is from a node, for formats that this library does not know.
    /// </summary>
    public Func<ReadOnlySpan<byte>, bool>? IsAnswer { get; init; }

    /// <summary>Seconds until the key expires.</summary>
    public double? Ttl { get; init; }

    /// <inheritdoc cref="Operation.Wait"/>
    public TimeSpan Wait { get; init; }

    /// <summary>
    /// The key by which a node recognizes retries; it is the same in every attempt. By default, a change without one is
    /// not retried after a lost response.
    /// </summary>
    public string? IdempotencyKey { get; init; }

    /// <summary>
    /// Whether the node need not store a receipt, because the request's idempotency keys are used only by its own
    /// retries, which state their age.
    /// </summary>
    public bool NeedsNoReceipt { get; init; }

    /// <summary>How long ago the first attempt was sent, if its answer was lost.</summary>
    public TimeSpan? Age { get; init; }

    /// <summary>When a node received the first attempt, if its answer said so.</summary>
    public string? Received { get; init; }

    /// <summary>Whether the response body is the stored bytes, without a JSON envelope.</summary>
    public bool IsRaw { get; init; }

    /// <inheritdoc cref="Operation.IsUrgent"/>
    public bool IsUrgent { get; init; }

    /// <inheritdoc cref="Operation.IsForOneKey"/>
    public bool IsForOneKey { get; init; }

    /// <inheritdoc cref="Operation.IsLocal"/>
    public bool IsLocal { get; init; }

    /// <summary>How many operations a batch has: its answer has a result for each.</summary>
    public int Operations { get; init; }

    /// <summary>
    /// Overrides how safely the request can be retried. For changes, that depends on their conditions.
    /// </summary>
    public Repetition? RepeatedAs { get; init; }

    /// <summary>Whether and why the request is safe to retry after a lost response.</summary>
    public Repetition Repetition => RepeatedAs switch
    {
        { } said => said,
        null when Method == HttpMethod.Get => Repetition.Read,
        null when IdempotencyKey is null => Repetition.Never,
        _ => Repetition.InWindow,
    };

    /// <summary>
    /// Creates an administrative command with a new idempotency key. The store then applies one attempt, and keeps a
    /// delayed one from undoing a later change.
    /// </summary>
    public static KvRequest Command(HttpMethod method, string pathAndQuery) =>
        new(method, pathAndQuery) { IdempotencyKey = default(PreparedOperation).ChooseIdempotencyKey() };

    /// <summary>Returns this request scoped to an application, or unchanged if it concerns the whole cluster.</summary>
    /// <param name="application">The client's application, if any. The request's own takes precedence.</param>
    public KvRequest ForApplication(string? application) =>
        (Application ?? application) is { } name && !IsAboutCluster
            ? this with { PathAndQuery = $"/{Applications.Prefix}{name}{PathAndQuery}" }
            : this;

    /// <summary>
    /// Whether the path is a cluster-wide endpoint. All other paths are scoped to the application, where an unknown one
    /// is refused.
    /// </summary>
    public bool IsAboutCluster => PathAndQuery.Split('?')[0] is "/" or "/_/apps" or "/_/cluster" or "/_/tokens"
        or "/_/verify" or "/_/metrics" or "/_/health/live" or "/_/health/ready";

    public HttpRequestMessage ToMessage(Server server)
    {
        var target = Ttl is { } seconds
            ? KeyAddress.With(PathAndQuery, string.Create(CultureInfo.InvariantCulture, $"ttl={seconds:0.###}"))
            : PathAndQuery;
        if (Wait > TimeSpan.Zero) target = KeyAddress.With(target, $"wait={Seconds(Wait)}");
        var message = new HttpRequestMessage(Method, KeyAddress.At(server, target));
        Add(message, "Accept", Accept);
        Add(message, "If-Match", IfMatch);
        Add(message, "If-None-Match", IfNoneMatch);
        Add(message, "Idempotency-Key", IdempotencyKey);
        if (NeedsNoReceipt) Add(message, "Idempotency-Receipt", "none");
        if (Age is { } age) SetAge(message, age);
        Add(message, "Idempotency-Received", Received);
        Add(message, "Last-Event-ID", LastEventId);
        if (Method == HttpMethod.Get) return message;
        // Always set content, even if it is empty. SocketsHttpHandler silently repeats a request without content when
        // the connection closes before a response, although the request may have been carried out.
        message.Content = new RequestContent(Body ?? default);
        // Unparsed, because the type is stored as written.
        if (ContentType is not null)
            message.Content.Headers.TryAddWithoutValidation("Content-Type", ContentType);
        return message;
    }

    /// <summary>Formats a duration as the seconds of a query parameter.</summary>
    public static string Seconds(TimeSpan duration) =>
        (duration.WholeMilliseconds() / 1000m).ToString(CultureInfo.InvariantCulture);

    /// <summary>Sets or replaces the age that a retry states.</summary>
    public static void SetAge(HttpRequestMessage message, TimeSpan age)
    {
        message.Headers.Remove("Idempotency-Age");
        Add(message, "Idempotency-Age", string.Create(CultureInfo.InvariantCulture, $"{age.TotalSeconds:0.###}"));
    }

    private static void Add(HttpRequestMessage message, string name, string? value)
    {
        if (value is not null) message.Headers.TryAddWithoutValidation(name, value);
    }
}
