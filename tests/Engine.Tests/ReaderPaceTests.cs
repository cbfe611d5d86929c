using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;
using Microsoft.Extensions.Time.Testing;

namespace OrleansKv.Engine.Tests;

/// <summary>A flush that stays pending while the client reads, in virtual time. docs/http.md, Limits.</summary>
public sealed class ReaderPaceTests
{
    /// <summary>How much a client with the default buffers of Linux reads before it accepts more.</summary>
    private const int Window = 128 * 1024;

    [Theory]
    [InlineData(20_000, false, 0), InlineData(50_000, false, 0), InlineData(200_000, true, 0)]
    [InlineData(0, false, EngineLimits.MaxSendSeconds), InlineData(50_000, true, EngineLimits.ScarceSeconds)]
    public async Task A_client_is_served_as_long_as_it_keeps_reading(int bytesPerSecond, bool isScarce, int cutOffAt) =>
        Assert.Equal(cutOffAt, await SecondsUntilCutOffAsync(s => s * bytesPerSecond / Window * Window, isScarce));

    [Fact]
    public async Task A_client_that_stops_after_a_while_is_disconnected() =>
        Assert.Equal(120, await SecondsUntilCutOffAsync(seconds => Math.Min(seconds, 100) * 50_000, isScarce: false));

    [Fact]
    public async Task A_client_below_the_minimum_rate_is_disconnected() =>
        Assert.Equal(20, await SecondsUntilCutOffAsync(seconds => seconds * 1000, isScarce: false));

    [LinuxFact]
    public async Task The_bytes_that_a_client_has_received_are_known()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var client = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await client.ConnectAsync(listener.LocalEndpoint).Soon();
        using var server = await listener.AcceptSocketAsync().Soon();
        var before = TcpProgress.AcknowledgedBytes(server);
        await server.SendAsync(new byte[1234]).Soon();
        await Poll.UntilAsync("they are acknowledged", () => TcpProgress.AcknowledgedBytes(server) == before + 1234);
        server.Dispose();
        Assert.Equal(0, TcpProgress.AcknowledgedBytes(server));
    }

    /// <param name="acknowledged">Returns the bytes that the client has acknowledged after so many seconds.</param>
    /// <returns>Zero if the client is still served when the flush ends, after 1,000 s.</returns>
    private static async Task<int> SecondsUntilCutOffAsync(Func<long, long> acknowledged, bool isScarce)
    {
        var time = new NotedTime();
        using var admission = new Admission(new(), time);
        var flush = new TaskCompletionSource();
        var served = new ReaderPace(admission, new(), time)
            .WaitAsync(flush.Task, () => acknowledged(Seconds()), () => isScarce);
        while (await Task.WhenAny(served, time.Waits.Reader.WaitToReadAsync().AsTask()).Soon() != served)
        {
            if (Seconds() >= 1000) break;
            time.Advance(await time.Waits.Reader.ReadAsync());
        }
        flush.SetResult();
        return await served.Soon() ? 0 : Seconds();

        int Seconds() => (int)(time.GetUtcNow() - time.Start).TotalSeconds;
    }

    private sealed class NotedTime : FakeTimeProvider
    {
        public Channel<TimeSpan> Waits { get; } = Channel.CreateUnbounded<TimeSpan>();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            var timer = base.CreateTimer(callback, state, dueTime, period);
            Waits.Writer.TryWrite(dueTime);
            return timer;
        }
    }
}
