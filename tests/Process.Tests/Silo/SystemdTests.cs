using System.Net;
using System.Net.Sockets;
using System.Text;
using Xunit.Abstractions;

namespace OrleansKv.Processes;

/// <summary>What a node tells systemd, which starts dependent units as soon as it hears READY=1.</summary>
[Tier(2)]
public sealed class SystemdTests(ITestOutputHelper output) : ClusterTest(output)
{
    [Fact]
    public async Task A_node_is_not_reported_as_ready_while_its_membership_database_may_still_end_it()
    {
        using var silent = new TcpListener(IPAddress.Loopback, FreePorts.Next());
        silent.Start();
        var database = $"Host=127.0.0.1;Port={((IPEndPoint)silent.LocalEndpoint).Port};Timeout=600";
        var cluster = NewCluster(membership: new { invariant = "Npgsql", connectionString = database }, names: "A");
        using var systemd = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        var path = cluster.A.Environment["NOTIFY_SOCKET"] = Path.Combine(cluster.Home, "notify");
        systemd.Bind(new UnixDomainSocketEndPoint(path));

        cluster.A.Start();
        Assert.DoesNotContain("READY=1", await ReceiveUntilAsync("READY=1", "checking the membership database"));
        silent.Stop(); // an outage of the database does not keep the node from serving
        await ReceiveUntilAsync("READY=1");

        async Task<string> ReceiveUntilAsync(params string[] texts)
        {
            var buffer = new byte[4096];
            while (true)
            {
                var state = Encoding.UTF8.GetString(buffer, 0, await systemd.ReceiveAsync(buffer).Soon());
                if (texts.Any(state.Contains)) return state;
            }
        }
    }
}
