using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Time.Testing;
using OrleansKv.Client.Tests.Support;

namespace OrleansKv.Client.Tests;

/// <summary>docs/configuration.md, Names.</summary>
public sealed class NameTests
{
    /// <summary>A name that the nodes accept in requests. The tests decide what it resolves to.</summary>
    private const string Host = "localhost";

    private static readonly IPAddress[] First = [IPAddress.Loopback];
    private static readonly IPAddress[] Second = [IPAddress.Parse("127.0.0.2")];

    private readonly FakeTimeProvider _time = new();
    private readonly HostNames _names;
    private TaskCompletionSource<IPAddress[]> _answer = new();
    private int _lookups;

    public NameTests() => _names = new(LookUpAsync, _time);

    [Fact]
    public async Task A_retry_gets_the_answer_of_the_lookup_that_the_first_attempt_gave_up_on()
    {
        var first = ResolveAsync();
        _time.Advance(TimeSpan.FromSeconds(5));
        await Assert.ThrowsAsync<SlowDnsException>(() => first);
        var retry = ResolveAsync();
        _answer.SetResult(First);
        Assert.Equal(First, await retry);
        Assert.Equal(1, _lookups);

        _answer = new();
        Assert.Equal(First, await ResolveAsync());
    }

    [Fact]
    public async Task A_name_that_moves_is_followed_and_keeps_its_addresses_while_DNS_is_silent()
    {
        await AnsweredAsync(First);
        Assert.Equal(Second, await AnsweredAsync(Second));
        _answer = new();
        var resolving = ResolveAsync();
        _time.Advance(HostNames.SlowLookup);
        Assert.Equal(Second, await resolving);
    }

    [Fact]
    public async Task Addresses_outlive_a_failure_of_DNS_but_not_the_deletion_of_the_name()
    {
        await AnsweredAsync(First);
        Fail(SocketError.TryAgain);
        Assert.Equal(First, await ResolveAsync());
        await Assert.ThrowsAsync<DnsException>(() => _names.ResolveCurrentAsync(Host, default));
        Fail(SocketError.HostNotFound);
        var unknown = await Assert.ThrowsAsync<DnsException>(ResolveAsync);
        Assert.Equal($"unknown host: DNS has no address for '{Host}'", unknown.Message);
    }

    [Fact]
    public async Task A_change_whose_deadline_ends_during_the_lookup_is_not_applied_and_names_DNS()
    {
        await using var cluster = await KvCluster.StartAsync();
        using var client = ClientOf(cluster.A);
        var result = await client.TryIncrementAsync("k", 1, new() { Deadline = TimeSpan.FromSeconds(0.5) });
        Assert.Contains($"DNS has not answered for '{Host}'", Assert.IsType<WriteResult.NotApplied>(result).Reason);
        _answer.SetResult(First);
        Assert.Equal(1, await client.IncrementAsync("k"));
    }

    /// <summary>A lookup can take longer than the five seconds that a node allows for the network (rule R60).</summary>
    [Fact]
    public async Task A_retry_ages_during_the_lookup()
    {
        await using var cluster = await KvCluster.StartAsync();
        string? age = null;
        cluster.A.Fault = (context, next) =>
        {
            age = context.Request.Headers["Idempotency-Age"];
            return next();
        };
        using var attempts = new Attempts(_time, access: new() { Names = _names });
        var first = KeyRequests.Change(new BatchOperation.Increment("k").Prepare());
        var retry = first with { Age = TimeSpan.FromSeconds(1) };
        var server = Server.FromAddress(cluster.A.Address.Replace("127.0.0.1", Host))!;
        var sending = attempts.TryAsync(server, retry, TimeSpan.FromSeconds(30), default);
        _time.Advance(TimeSpan.FromSeconds(10));
        _answer.SetResult(First);
        Assert.Null((await sending.Soon()).Failure);
        Assert.Equal("11", age);
    }

    /// <summary>On Linux, a listener whose queue is full drops the packets of new connections.</summary>
    [LinuxFact]
    public async Task The_second_address_of_a_name_decides_if_the_first_drops_packets()
    {
        await using var cluster = await KvCluster.StartAsync();
        var port = IPEndPoint.Parse(cluster.A.Address).Port;
        using var dropping = new TcpListener(Second[0], port);
        dropping.Start(backlog: 0);
        using var queued = new TcpClient();
        await queued.ConnectAsync((IPEndPoint)dropping.LocalEndpoint);
        _answer.SetResult([.. Second, .. First]);
        using var client = ClientOf(cluster.A);
        Assert.Equal(1, await client.IncrementAsync("k"));

        await cluster.A.GoDownAsync();
        var patient = new Dialer(TimeSpan.FromHours(1)) { Names = _names };
        var down = await Assert.ThrowsAsync<SocketException>(() => patient.ConnectAsync(Host, port, default).Soon());
        Assert.Equal(SocketError.ConnectionRefused, down.SocketErrorCode);
    }

    private HttpKeyValueClient ClientOf(KvNode node)
    {
        var options = new OrleansKvHttpOptions
        {
            Nodes = { node.Address.Replace("127.0.0.1", Host) },
            Access = new() { Names = _names },
            LearnNodes = false,
        };
        options.Retry.WaitLong();
        options.Retry.RefusedPatience = Poll.Patience;
        return new(options);
    }

    private Task<IPAddress[]> ResolveAsync() => _names.ResolveAsync(Host, TimeSpan.FromSeconds(2), default).Soon();

    private Task<IPAddress[]> AnsweredAsync(IPAddress[] addresses)
    {
        _answer = new();
        var resolving = ResolveAsync();
        _answer.SetResult(addresses);
        return resolving;
    }

    private void Fail(SocketError error)
    {
        _answer = new();
        _answer.SetException(new SocketException((int)error));
    }

    private Task<IPAddress[]> LookUpAsync(string host)
    {
        _lookups++;
        return _answer.Task;
    }
}
