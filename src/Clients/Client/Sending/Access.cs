using System.Security.Cryptography.X509Certificates;

namespace OrleansKv.Client;

/// <summary>A client's security settings: the CA by which it verifies nodes, and its own credentials.</summary>
/// <param name="CaFile">The certificates of the cluster's CA; null: those that the operating system trusts.</param>
/// <param name="Token">The access token, which is sent over TLS only.</param>
/// <param name="Certificate">
/// Returns the client certificate for each new connection, which makes a token unnecessary. Not used without a CA file.
/// </param>
internal sealed record Access(string? CaFile = null, string? Token = null, Func<KeyedCertificate>? Certificate = null)
{
    public static readonly Access None = new();

    /// <summary>The application to which requests are scoped, or null for the ordinary keys.</summary>
    public string? Application { get; init; }

    /// <summary>
    /// A file with an access token that may be rotated at run time. Used instead of <see cref="Token"/>.
    /// </summary>
    public TokenFile? TokenFile { get; init; }

    /// <summary>
    /// Called with problems that retrying cannot fix, such as an unusable file or a rejected certificate.
    /// </summary>
    public Action<string>? Warn { get; init; }

    /// <summary>The contents of <see cref="CaFile"/>, if several clients share them.</summary>
    public Lazy<ReloadedFile<X509Certificate2Collection>>? Authorities { get; init; }

    /// <summary>Resolves the host names of the nodes.</summary>
    public HostNames Names { get; init; } = HostNames.System;

    public void Authorize(HttpRequestMessage message) => Authorize(message, Token);

    public static void Authorize(HttpRequestMessage message, string? token)
    {
        if (token is not null && message.RequestUri?.Scheme == Uri.UriSchemeHttps)
            message.Headers.Authorization = new("Bearer", token);
    }
}
