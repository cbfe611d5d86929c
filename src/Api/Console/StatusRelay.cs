using System.Net.Sockets;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Microsoft.Net.Http.Headers;

namespace OrleansKv.Api.Console;

/// <summary>
/// GET /_/ui/nodes/{node}: passes on what a node says of itself at /_/cluster. The console cannot ask the other nodes,
/// because nodes answer only pages that come from themselves.
/// </summary>
/// <param name="certificates">Null: the nodes are without TLS.</param>
internal sealed class StatusRelay(
    IClusterView view, TimeProvider time, ClusterCertificates? certificates = null) : IDisposable
{
    /// <summary>A status has about 1 KiB, and names some keys.</summary>
    private const int MaxBytes = 256 * 1024;

    /// <summary>A healthy node answers in milliseconds, and the console waits with its picture.</summary>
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
    /// Answers in the form of this version, which the console expects, or with <c>null</c> if the node sends no status.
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

    /// <summary>The other node decides by the credentials of the user: this one adds none.</summary>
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
