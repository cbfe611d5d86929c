using System.Net;
using OrleansKv.Hosting.Options;

namespace OrleansKv.Silo.Tests;

/// <summary>docs/configuration.md, Names.</summary>
public sealed class AdvertisedAddressTests
{
    [Theory]
    [InlineData("2001:db8::1 192.0.2.1", "192.0.2.1", "192.0.2.1")]
    [InlineData("192.0.2.9 192.0.2.1", "192.0.2.1", "192.0.2.1")]
    [InlineData("127.0.1.1 2001:db8::1 192.0.2.1", "10.0.0.1", "192.0.2.1")] // behind NAT
    [InlineData("2001:db8::1 127.0.0.2", "127.0.0.1", "127.0.0.2")] // all nodes on one machine
    [InlineData("127.0.1.1 2001:db8::1 192.0.2.1", null, "2001:db8::1")]
    public void A_silo_advertises_its_address_on_the_network_that_reaches_the_others(
        string own, string? source, string advertised)
    {
        var chosen = AdvertisedAddress.Choose(
            Array.ConvertAll(own.Split(' '), IPAddress.Parse), source is null ? null : IPAddress.Parse(source));
        Assert.Equal(advertised, $"{chosen}");
    }

    [Theory]
    [InlineData("kv1", "192.0.2.1 172.17.0.1 10.0.0.1", "192.0.2.1")] // behind NAT
    [InlineData("kv1", "127.0.1.1 172.17.0.1 10.0.0.1", "10.0.0.1")] // the hosts file names only the loopback address
    [InlineData("kv1", "2001:db8::1 10.0.0.1", "10.0.0.1")]
    [InlineData("other", "192.0.2.1 10.0.0.1", "10.0.0.1")] // both come from DNS
    public void The_interfaces_that_are_appended_to_the_own_host_name_do_not_replace_its_public_address(
        string host, string found, string advertised)
    {
        var source = IPAddress.Parse("10.0.0.1");
        var machine = new Machine("KV1", [IPAddress.Parse("172.17.0.1"), source], new Dictionary<string, string>());
        var own = AdvertisedAddress.WithoutPrivateOnes(host, [.. found.Split(' ').Select(IPAddress.Parse)], machine);
        Assert.Equal(advertised, $"{AdvertisedAddress.Choose(own, source)}");
    }
}
