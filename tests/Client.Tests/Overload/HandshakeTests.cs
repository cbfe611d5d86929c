using System.Net;
using System.Net.Sockets;

namespace OrleansKv.Client.Tests.Overload;

public sealed class HandshakeTests
{
    private const int Burst = 50;

    [Fact]
    public async Task A_burst_begins_few_handshakes_at_a_time_and_each_that_ends_makes_room()
    {
        using var folder = new TempFolder();
        TestCertificates.Create(folder.Path, "test");
        using var node = new TcpListener(IPAddress.Loopback, 0);
        node.Start();
        var tls = new ClientTls(Path.Combine(folder.Path, "ca.crt"), Access.None, new(TimeSpan.FromMinutes(1)));
        using var handler = new SocketsHttpHandler { UseProxy = false, ConnectCallback = tls.ConnectAsync };
        using var http = new HttpClient(handler);
        var address = new Uri($"https://{node.LocalEndpoint}/k");
        var calls = Enumerable.Range(0, Burst).Select(_ => http.GetAsync(address)).ToArray();

        // The node answers no handshake, and ends the oldest whenever all turns are taken.
        var begun = new Queue<Socket>();
        for (var accepted = 0; accepted < Burst; accepted++)
        {
            begun.Enqueue(await node.AcceptSocketAsync().Soon());
            if (begun.Count < ClientTls.MaxHandshakes) continue;
            Assert.False(node.Pending());
            begun.Dequeue().Dispose();
        }
        node.Stop();
        foreach (var socket in begun) socket.Dispose();
        foreach (var call in calls) await Assert.ThrowsAsync<HttpRequestException>(() => call.Soon());
    }

    [Fact]
    public async Task The_newest_waiter_begins_first_and_one_that_has_given_up_takes_no_permit()
    {
        using var timeout = new CancellationTokenSource();
        var permits = new HandshakePermits(1);
        await permits.TakeAsync(default);
        var older = permits.TakeAsync(default);
        var newer = permits.TakeAsync(default);
        var givenUp = permits.TakeAsync(timeout.Token);
        await timeout.CancelAsync();
        await Assert.ThrowsAsync<TaskCanceledException>(() => givenUp.Soon());

        permits.Release();
        Assert.Same(newer, await Task.WhenAny(older, newer).Soon());
        permits.Release();
        await older.Soon();
        permits.Release();
        Assert.True(permits.TakeAsync(default).IsCompleted);
        Assert.False(permits.TakeAsync(default).IsCompleted);
    }
}
