using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using OrleansKv.Hosting;
using OrleansKv.Hosting.Network;
using OrleansKv.Hosting.Options;
using OrleansKv.Storage;
using static OrleansKv.TestKit.Stores.Samples;

namespace OrleansKv.Replication.Peers;

/// <summary>The kernel of a starved node accepts a connection long before the node gets to it.</summary>
public sealed class SlowPeerTests
{
    /// <summary>Longer than a TCP connection may take.</summary>
    private static readonly TimeSpan Stall = TimeSpan.FromMilliseconds(1200);

    [Fact]
    public async Task A_handshake_is_not_abandoned_because_the_peer_is_slow()
    {
        using var folder = new TempFolder();
        TestCertificates.Create(folder.Path, "shop", "AB");
        var nodes = new[] { A, B }.ToDictionary(id => id, _ => new NodeAddress("127.0.0.1:1", FreePorts.NextAddress()));
        var options = new NodeOptions(B, "", nodes, Patient.Timing) { Certificates = CertificatesOf(B) };
        await using var peer = NodeEnvironment.NewReplica(
            options, new MemoryStore(B, Guid.NewGuid()), NullLoggerFactory.Instance, TimeProvider.System, _ => { });
        await peer.StartAsync();
        using var slow = new TcpListener(IPAddress.Loopback, 0);
        slow.Start();
        using var transport = new HttpPeerTransport(B, $"{slow.LocalEndpoint}", CertificatesOf(A));
        var hello = new Hello(A, Guid.NewGuid(), options.Names, IsServing: false, null);

        // As a link does, it tries again; every attempt is stalled.
        await Poll.UntilAsync("the peer is greeted", async () =>
        {
            _ = RelayLateAsync(slow, IPEndPoint.Parse(nodes[B].Peer));
            return await Record.ExceptionAsync(() => transport.IntroduceAsync(hello, default)) is null;
        });

        ClusterCertificates CertificatesOf(NodeId node) => ClusterCertificates.OfNode(folder.Path, "shop", node);
    }

    private static async Task RelayLateAsync(TcpListener listener, IPEndPoint target)
    {
        using var from = await listener.AcceptTcpClientAsync();
        await Task.Delay(Stall);
        using var to = new TcpClient();
        await to.ConnectAsync(target);
        await Task.WhenAny(from.GetStream().CopyToAsync(to.GetStream()), to.GetStream().CopyToAsync(from.GetStream()));
    }
}
