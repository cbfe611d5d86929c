using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Connections.Security;
using OrleansKv;
using OrleansKv.Client;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Connects an Orleans client to nodes with TLS.</summary>
public static class OrleansKvTls
{
    /// <summary>
    /// Encrypts the connections to the nodes. The certificate authenticates the client, and grants it full access.
    /// </summary>
    /// <param name="client">The Orleans client, as AddOrleansKvGrainClient passes it.</param>
    /// <param name="certificates">
    /// The client's certificate and the cluster's CA. Changed files are reloaded for new connections.
    /// </param>
    public static IClientBuilder UseOrleansKvTls(this IClientBuilder client, ClusterCertificates certificates)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(certificates);
        var handshakes = new Handshakes(certificates);
        var options = new TlsOptions
        {
            SslProtocols = SslProtocols.Tls12 | SslProtocols.Tls13,
            RemoteCertificateMode = RemoteCertificateMode.RequireCertificate,
            ClientCertificateMode = RemoteCertificateMode.AllowCertificate, // it is set for each connection
            // Check the node identity in the certificate, not the host name.
            RemoteCertificateValidation = (remote, sent, _) => handshakes.Accepts(remote, sent),
            OnAuthenticateAsClient = (_, handshake) =>
            {
                var tls = (SslClientAuthenticationOptions)handshake.SslClientAuthenticationOptions;
                tls.TargetHost = "orleanskv";
                tls.ClientCertificateContext = certificates.Newest().Context;
                tls.CertificateChainPolicy = ClusterCertificates.Trust([]);
            },
        };
#pragma warning disable RS0030 // certificates expire in real time
        client.Services.AddHostedService(services => new ClientCertificateMonitor(
            certificates, services.GetRequiredService<ILogger<ClientCertificateMonitor>>(), TimeProvider.System));
#pragma warning restore RS0030
        return client.Configure<ClientConnectionOptions>(
            connections => connections.ConfigureConnection(
                connection => connection.Use(handshakes.Explain).UseClientTls(options)));
    }
}

/// <summary>
/// Turns a rejected TLS certificate into an exception that explains the configuration error. By itself, Orleans only
/// logs a failed handshake and connects again.
/// </summary>
internal sealed class Handshakes(ClusterCertificates certificates)
{
    /// <summary>
    /// How many connections in a row must be closed after the handshake before the client assumes that its certificate
    /// is rejected. One is not enough, because a stopping node closes connections too.
    /// </summary>
    private const int MaxClosed = 10;

    /// <summary>Orleans' error message when a node closes the connection before sending its cluster id.</summary>
    private const string ClosedEarly = "Connection terminated prematurely";

    private volatile string? _refused;
    private int _closed;

    private string FileProblem => certificates.FileProblem is { } why ? $" The new files are not in use: {why}" : "";

    /// <summary>Whether the remote certificate belongs to a node of this cluster.</summary>
    public bool Accepts(X509Certificate2 remote, X509Chain? sent)
    {
        var isNode = certificates.OwnerOf(remote, sent)?.Node is not null;
        _refused = isNode ? null : Describe(remote);
        return isNode;
    }

    /// <summary>
    /// Wraps the TLS middleware, which returns silently after a failed handshake, and throws the reason.
    /// </summary>
    /// <exception cref="AuthenticationException">A certificate was refused.</exception>
    public ConnectionDelegate Explain(ConnectionDelegate next) => async connection =>
    {
        try
        {
            await next(connection).ConfigureAwait(false);
            Volatile.Write(ref _closed, 0);
        }
        catch (Exception e) when (
            IsClosed(e) && HasHandshake(connection) && Interlocked.Increment(ref _closed) >= MaxClosed)
        {
            throw new AuthenticationException(
                "The nodes close each connection after the handshake. They may refuse the certificate of this client "
                + $"({Describe(certificates.Current.Own)}): use one that 'kv certs create --client' of their cluster "
                + $"has created.{FileProblem}", e);
        }
        if (_refused is { } refused && !HasHandshake(connection))
            throw new AuthenticationException(
                $"The node's certificate ({refused}) is not one of this cluster: use the files that 'kv certs create "
                + $"--client' of the cluster has created, and their ca.crt.{FileProblem}");
    };

    /// <summary>
    /// Whether an exception means that the node closed the connection. That appears as a reset if the client's first
    /// bytes arrived before the close.
    /// </summary>
    private static bool IsClosed(Exception e) => e is IOException or InvalidOperationException { Message: ClosedEarly };

    private static bool HasHandshake(ConnectionContext connection) =>
        connection.Features.Get<ITlsConnectionFeature>()?.RemoteCertificate is not null;

    private static string Describe(X509Certificate2 certificate) =>
        $"{certificate.Subject}, issued by {certificate.Issuer}, valid until {certificate.NotAfter:yyyy-MM-dd}";
}
