using System.Net;
using System.Net.Sockets;

namespace OrleansKv.Load.Tests;

public class GeneratorTests
{
    private static readonly byte[] Ok = "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"u8.ToArray();

    private static readonly byte[] Refused =
        "HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0\r\n\r\n"u8.ToArray();

    [Fact]
    public async Task A_stall_of_the_server_is_in_the_latencies_of_all_requests_that_fell_due()
    {
        using var server = new StallingServer(stallAfter: 50, TimeSpan.FromMilliseconds(500));
        var generator = new Generator(new([server.Address], Protocol.Plain), Workload.Gets(10));
        var result = await generator.OpenAsync(clients: 1, rate: 200, TimeSpan.FromSeconds(2));
        Assert.Equal(400, result.Latencies.Count);
        // Half a second at 200 requests a second: a quarter of all requests, not one, waited.
        Assert.True(result.Latencies.Milliseconds(0.8) > 20);
        Assert.Equal(0, result.Errors);
    }

    [Fact]
    public async Task A_closed_loop_sends_one_request_each_time_its_condition_holds()
    {
        using var server = new StallingServer(stallAfter: int.MaxValue, TimeSpan.Zero);
        var generator = new Generator(new([server.Address], Protocol.Plain), Workload.Gets(10));
        var left = 7;
        var result = await generator.ClosedWhileAsync(clients: 1, _ => left-- > 0);
        Assert.Equal(7, result.Latencies.Count + result.Errors);
    }

    [Fact]
    public async Task An_error_is_counted_and_is_no_success()
    {
        var generator = new Generator(new([Nobody()], Protocol.Plain), Workload.Puts(10));
        var result = await generator.OpenAsync(clients: 1, rate: 100, TimeSpan.FromMilliseconds(50));
        Assert.Equal(0, result.Latencies.Count);
        Assert.True(result.Errors > 0);
    }

    [Fact]
    public async Task A_request_to_a_dead_node_goes_to_the_next()
    {
        using var server = new StallingServer(stallAfter: int.MaxValue, TimeSpan.Zero);
        var target = new LoadTarget([Nobody(), server.Address], Protocol.Plain)
        {
            FailsOver = true,
            KeepsSamples = true,
        };
        var result = await new Generator(target, Workload.EachInTurn(3))
            .OpenAsync(clients: 2, rate: 100, TimeSpan.FromSeconds(0.5));
        Assert.Equal(50, result.Latencies.Count);
        Assert.Equal(25, result.Samples.Count(s => s.IsRead));
        Assert.True(result.Errors > 0);
    }

    [Fact]
    public async Task Servers_that_refuse_requests_after_a_pause_recover_before_they_are_measured()
    {
        using var server = new StallingServer(stallAfter: int.MaxValue, TimeSpan.Zero, refusals: 3_000);
        var generator = new Generator(new([server.Address], Protocol.Plain), Workload.Puts(10));
        var (window, patience) = (TimeSpan.FromMilliseconds(50), TimeSpan.FromSeconds(60));
        Assert.True(await generator.WaitForRecoveryAsync(clients: 2, window, patience));
        Assert.Equal(0, (await generator.ClosedAsync(clients: 2, window)).Errors);

        var dead = new Generator(new([Nobody()], Protocol.Plain), Workload.Puts(10));
        Assert.False(await dead.WaitForRecoveryAsync(clients: 1, window, within: window));
    }

    private static IPEndPoint Nobody()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        return (IPEndPoint)listener.LocalEndpoint;
    }

    /// <summary>
    /// Refuses the first requests, and answers all others with 200, except one that it answers only after a delay.
    /// </summary>
    private sealed class StallingServer : IDisposable
    {
        private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
        private readonly TimeSpan _stall;
        private int _left;
        private int _refusals;

        public StallingServer(int stallAfter, TimeSpan stall, int refusals = 0)
        {
            (_left, _stall, _refusals) = (stallAfter, stall, refusals);
            _listener.Start();
            _ = AcceptAsync();
        }

        public IPEndPoint Address => (IPEndPoint)_listener.LocalEndpoint;

        public void Dispose() => _listener.Dispose();

        private async Task AcceptAsync()
        {
            while (true) _ = ServeAsync(await _listener.AcceptSocketAsync());
        }

        private async Task ServeAsync(Socket client)
        {
            var buffer = new byte[4096];
            while (await client.ReceiveAsync(buffer) > 0)
            {
                if (Interlocked.Decrement(ref _left) == 0) await Task.Delay(_stall);
                await client.SendAsync(Interlocked.Decrement(ref _refusals) >= 0 ? Refused : Ok);
            }
        }
    }
}
