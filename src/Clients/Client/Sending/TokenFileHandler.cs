using System.Net;

namespace OrleansKv.Client;

/// <summary>
/// Sends each request with the token in a file, so that a rotation fails no call. A request that got a 401 was not
/// carried out, so it can safely be sent again with another token.
/// </summary>
internal sealed class TokenFileHandler(
    HttpMessageHandler inner, TokenFile file, TimeProvider time, Action<string>? warn) : DelegatingHandler(inner)
{
    /// <summary>
    /// The most times a request is sent: with the new token, with the old one, and with the new one again in case the
    /// node has learned it meanwhile.
    /// </summary>
    private const int MaxSends = 3;

    /// <summary>The shortest time between two reads of the token file, unless a token is refused.</summary>
    private static readonly TimeSpan ReadInterval = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How long a replaced token is still tried, because the file may be written before every node knows the new one.
    /// The limit exposes a wrong new token early, instead of when the old one is revoked.
    /// </summary>
    private static readonly TimeSpan Overlap = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
    private string _current = file.Token;
    private string? _replaced;
    private long _readAt = time.GetTimestamp();
    private long _replacedAt;

    protected override async Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var address = request.RequestUri;
        var token = Current();
        for (var sends = 1; ; sends++)
        {
            Access.Authorize(request, token);
            var response = await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
            if (response.StatusCode != HttpStatusCode.Unauthorized || sends == MaxSends) return response;
            // The program's own handler has followed a redirect, and that other server must get no token.
            if (request.RequestUri != address) return response;
            if (OtherThan(token) is not { } other) return response;
            response.Dispose();
            token = other;
        }
    }

    private string Current()
    {
        lock (_gate)
        {
            if (time.GetElapsedTime(_readAt) >= ReadInterval) Reload();
            return _current;
        }
    }

    /// <returns>A token to try instead of the refused one, or null if there is none.</returns>
    private string? OtherThan(string refused)
    {
        lock (_gate)
        {
            Reload();
            if (_current != refused) return _current;
            return _replaced is not null && time.GetElapsedTime(_replacedAt) < Overlap ? _replaced : null;
        }
    }

    private void Reload()
    {
        var token = file.Reload(warn);
        _readAt = time.GetTimestamp();
        if (token == _current) return;
        _replaced = _current;
        _replacedAt = _readAt;
        _current = token;
    }
}
