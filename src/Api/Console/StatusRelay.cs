using System.Net.Sockets;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Microsoft.Net.Http.Headers;

namespace OrleansKv.Api.Console;

/// <summary>
/// Handles GET /_/ui/nodes/{node} by relaying that node's /_/cluster status. The console cannot ask other nodes
/// directly, because they allow no cross-origin requests.
/// </summary>
/// <param name="certificates">The cluster's certificates; null without TLS.</param>
internal sealed class StatusRelay(
    IClusterView view, TimeProvider time, ClusterCertificates? certificates = null) : IDisposable
{
    /// <summary>
    /// The size limit for a relayed status. A typical one has about 1 KiB, plus the names of some keys.
    /// </summary>
    private const int MaxBytes = 256 * 1024;

    /// <summary>
    /// The timeout for another node's status. A healthy node answers in milliseconds, and the console cannot refresh
    /// until then.
    /// </summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(1);

    private readonly HttpClient _client = new(new SocketsHttpHandler
    {
        AllowAutoRedirect = false,
        UseCookies = false,
        UseProxy = false,
        ConnectCallback = new Dialer(MaxWait).OpenAsync,
        SslOptions =
        {
            CertificateChainPolicy = ClusterCertificates.Trust([]),
            // Only nodes of this cluster get the credentials of the user.
            RemoteCertificateValidationCallback = (_, remote, sent, _) =>
                certificates?.OwnerOf(remote, sent) is { IsClient: false },
        },
    })
    { MaxResponseContentBufferSize = MaxBytes };

    /// <summary>
    /// Sends a node's status in this version's format, which the console expects, or JSON <c>null</c> if the node does
    /// not provide one.
    /// </summary>
    public async ValueTask<Problem?> AnswerAsync(HttpContext context, string node)
    {
        if (view.Status.Nodes.FirstOrDefault(known => known.Node == node) is not { Http: { } address })
            return Problems.Reserved($"_/ui/nodes/{node}");
        var status = await AskAsync(context, address);
        context.Response.Headers.CacheControl = "no-store";
        var body = JsonBody.Rent();
        if (status is null) body.Writer.WriteNullValue();
        else JsonSerializer.Serialize(body.Writer, status, StatusJson.Default.ClusterStatus);
        await body.SendAsync(context);
        return null;
    }

    public void Dispose() => _client.Dispose();

    /// <summary>
    /// Fetches another node's status; null on failure. Only the user's credentials are sent, so relaying grants no
    /// extra rights.
    /// </summary>
    private async Task<ClusterStatus?> AskAsync(HttpContext context, string address)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, $"{context.Request.Scheme}://{address}/_/cluster");
        if (context.Request.Headers.Authorization is [{ } credentials])
            request.Headers.TryAddWithoutValidation(HeaderNames.Authorization, credentials);
        using var limit = new CancellationTokenSource(MaxWait, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, context.RequestAborted);
        try
        {
            using var answer = await _client.SendAsync(request, either.Token);
            if (!answer.IsSuccessStatusCode) return null;
            var json = await answer.Content.ReadAsByteArrayAsync(either.Token);
            return JsonSerializer.Deserialize(json, StatusJson.Default.ClusterStatus);
        }
        catch (Exception error)
            when (error is HttpRequestException or SocketException or OperationCanceledException or JsonException)
        {
            context.RequestAborted.ThrowIfCancellationRequested();
            return null;
        }
    }
}
