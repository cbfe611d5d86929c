using System.Net;
using System.Net.Sockets;
using OrleansKv.Hosting.Options;

namespace OrleansKv.Silo;

/// <summary>
/// Chooses which IP address a silo advertises if its host name has several. Other silos connect only to that one, so it
/// must not be on a network that drops packets. A connection to another node shows which network works.
/// </summary>
internal static class AdvertisedAddress
{
    private static readonly Dialer Dialer = new(maxConnect: TimeSpan.FromSeconds(1));

    /// <param name="others">Ports at which the other nodes listen.</param>
    public static async Task<IPAddress> ChooseAsync(
        IPAddress[] own, IEnumerable<DnsEndPoint> others, CancellationToken cancellation)
    {
        if (own is [var only]) return only;
        var sources = await Task.WhenAll(others.Select(other => SourceToAsync(other, cancellation)));
        // A loopback connection counts only if no node on another machine was reached.
        return Choose(own, sources.OfType<IPAddress>().OrderBy(IPAddress.IsLoopback).FirstOrDefault());
    }

    /// <param name="source">This machine's end of a connection to another node; null if there is none.</param>
    public static IPAddress Choose(IPAddress[] own, IPAddress? source)
    {
        // The name of a machine often resolves to its loopback address on the machine itself.
        var wantsLoopback = source is not null && IPAddress.IsLoopback(source);
        return own.OrderByDescending(address => address.Equals(source))
            .ThenByDescending(address => IPAddress.IsLoopback(address) == wantsLoopback)
            .ThenByDescending(address => address.AddressFamily == source?.AddressFamily)
            .First();
    }

    /// <summary>
    /// Removes the addresses that .NET has added to an answer of DNS. For the machine's own host name, it appends those
    /// of all interfaces. Behind NAT one of them reaches the other nodes, but they cannot connect to it.
    /// </summary>
    public static IPAddress[] WithoutPrivateOnes(string host, IPAddress[] found, Machine machine)
    {
        if (!host.Equals(machine.Name, StringComparison.OrdinalIgnoreCase)) return found;
        return [.. found.Where((address, index) => IsTranslated(address) || !found.Take(index).Any(
            earlier => IsTranslated(earlier) && earlier.AddressFamily == address.AddressFamily))];

        bool IsTranslated(IPAddress address) => !IPAddress.IsLoopback(address) && !machine.Addresses.Contains(address);
    }

    private static async Task<IPAddress?> SourceToAsync(DnsEndPoint other, CancellationToken cancellation)
    {
        try
        {
            using var socket = await Dialer.ConnectAsync(other.Host, other.Port, cancellation);
            var source = ((IPEndPoint)socket.LocalEndPoint!).Address;
            return source.IsIPv4MappedToIPv6 ? source.MapToIPv4() : source;
        }
        catch (SocketException)
        {
            return null;
        }
    }
}
