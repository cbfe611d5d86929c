using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Time.Testing;
using OrleansKv.Client.Retrying;
using OrleansKv.Client.Tests.Support;

namespace OrleansKv.Client.Tests.Overload;

/// <summary>Changes that wait for a connection, at a listener that accepts connections and answers nothing.</summary>
public sealed class ConnectingTests : IDisposable
{
    private static readonly KvRequest Put = new(HttpMethod.Put, "/k") { Body = "v"u8.ToArray() };
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(6);

    private readonly TcpListener _node = new(IPAddress.Loopback, 0);
    private readonly FakeTimeProvider _time = new();
    private readonly Attempts _attempts;

    public ConnectingTests()
    {
        _node.Start();
        _attempts = new(_time);
    }

    public void Dispose()
    {
        _attempts.Dispose();
        _node.Dispose();
    }

    [Fact]
    public async Task A_change_that_times_out_before_it_has_a_connection_is_not_applied()
    {
        var attempt = _attempts.TryAsync(NodeAt("https"), Put, MaxWait, default);
        using var connection = await _node.AcceptSocketAsync().Soon();
        _time.Advance(MaxWait);
        Assert.Equal(FailureCause.ConnectTimeout, Assert.IsType<Attempt<KvReply>.Refused>(await attempt.Soon()).Cause);
    }

    [Theory, InlineData("PUT"), InlineData("DELETE")]
    public async Task A_change_of_which_any_byte_was_sent_is_not_connecting_and_may_have_been_applied(string method)
    {
        var request = method == "PUT" ? Put : new(HttpMethod.Delete, "/k");
        var attempt = _attempts.TryAsync(
            NodeAt("http"), request, MaxWait, default, (_, _, isConnecting) => !isConnecting);
        using var connection = await _node.AcceptSocketAsync().Soon();
        await connection.ReceiveAsync(new byte[1]).Soon();
        _time.Advance(Attempts.UsualTime);
        Assert.Equal(Attempts.GivenUp, Assert.IsType<Attempt<KvReply>.Lost>(await attempt.Soon()).Reason);
    }

    [Fact]
    public async Task A_body_is_either_sent_or_withdrawn_and_an_empty_one_proves_nothing()
    {
        using var sink = new MemoryStream();
        using RequestContent withdrawn = new("w"u8.ToArray()), sent = new("s"u8.ToArray()), empty = new(default);
        Assert.True(withdrawn.TryWithdraw());
        await Assert.ThrowsAsync<HttpRequestException>(() => withdrawn.CopyToAsync(sink));
        await sent.CopyToAsync(sink);
        Assert.False(sent.TryWithdraw());
        Assert.False(empty.TryWithdraw());
        Assert.Equal("s"u8, sink.ToArray());
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task A_connection_that_times_out_is_tried_again_unlike_one_that_is_refused(bool timesOut)
    {
        var time = new ScriptedTime();
        var loop = new RetryLoop<string>(new(), time, new UnshuffledRandom());
        var attempts = 0;
        var call = loop.RunAsync<int>(new("set", Repetition.InWindow), ["A"], (_, _, _) =>
        {
            if (++attempts > 1) return Task.FromResult<Attempt<int>>(new Attempt<int>.Answered(1, true));
            time.Advance(loop.Policy.RefusedPatience);
            var cause = timesOut ? FailureCause.ConnectTimeout : FailureCause.ConnectionRefused;
            return Task.FromResult<Attempt<int>>(new Attempt<int>.Refused("no connection") { Cause = cause });
        }, default);
        time.AdvanceToNextTimer();
        Assert.Equal(timesOut ? null : "unavailable", (await call.Soon()).Error);
    }

    [Theory, InlineData(0, 1), InlineData(2, 5)]
    public async Task A_read_at_an_address_that_drops_packets_is_reported_as_unreached(int patience, int expected)
    {
        var time = new FakeTimeProvider();
        var policy = new RetryPolicy { RefusedPatience = TimeSpan.FromSeconds(patience) };
        var (connectTimeout, attempts) = (TimeSpan.FromSeconds(2), 0);
        var call = new RetryLoop<string>(policy, time, new UnshuffledRandom()).RunAsync<int>(
            new("get", Repetition.Read), ["A"], (_, maxWait, _) =>
            {
                attempts++;
                time.Advance(maxWait < connectTimeout ? maxWait : connectTimeout);
                return Task.FromResult<Attempt<int>>(maxWait < connectTimeout
                    ? new Attempt<int>.Lost("no answer")
                    : new Attempt<int>.Refused("no connection") { Cause = FailureCause.ConnectTimeout });
            }, default);
        await Poll.UntilAsync("the call ends", () =>
        {
            time.Advance(TimeSpan.FromMilliseconds(50));
            return call.IsCompleted;
        });
        Assert.True(Assert.IsType<RetryResult<int>.Unavailable>(await call).Unreached);
        Assert.Equal(expected, attempts);
    }

    private Server NodeAt(string scheme) => Server.FromAddress($"{scheme}://{_node.LocalEndpoint}")!;
}
