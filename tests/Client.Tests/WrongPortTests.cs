using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace OrleansKv.Client.Tests;

/// <summary>A Redis port with TLS. WrongGatewayTests has the ports of a real node, without TLS.</summary>
public sealed class WrongPortTests
{
    [Fact]
    public async Task A_Redis_port_that_needs_a_password_is_named_and_the_write_is_not_applied()
    {
        using var folder = new TempFolder();
        var ca = new CompanyCa("ca");
        ca.Issue(folder["node"], "localhost");
        File.WriteAllText(folder["ca.crt"], ca.Pem);
        using var certificate = X509Certificate2.CreateFromPemFile(folder["node.crt"], folder["node.key"]);
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var store = new HttpKeyValueClient(new()
        {
            Nodes = { $"https://{listener.LocalEndpoint}" },
            CaFile = folder["ca.crt"],
            LearnNodes = false,
            Retry = { RefusedPatience = default },
        });

        var writing = store.TrySetAsync("k", 1);
        await ServeAsync().Soon(); // the request
        await ServeAsync().Soon(); // the check of the port

        Assert.Contains("is a Redis port", Assert.IsType<WriteResult.NotApplied>(await writing).Reason);

        async Task ServeAsync()
        {
            using var connection = await listener.AcceptTcpClientAsync();
            await using var stream = new SslStream(connection.GetStream());
            await stream.AuthenticateAsServerAsync(certificate);
            var start = new byte[4];
            await stream.ReadExactlyAsync(start);
            if (Encoding.ASCII.GetString(start) == "PING") await stream.WriteAsync("-NOAUTH\r\n"u8.ToArray());
        }
    }
}
