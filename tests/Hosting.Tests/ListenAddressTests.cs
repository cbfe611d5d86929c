using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using OrleansKv.Hosting.Network;

namespace OrleansKv.Hosting.Tests;

/// <remarks>docs/configuration.md, The cluster file.</remarks>
public sealed class ListenAddressTests
{
    [Fact]
    public async Task A_node_that_listens_on_localhost_is_reached_by_both_loopback_addresses()
    {
        var port = FreePorts.Next();
        var address = new ListenAddress("HTTP", $"localhost:{port}");
        address.EnsureFree();
        await using var app = await StartAsync(address);
        using var http = new HttpClient();
        foreach (var host in HasIPv6Loopback() ? new[] { "127.0.0.1", "[::1]", "localhost" } : ["127.0.0.1"])
            Assert.Equal("here", await http.GetStringAsync($"http://{host}:{port}/"));
    }

    [Fact]
    public void A_port_of_localhost_that_is_taken_on_either_loopback_address_is_refused_by_its_name()
    {
        foreach (var loopback in HasIPv6Loopback()
            ? new[] { IPAddress.Loopback, IPAddress.IPv6Loopback }
            : [IPAddress.Loopback])
        {
            using var other = new TcpListener(loopback, 0);
            other.Start();
            var address = $"localhost:{((IPEndPoint)other.LocalEndpoint).Port}";
            var error = Assert.Throws<StartException>(new ListenAddress("peer", address).EnsureFree);
            Assert.Contains(
                $"cannot listen on the peer address {address}", error.Message, StringComparison.Ordinal);
        }
    }

    /// <remarks>docs/cli.md, Nodes on this machine.</remarks>
    [Fact]
    public async Task A_port_that_an_outgoing_connection_has_taken_is_explained()
    {
        using var server = new TcpListener(IPAddress.Loopback, FreePorts.Next());
        server.Start();
        var told = Assert.Throws<StartException>(new ListenAddress("HTTP", $"{server.LocalEndpoint}").EnsureFree);
        Assert.DoesNotContain("outgoing", told.Message, StringComparison.Ordinal);

        using var client = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await client.ConnectAsync(server.LocalEndpoint);
        var taken = (IPEndPoint)client.LocalEndPoint!;
        var error = Assert.Throws<StartException>(new ListenAddress("peer", $"{taken}").EnsureFree);
        Assert.StartsWith($"cannot listen on the peer address {taken} (", error.Message, StringComparison.Ordinal);
        Assert.Contains(
            $"Port {taken.Port} is one of those that the system gives to outgoing connections", error.Message,
            StringComparison.Ordinal);
        Assert.True(error.IsTransient);
    }

    /// <summary>The name does not even resolve.</summary>
    [Fact]
    public async Task A_node_whose_address_is_a_name_listens_on_all_addresses_of_its_machine()
    {
        var address = new ListenAddress("HTTP", $"kv.invalid:{FreePorts.Next()}");
        address.EnsureFree();
        await using var app = await StartAsync(address);
        using var http = new HttpClient();
        List<string> hosts = ["127.0.0.1"];
        if (OperatingSystem.IsLinux()) hosts.Add("127.0.0.2"); // macOS has only one such address
        if (HasIPv6Loopback()) hosts.Add("[::1]");
        foreach (var host in hosts)
            Assert.Equal("here", await http.GetStringAsync($"http://{host}:{address.Port}/"));
        var error = Assert.Throws<StartException>(address.EnsureFree);
        Assert.Contains($"cannot listen on the HTTP address {address.Text}", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("localhost:x")]
    [InlineData("localhost")]
    [InlineData(":3000")]
    [InlineData("a b:3000")]
    [InlineData("::1:3000")]
    [InlineData("10.0.0.300:3000")]
    [InlineData("10.0.0.1:0")]
    [InlineData("10.0.0.1:65536")]
    [InlineData("10.0.0.1:+1")]
    [InlineData("kv.example/x:3000")]
    public void What_is_not_a_host_and_a_port_is_refused(string address)
    {
        var error = Assert.Throws<StartException>(new ListenAddress("HTTP", address).EnsureFree);
        Assert.Contains($"'{address}' is not a host and a port", error.Message, StringComparison.Ordinal);
    }

    private static async Task<WebApplication> StartAsync(ListenAddress address)
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(address.Listen);
        var app = builder.Build();
        app.Run(context => context.Response.WriteAsync("here"));
        await app.StartAsync();
        return app;
    }

    private static bool HasIPv6Loopback()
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
