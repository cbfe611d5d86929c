using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace OrleansKv.Cluster.Tests.Processes;

/// <summary>An Orleans client whose certificate, or whose CA, is not that of the nodes fails and says why.</summary>
[Tier(2)]
public sealed class ForeignCertificateTests : IDisposable
{
    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData(false, false, "The node's certificate (CN=A.test.orleanskv, issued by CN=their CA")]
    [LongData(true, false, "the certificate of this client (CN=web.client.test.orleanskv, issued by CN=my CA")]
    [InlineData(true, true, "the certificate of this client (CN=web.client.test.orleanskv, issued by CN=my CA")]
    public async Task A_client_with_a_certificate_of_another_authority_does_not_start(
        bool isNodeTrusted, bool resets, string reason)
    {
        using var mine = Issue("my CA", null);
        using var theirs = Issue("their CA", null);
        using var client = Issue("web.client.test.orleanskv", mine);
        using var node = Issue("A.test.orleanskv", isNodeTrusted ? mine : theirs);
        File.WriteAllText(_folder["ca.crt"], mine.ExportCertificatePem());
        File.WriteAllText(_folder["client-web.crt"], client.ExportCertificatePem());
        File.WriteAllText(_folder["client-web.key"], client.GetECDsaPrivateKey()!.ExportPkcs8PrivateKeyPem());

        using var gateway = new TcpListener(IPAddress.Loopback, 0);
        gateway.Start();
        var serving = RefuseAsync(gateway, node, resets);
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddOrleansKvGrainClient(orleans => orleans
            .UseGateways($"{gateway.LocalEndpoint}")
            .UseOrleansKvTls(ClusterCertificates.OfClient(_folder.Path, "test", "web")));
        using var host = builder.Build();
        var failed = await Assert.ThrowsAsync<AuthenticationException>(() => host.StartAsync().Soon());
        Assert.Contains(reason, failed.Message, StringComparison.Ordinal);
        gateway.Stop();
        await serving.Soon();
    }

    /// <summary>As a node does: the handshake is complete before it looks at the certificate of the client.</summary>
    /// <param name="resets">As when the first bytes of the client arrive before the node closes.</param>
    private static async Task RefuseAsync(TcpListener gateway, X509Certificate2 certificate, bool resets)
    {
        while (await AcceptAsync(gateway) is { } accepted)
        {
            using var connection = accepted;
            try
            {
                await using var tls = new SslStream(connection.GetStream());
                await tls.AuthenticateAsServerAsync(certificate);
                await tls.ReadExactlyAsync(new byte[1]);
                if (resets) connection.Client.Close(timeout: 0);
                else
                {
                    connection.Client.Shutdown(SocketShutdown.Send);
                    await tls.CopyToAsync(Stream.Null);
                }
            }
            catch (Exception e) when (
                e is IOException or SocketException or AuthenticationException or InvalidOperationException)
            {
                // A probe, or a client that refused the certificate.
            }
        }
    }

    /// <returns>Null once the listener is stopped.</returns>
    private static async Task<TcpClient?> AcceptAsync(TcpListener gateway)
    {
        try
        {
            return await gateway.AcceptTcpClientAsync();
        }
        catch (Exception e) when (e is SocketException or InvalidOperationException)
        {
            return null;
        }
    }

    /// <param name="authority">Null: it signs itself.</param>
    private static X509Certificate2 Issue(string name, X509Certificate2? authority)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
        var now = DateTimeOffset.UtcNow;
        if (authority is null)
        {
            request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
            return request.CreateSelfSigned(now.AddDays(-1), now.AddDays(2));
        }
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName(name);
        request.CertificateExtensions.Add(names.Build());
        using var signed = request.Create(
            authority, now.AddHours(-1), now.AddDays(1), RandomNumberGenerator.GetBytes(8));
        return signed.CopyWithPrivateKey(key);
    }
}
