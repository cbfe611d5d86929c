using System.Net;

namespace OrleansKv.Client.Tests.Support;

/// <summary>A scripted network, under time that the test controls.</summary>
internal sealed class Scripted : HttpMessageHandler
{
    /// <summary>How long the operation may compute before it is considered to be waiting for a timer.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(2);

    private readonly Queue<Answer> _script = [];

    private delegate Task<HttpResponseMessage> Answer(
        HttpRequestMessage request, CancellationToken cancellation);

    public ScriptedTime Time { get; } = new();

    /// <summary>Host, idempotency key and when it was sent, after the start.</summary>
    public List<(string Host, string? Id, TimeSpan At)> Sent { get; } = [];

    /// <summary>How old each request said that its first attempt is; null: it did not say.</summary>
    public List<string?> Ages { get; } = [];

    public List<string?> Received { get; } = [];

    public static HttpRequestException Refused() =>
        new(HttpRequestError.ConnectionError, "connection refused");

    /// <summary>An answer of a node.</summary>
    public Scripted Then(int status, string? header = null, string? value = null) => status switch
    {
        204 => ThenBody(status, "", "Served-By", "OrleansKv"),
        < 300 => ThenBody(status, $"{{\"key\":\"k\",\"revision\":{value!.Trim('"')}}}", header, value),
        _ => ThenBody(status, "{\"type\":\"urn:orleanskv:scripted\",\"detail\":\"no\"}", header, value),
    };

    public Scripted ThenBody(int status, string body, string? header = null, string? value = null) => Then((_, _) =>
    {
        var response = new HttpResponseMessage((HttpStatusCode)status) { Content = new StringContent(body) };
        if (header is not null) response.Headers.TryAddWithoutValidation(header, value);
        return Task.FromResult(response);
    });

    public Scripted Then(Exception e) => Then((_, _) => throw e);

    /// <summary>Answers with a node's 503 after some time.</summary>
    public Scripted ThenRefuseAfter(TimeSpan time) => Then((_, cancellation) =>
    {
        Time.Advance(time);
        cancellation.ThrowIfCancellationRequested();
        return Task.FromResult(new HttpResponseMessage(HttpStatusCode.ServiceUnavailable)
        {
            Content = new StringContent("""{"type":"urn:orleanskv:scripted"}"""),
        });
    });

    /// <summary>Answers nothing until the client gives up.</summary>
    public Scripted ThenHang() => Then((_, cancellation) =>
    {
        var never = new TaskCompletionSource<HttpResponseMessage>();
        cancellation.Register(() => never.TrySetCanceled(cancellation));
        return never.Task;
    });

    public HttpKeyValueClient Client(Action<RetryPolicy>? configure = null, int nodes = 1)
    {
        var options = new OrleansKvHttpOptions { CreateHandler = () => this };
        for (var i = 0; i < nodes; i++) options.Nodes.Add($"{(char)('a' + i)}:1");
        configure?.Invoke(options.Retry);
        return new(options, null, Time, new UnshuffledRandom());
    }

    /// <summary>Advances the time, from timer to timer, until the operation has ended.</summary>
    public async Task<T> RunAsync<T>(Task<T> operation)
    {
        var start = Time.GetTimestamp();
        using var pause = new PeriodicTimer(Pause);
        while (await Task.WhenAny(operation, pause.WaitForNextTickAsync().AsTask()) != operation)
        {
            // Without a synchronization context, the client reacts to one timer before the next can fire.
            await Task.Run(Time.AdvanceToNextTimer);
            Assert.True(Time.GetElapsedTime(start) < TimeSpan.FromHours(1), "It never ends.");
        }
        return await operation;
    }

    protected override Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var id = request.Headers.TryGetValues("Idempotency-Key", out var ids) ? ids.Single() : null;
        Received.Add(request.Headers.TryGetValues("Idempotency-Received", out var at) ? at.Single() : null);
        Ages.Add(request.Headers.TryGetValues("Idempotency-Age", out var ages) ? ages.Single() : null);
        Sent.Add((request.RequestUri!.Host, id, Time.GetUtcNow() - Time.Start));
        return _script.Count > 0
            ? _script.Dequeue()(request, cancellationToken)
            : throw Refused();
    }

    private Scripted Then(Answer answer)
    {
        _script.Enqueue(answer);
        return this;
    }
}
