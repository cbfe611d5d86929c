using System.Collections.Concurrent;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;

namespace OrleansKv.Client;

/// <summary>Opens connections for a client with a CA file, and reloads that file for each TLS connection.</summary>
/// <exception cref="IOException">The file cannot be read, or has no certificate.</exception>
internal sealed class ClientTls(string caFile, Access access, Dialer dialer)
{
    /// <summary>
    /// The most handshakes with one node at a time. A burst would otherwise begin hundreds, which all miss their time
    /// limit and are begun again. Meanwhile its calls use the connections that become free.
    /// </summary>
    public const int MaxHandshakes = 4;

    private readonly ConcurrentDictionary<string, HandshakePermits> _handshakes = new();
    private readonly ReloadedFile<X509Certificate2Collection> _authorities = access.Authorities?.Value ?? Read(caFile);

    /// <summary>The last certificate problem logged for each node, so that retries do not flood the log.</summary>
    private readonly ConcurrentDictionary<string, string> _refusals = new();

    /// <exception cref="IOException">The file cannot be read, or has no certificate.</exception>
    public static ReloadedFile<X509Certificate2Collection> Read(string file) =>
        new(file, content => new CertificateFile($"The CA file {file}", content).Certificates());

    /// <exception cref="AuthenticationException">The node's certificate was refused; the message says why.</exception>
    public async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext target, CancellationToken cancellation)
    {
        var request = target.InitialRequestMessage;
        var address = request.RequestUri!;
        if (address.Scheme != Uri.UriSchemeHttps)
            return await dialer.OpenAsync(target, cancellation).ConfigureAwait(false);

        // A watch keeps its connection, so none would become free for the calls behind a thousand of them.
        if (request.Headers.NonValidated.TryGetValues("Accept", out var accept) && $"{accept}" == "text/event-stream")
            return await OpenSecureAsync(target, address, cancellation).ConfigureAwait(false);
        var permits = _handshakes.GetOrAdd(address.Authority, _ => new(MaxHandshakes));
        await permits.TakeAsync(cancellation).ConfigureAwait(false);
        try
        {
            return await OpenSecureAsync(target, address, cancellation).ConfigureAwait(false);
        }
        finally
        {
            permits.Release();
        }
    }

    private async Task<Stream> OpenSecureAsync(
        SocketsHttpConnectionContext target, Uri address, CancellationToken cancellation)
    {
        var connection = await dialer.OpenAsync(target, cancellation).ConfigureAwait(false);
        try
        {
            return await TlsConnection.SecureAsync(connection, target, OptionsFor(address), cancellation)
                .ConfigureAwait(false);
        }
        catch
        {
            await connection.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    public SslClientAuthenticationOptions OptionsFor(Uri node)
    {
        var authorities = _authorities.Reload(access.Warn);
        return new()
        {
            CertificateChainPolicy = ClusterCertificates.Trust(authorities),
            ClientCertificateContext =
                access.Certificate?.Invoke().ToContext(SslCertificateTrust.CreateForX509Collection(authorities)),
            // A resumed session would show the certificate that the node had when the session began.
            AllowTlsResume = false,
            RemoteCertificateValidationCallback = (_, _, chain, errors) =>
                Accept(node, ProblemOf(node, chain, errors, authorities)),
        };
    }

    /// <returns>Why the node's certificate is rejected, or null if it is trusted.</returns>
    private string? ProblemOf(
        Uri node, X509Chain? chain, SslPolicyErrors errors, X509Certificate2Collection authorities)
    {
        if (errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch))
            return $"its certificate is not for '{node.Host}' ({errors}): use another name of the node, or add this "
                + "one with 'kv certs renew --host'";
        var isExplained = errors == SslPolicyErrors.None
            || (errors == SslPolicyErrors.RemoteCertificateChainErrors && chain?.ChainStatus.Length > 0);
        if (!isExplained || chain is not { ChainElements.Count: > 0 })
            return $"its certificate cannot be verified ({errors})";
        // .NET insists on a root and trusts all CAs below it, but the file may name the issuing CAs.
        if (new CertificateChain(chain, authorities).Problem is not { } problem) return null;
        return $"its certificate is refused: {problem}. {_authorities.Problem ?? $"The CA file is {caFile}"}";
    }

    /// <summary>
    /// Accepts a certificate that has no problem, and otherwise warns and throws. If it returned false, .NET would
    /// report only that a callback rejected the certificate.
    /// </summary>
    private bool Accept(Uri node, string? problem)
    {
        if (problem is null)
        {
            _refusals.TryRemove(node.Authority, out _);
            return true;
        }
        if (_refusals.GetValueOrDefault(node.Authority) != problem) access.Warn?.Invoke($"{node.Authority}: {problem}");
        _refusals[node.Authority] = problem;
        throw new AuthenticationException(problem);
    }
}
