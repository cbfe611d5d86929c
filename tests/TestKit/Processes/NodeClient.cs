using System.Globalization;
using System.Net;
using System.Net.Http.Headers;
using System.Net.Security;
using System.Net.Sockets;
using System.Text;

namespace OrleansKv.TestKit.Processes;

/// <summary>
/// Speaks HTTP to one node. A broken connection is an answer like others: the outcome is unknown.
/// </summary>
/// <param name="patience">Longest wait for an answer; 10 s when null.</param>
/// <param name="tls">Null: without TLS.</param>
public sealed class NodeClient(
    string address, Surroundings around, TimeSpan? patience = null, SslClientAuthenticationOptions? tls = null)
    : IDisposable
{
    /// <summary>Like the product's clients, this one declines receipts, and its retries state their age.</summary>
    private const string Receipt = "Idempotency-Receipt";

    private readonly HttpClient _http = new(new SocketsHttpHandler
    {
        ConnectTimeout = TimeSpan.FromSeconds(2),
        UseProxy = false,
        SslOptions = tls ?? new(),
        ConnectCallback = (context, cancellation) => ConnectAsync(around, context, cancellation),
    })
    {
        BaseAddress = new($"{(tls is null ? "http" : "https")}://{address}"),
        Timeout = patience ?? TimeSpan.FromSeconds(10),
    };

    public Task<Answer> GetAsync(string path) => SendAsync(new(HttpMethod.Get, path));

    public Task<Answer> LocalAsync(string key) => GetAsync($"/{key}?consistency=local");

    /// <summary>Asks again while the node reaches no majority, as for moments after a new configuration.</summary>
    public async Task<Answer> ReadAsync(string key)
    {
        Answer? answer = null;
        await Poll.UntilAsync($"{key} can be read", async () => (answer = await GetAsync(key)).Status != 503);
        return answer!;
    }

    /// <param name="ifMatch">As the header has it: "*", or a revision in quotes.</param>
    /// <param name="ttl">Seconds until it is gone; 0: it stays.</param>
    public Task<Answer> PutAsync(string key, string json, string? ifMatch = null, int ttl = 0)
    {
        var target = ttl == 0 ? key : $"{key}?ttl={ttl}";
        var content = new StringContent($$"""{"value":{{json}}}""", Encoding.UTF8);
        content.Headers.ContentType = new MediaTypeHeaderValue("application/json");
        return SendAsync(Conditional(new(HttpMethod.Put, target) { Content = content }, ifMatch));
    }

    /// <summary>Only if there is no value.</summary>
    public Task<Answer> PutIfAbsentAsync(string key, string json)
    {
        var content = new StringContent($$"""{"value":{{json}}}""", Encoding.UTF8, "application/json");
        return SendAsync(new(HttpMethod.Put, key) { Content = content, Headers = { { "If-None-Match", "*" } } });
    }

    public Task<Answer> PutTextAsync(string key, string text) =>
        SendAsync(new(HttpMethod.Put, key) { Content = new StringContent(text, Encoding.UTF8, "text/plain") });

    /// <returns>The value as it was stored; null if there is none.</returns>
    public async Task<string?> GetTextAsync(string key)
    {
        var answer = await GetAsync($"{key}?raw");
        return answer.Status == 404 ? null : answer.MustBe(200).Body;
    }

    /// <summary>
    /// It has an idempotency key, because the framework's client sends what has no body a second time when a
    /// connection breaks.
    /// </summary>
    public Task<Answer> DeleteAsync(string key) => SendAsync(new(HttpMethod.Delete, key)
    {
        Headers = { { "Idempotency-Key", $"{Guid.NewGuid():N}" }, { Receipt, "none" } },
    });

    /// <param name="id">With the same id it is applied once, however often it is sent.</param>
    /// <param name="age">Seconds since it was first sent; null: it does not say.</param>
    public Task<Answer> IncrementAsync(string key, Guid id, double? age = null) => SendAsync(
        new(HttpMethod.Post, $"/{key}?op=increment")
        {
            Headers = { { "Idempotency-Key", $"{id:N}" }, { Receipt, "none" } },
        },
        age);

    /// <param name="age">Seconds since it was first sent; null: it does not say.</param>
    public Task<Answer> BatchAsync(string json, double? age = null) => PostAsync("/_/batch", json, age);

    /// <inheritdoc cref="BatchAsync"/>
    public Task<Answer> PostAsync(string path, string json, double? age = null) => SendAsync(
        new(HttpMethod.Post, path)
        {
            Content = new StringContent(json, null, "application/json"),
            Headers = { { Receipt, "none" } },
        },
        age);

    /// <summary>Posts an empty body. Unlike a request without one, the framework's client never repeats it.</summary>
    public Task<Answer> PostOnceAsync(string path) =>
        SendAsync(new(HttpMethod.Post, path) { Content = new ByteArrayContent([]) });

    /// <summary>Starts to replace the disk of a node.</summary>
    public Task<Answer> ReplaceAsync(string node) => ChangeNodesAsync($"replace={node}");

    public Task<Answer> ChangeNodesAsync(string query) => SendAsync(new(HttpMethod.Post, $"/_/cluster?{query}"));

    public Task<Answer> ClearAsync() => SendAsync(new(HttpMethod.Post, "/clear"));

    public async Task<bool> IsReadyAsync() => (await GetAsync("/_/health/ready")).Status == 200;

    public void Dispose() => _http.Dispose();

    public static async ValueTask<Stream> ConnectAsync(
        Surroundings around, SocketsHttpConnectionContext context, CancellationToken cancellation)
    {
        var to = new IPEndPoint(around.Resolve(context.DnsEndPoint.Host), context.DnsEndPoint.Port);
        var socket = around.NewSocket();
        try
        {
            await socket.ConnectAsync(to, cancellation);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private static HttpRequestMessage Conditional(HttpRequestMessage request, string? ifMatch)
    {
        if (ifMatch is not null) request.Headers.TryAddWithoutValidation("If-Match", ifMatch);
        return request;
    }

    private async Task<Answer> SendAsync(HttpRequestMessage request, double? age = null)
    {
        if (age is { } seconds)
            request.Headers.Add("Idempotency-Age", seconds.ToString("0.###", CultureInfo.InvariantCulture));
        try
        {
            using (request)
            using (var response = await _http.SendAsync(request))
                return await ReadAsync(response);
        }
        catch (Exception e) when (
            e is HttpRequestException or IOException or SocketException or TaskCanceledException)
        {
            return Answer.None(e);
        }
    }

    private static async Task<Answer> ReadAsync(HttpResponseMessage response) => new(
        (int)response.StatusCode,
        await response.Content.ReadAsStringAsync(),
        response.Headers.ETag is { Tag: var tag } ? long.Parse(tag.Trim('"')) : null,
        response.Headers.RetryAfter is not null);
}
