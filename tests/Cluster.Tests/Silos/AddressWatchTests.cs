using System.Net;
using System.Net.Sockets;
using OrleansKv.Silo;

namespace OrleansKv.Cluster.Tests.Silos;

public sealed class AddressWatchTests
{
    [Theory]
    [InlineData(true, "192.0.2.2")]
    [InlineData(false, "192.0.2.2", "192.0.2.1")]
    [InlineData(false, "127.0.1.1")]
    [InlineData(false, "fe80::1")]
    [InlineData(false)]
    public async Task A_silo_has_moved_only_if_its_name_has_a_usable_address_instead(bool moved, params string[] found)
    {
        var watch = new AddressWatch(IPAddress.Parse("192.0.2.1"), _ => found is []
            ? throw new SocketException((int)SocketError.HostNotFound)
            : Task.FromResult(Array.ConvertAll(found, IPAddress.Parse)));
        Assert.Equal(moved, await watch.HasMovedAsync(default));
    }
}
