namespace OrleansKv.Client;

/// <summary>How a client recognizes nodes with TLS, and what it shows them.</summary>
/// <param name="CaFile">The certificates of the cluster's CA; null: those that the operating system trusts.</param>
/// <param name="Token">Sent over TLS only.</param>
/// <param name="Certificate">
/// Returns a certificate of the cluster for each new connection: it needs no token. Not used without a CA file.
/// </param>
internal sealed record Access(string? CaFile = null, string? Token = null, Func<KeyedCertificate>? Certificate = null)
{
    public static readonly Access None = new();

    /// <summary>The application whose keys the requests mean; null: the ordinary keys.</summary>
    public string? Application { get; init; }

    /// <summary>In place of <see cref="Token"/>: a token that may be replaced while the client runs.</summary>
    public TokenFile? TokenFile { get; init; }

    /// <summary>Gets the problems that no retry solves: a file that cannot be used, a refused certificate.</summary>
    public Action<string>? Warn { get; init; }

    /// <summary>Resolves the host names of the nodes.</summary>
    public HostNames Names { get; init; } = HostNames.System;

    public void Authorize(HttpRequestMessage message) => Authorize(message, Token);

    public static void Authorize(HttpRequestMessage message, string? token)
    {
        if (token is not null && message.RequestUri?.Scheme == Uri.UriSchemeHttps)
            message.Headers.Authorization = new("Bearer", token);
    }
}
