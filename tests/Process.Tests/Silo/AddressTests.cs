using System.Net;
using System.Net.Sockets;
using Xunit.Abstractions;

namespace OrleansKv.Processes;

/// <remarks>docs/configuration.md, Addresses.</remarks>
[Tier(2)]
public sealed class AddressTests(ITestOutputHelper output)
{
    [IPv6Fact]
    public async Task Nodes_and_their_silos_reach_each_other_by_IPv6()
    {
        await using var cluster = new LocalCluster(new IPv6Loopback(), PatientCluster.Timing, membership: "quorum");
        try
        {
            await cluster.StartAsync();
            await LocalCluster.SeeSilosAsync(3, cluster.Nodes);
            foreach (var node in cluster.Nodes) (await node.Client.PutAsync(node.Name, "1")).MustSucceed();
        }
        finally
        {
            output.WriteLine(cluster.Log);
        }
    }

    private sealed class IPv6Loopback : Surroundings
    {
        public override string NextAddress(string node) => $"[::1]:{FreePorts.Next()}";
    }
}

/// <summary>Skipped where ::1 is missing, as in many containers.</summary>
public sealed class IPv6FactAttribute : FactAttribute
{
    public IPv6FactAttribute() => Skip = HasLoopback() ? null : "This machine has no IPv6 loopback address.";

    private static bool HasLoopback()
    {
        try
        {
            using var socket = new Socket(AddressFamily.InterNetworkV6, SocketType.Stream, ProtocolType.Tcp);
            socket.Bind(new IPEndPoint(IPAddress.IPv6Loopback, 0));
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
