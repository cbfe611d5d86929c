using System.Net;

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
}
