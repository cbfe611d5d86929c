using System.Globalization;
using OrleansKv.Client.Retrying;

namespace OrleansKv.Client;

/// <summary>One operation, which may take several attempts at several nodes.</summary>
internal sealed record KvRequest(HttpMethod Method, string PathAndQuery)
{
    public ReadOnlyMemory<byte>? Body { get; init; }
    public string? ContentType { get; init; }
    public string? Accept { get; init; }
    public string? IfMatch { get; init; }
    public string? IfNoneMatch { get; init; }
    public string? LastEventId { get; init; }

    /// <summary>The application whose keys it means; null: that of the client, if it has one.</summary>
    public string? Application { get; init; }

    /// <summary>Whether a body is what nodes answer, for a format that the client does not know.</summary>
    public Func<ReadOnlySpan<byte>, bool>? IsAnswer { get; init; }

    /// <summary>Seconds until the key expires.</summary>
    public double? Ttl { get; init; }

    /// <summary>
    /// Every attempt carries the same one, so that a node recognizes the retry. A change without one is never sent
    /// again after its answer was lost.
    /// </summary>
    public string? IdempotencyKey { get; init; }

    /// <summary>How long ago the first attempt was sent, if its answer was lost.</summary>
    public TimeSpan? Age { get; init; }

    /// <summary>When a node received the first attempt, if its answer said so.</summary>
    public string? Received { get; init; }

    /// <summary>The answer is the stored bytes.</summary>
    public bool IsRaw { get; init; }

    /// <summary>How many operations a batch has: its answer has a result for each.</summary>
    public int Operations { get; init; }

    /// <summary>What retrying it does, for a change or a batch: that depends on the conditions.</summary>
    public Repetition? RepeatedAs { get; init; }

    /// <summary>What retrying it does after a lost answer.</summary>
    public Repetition Repetition => RepeatedAs switch
    {
        { } said => said,
        null when Method == HttpMethod.Get => Repetition.Read,
        null when IdempotencyKey is null => Repetition.Never,
        _ => Repetition.InWindow,
    };

    /// <summary>This request for the keys of an application, or unchanged if it is about the cluster itself.</summary>
    /// <param name="application">Null: none.</param>
    public KvRequest ForApplication(string? application) =>
        (Application ?? application) is { } name && !IsAboutCluster
            ? this with { PathAndQuery = $"/{Applications.Prefix}{name}{PathAndQuery}" }
            : this;

    /// <summary>What is not named here stays within the application, where an unknown path is refused.</summary>
    private bool IsAboutCluster => PathAndQuery.Split('?')[0] is "/" or "/_/apps" or "/_/cluster" or "/_/tokens"
        or "/_/verify" or "/_/metrics" or "/_/health/live" or "/_/health/ready";

    public HttpRequestMessage ToMessage(Server server)
    {
        var target = Ttl is { } seconds
            ? KeyAddress.With(PathAndQuery, string.Create(CultureInfo.InvariantCulture, $"ttl={seconds:0.###}"))
            : PathAndQuery;
        var message = new HttpRequestMessage(Method, KeyAddress.At(server, target));
        Add(message, "Accept", Accept);
        Add(message, "If-Match", IfMatch);
        Add(message, "If-None-Match", IfNoneMatch);
        Add(message, "Idempotency-Key", IdempotencyKey);
        if (Age is { } age)
            Add(message, "Idempotency-Age", string.Create(CultureInfo.InvariantCulture, $"{age.TotalSeconds:0.###}"));
        Add(message, "Idempotency-Received", Received);
        Add(message, "Last-Event-ID", LastEventId);
        if (Method == HttpMethod.Get) return message;
        // Even if it is empty: a request without content is sent again by SocketsHttpHandler itself when its connection
        // ends without an answer, although it may have been carried out.
        message.Content = new ReadOnlyMemoryContent(Body ?? default);
        // Unparsed, because the type is stored as written.
        if (ContentType is not null)
            message.Content.Headers.TryAddWithoutValidation("Content-Type", ContentType);
        return message;
    }

    private static void Add(HttpRequestMessage message, string name, string? value)
    {
        if (value is not null) message.Headers.TryAddWithoutValidation(name, value);
    }
}
