using OrleansKv.Client.Tests.Support;

namespace OrleansKv.Client.Tests;

/// <summary>What the client says, and does not do, when it repeats a change.</summary>
/// <remarks>docs/http.md, Retries.</remarks>
public sealed class RepeatTests
{
    private static readonly Value Text = new("1"u8.ToArray(), "text/plain");

    private readonly Scripted _net = new();

    [Fact]
    public async Task A_repeat_after_a_lost_answer_says_how_old_the_first_attempt_is()
    {
        _net.Then(Scripted.Refused()).ThenHang().Then(504).Then(200, "ETag", "\"7\"");
        using var client = _net.Client(policy => policy.AttemptTimeout = TimeSpan.FromSeconds(2));
        Assert.Equal(new WriteResult.Committed(7, false), await _net.RunAsync(client.TrySetAsync("k", Text)));
        var (first, second) = (_net.Sent[1].At, _net.Sent[2].At);
        Assert.Equal([null, null], _net.Ages.Take(2)); // the refused one was never sent
        Assert.Equal((second - first).TotalSeconds, Age(2), 3);
        Assert.Equal((_net.Sent[3].At - first).TotalSeconds, Age(3), 3);

        double Age(int sent) => double.Parse(_net.Ages[sent]!, System.Globalization.CultureInfo.InvariantCulture);
    }

    /// <summary>In a transaction of the Orleans and embedded clients, an age of zero means a first attempt.</summary>
    [Fact]
    public async Task A_retry_that_follows_immediately_has_an_age_above_zero()
    {
        _net.Then(new IOException("connection reset")).Then(200, "ETag", "\"7\"");
        using var client = _net.Client(nodes: 2);
        Assert.Equal(new WriteResult.Committed(7, false), await client.TrySetAsync("k", Text).Soon());
        Assert.Equal([null, "0.001"], _net.Ages);
    }

    /// <summary>While a machine sleeps, its monotonic clock stops, and only the time of day advances.</summary>
    [Theory]
    [InlineData(3600, "3600")]
    [InlineData(-3600, "0.001")] // a clock that is set back must not lower the age
    public async Task A_retry_ages_while_the_machine_sleeps(int seconds, string age)
    {
        _net.Then(new IOException("connection reset")).Then(200, "ETag", "\"7\"");
        var options = new OrleansKvHttpOptions { CreateHandler = () => _net, Nodes = { "a:1", "b:1" } };
        using var client = new HttpKeyValueClient(options, time: new SleepingClock(_net, seconds));
        Assert.Equal(new WriteResult.Committed(7, false), await client.TrySetAsync("k", Text).Soon());
        Assert.Equal([null, age], _net.Ages);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_repeat_says_when_the_first_attempt_was_received_and_never_when_a_later_one_was(bool isSaid)
    {
        if (isSaid) _net.Then(504, "Idempotency-Received", "1");
        else _net.Then(504);
        _net.Then(504, "Idempotency-Received", "2").Then(200, "ETag", "\"7\"");
        using var client = _net.Client();
        Assert.IsType<WriteResult.Committed>(await _net.RunAsync(client.TrySetAsync("k", Text)));
        var first = isSaid ? "1" : null;
        Assert.Equal([null, first, first], _net.Received);
    }

    [Fact]
    public async Task A_client_leaves_a_node_that_is_stopping_before_an_answer_is_lost()
    {
        _net.Then(204).ThenBody(200, """{"key":"k","revision":1}""", "Connection", "close").Then(204);
        using var client = _net.Client(nodes: 3);
        await _net.RunAsync(client.TryDeleteAsync("k"));
        await _net.RunAsync(client.TrySetAsync("k", Text));
        await _net.RunAsync(client.TryDeleteAsync("k"));
        Assert.Equal(_net.Sent[0].Host, _net.Sent[1].Host);
        Assert.NotEqual(_net.Sent[1].Host, _net.Sent[2].Host);
    }

    /// <summary>The store would take a repeat for a new change.</summary>
    [Fact]
    public async Task A_change_whose_id_is_forgotten_is_not_repeated()
    {
        _net.ThenBody(500, """{"type":"urn:orleanskv:outcome-forgotten","detail":"Read the key."}""");
        using var client = _net.Client(nodes: 3);
        var result = await _net.RunAsync(client.TrySetAsync("k", Text));
        Assert.Equal(new WriteResult.Unknown("Read the key.") { IsForgotten = true }, result);
        Assert.Single(_net.Sent);
    }

    /// <summary>A clock whose time of day jumps when the first request has been sent.</summary>
    private sealed class SleepingClock(Scripted net, int seconds) : TimeProvider
    {
        public override long GetTimestamp() => 0;

        public override DateTimeOffset GetUtcNow() => net.Time.Start.AddSeconds(net.Sent.Count > 0 ? seconds : 0);
    }
}
