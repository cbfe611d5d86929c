using System.Net.Sockets;
using OrleansKv.Client.Tests.Support;

namespace OrleansKv.Client.Tests;

/// <summary>The rules of retrying, under fake time and a scripted network.</summary>
public sealed class RetryTests
{
    private static readonly Value Text = new("v"u8.ToArray(), "text/plain");

    private readonly Scripted _net = new();

    [Theory]
    [InlineData(503)]
    [InlineData(429)]
    public async Task A_change_that_was_definitely_not_applied_is_retried(int status)
    {
        using var client = _net.Then(status).Then(status).Then(201, "ETag", "\"1\"").Client();
        var result = await _net.RunAsync(client.TrySetAsync("k", Text));
        Assert.Equal(new WriteResult.Committed(1, true), result);
        Assert.Equal(3, _net.Sent.Count);
        Assert.Single(_net.Sent.Select(s => s.Id).Distinct());
    }

    /// <summary>Some proxies answer 503 when a node dies after it has applied the change.</summary>
    [Theory]
    [InlineData(502)]
    [InlineData(503)]
    [InlineData(504)]
    public async Task An_answer_of_a_proxy_says_nothing_about_the_change(int status)
    {
        for (var i = 0; i < 30; i++) _net.ThenBody(status, "upstream connect error");
        using var client = _net.Client();
        Assert.IsType<WriteResult.Unknown>(await _net.RunAsync(client.TrySetAsync("k", Text)));
        Assert.IsType<WriteResult.Unknown>(await _net.RunAsync(client.TryClearAsync()));
    }

    [Fact]
    public async Task Refused_connections_are_tried_again_until_the_deadline_and_end_as_not_applied()
    {
        using var client = _net.Client(p => p.Deadline = TimeSpan.FromSeconds(1));
        var result = await _net.RunAsync(client.TrySetAsync("k", Text));
        Assert.Contains("connection refused", Assert.IsType<WriteResult.NotApplied>(result).Reason);
        Assert.True(_net.Sent.Count > 4);
        Assert.True(_net.Sent[^1].At <= TimeSpan.FromSeconds(1));
    }

    [Fact]
    public async Task When_every_node_refuses_connections_the_operation_ends_after_two_seconds()
    {
        using var client = _net.Client(nodes: 3);
        Assert.IsType<WriteResult.NotApplied>(await _net.RunAsync(client.TrySetAsync("k", Text)));
        Assert.InRange(_net.Time.GetUtcNow() - _net.Time.Start, Ms(1000), Ms(3000));
        Assert.Equal(["a", "b", "c"], _net.Sent.Select(s => s.Host).Distinct());
    }

    [Fact]
    public async Task With_endless_patience_the_deadline_alone_ends_refused_connections()
    {
        using var client = _net.Client(p => p.RefusedPatience = TimeSpan.MaxValue);
        Assert.IsType<ReadResult.Unavailable>(await _net.RunAsync(client.TryGetAsync("k")));
        Assert.True(_net.Sent[^1].At > TimeSpan.FromSeconds(8));
    }

    [Fact]
    public async Task Pauses_double_up_to_the_longest()
    {
        using var client = _net.Client(p => (p.FirstPause, p.LongestPause) = (Ms(100), Ms(400)));
        await _net.RunAsync(client.TryGetAsync("k"));
        var pauses = _net.Sent.Zip(_net.Sent.Skip(1), (a, b) => (b.At - a.At).TotalMilliseconds).Take(5);
        // The shortest jitter: half of 100, 200, 400, 400, 400.
        Assert.Equal([50, 100, 200, 200, 200], pauses);
    }

    [Fact]
    public async Task Retry_After_applies_to_one_pause()
    {
        using var client = _net.Then(429, "Retry-After", "2").Then(503).Then(200, "ETag", "\"1\"").Client();
        await _net.RunAsync(client.TryGetAsync("k"));
        Assert.InRange(_net.Sent[2].At - _net.Sent[1].At, TimeSpan.Zero, TimeSpan.FromSeconds(1));
    }

    [Fact]
    public async Task Once_a_node_has_answered_refused_connections_are_tried_until_the_deadline()
    {
        using var client = _net.Then(503).Client();
        Assert.IsType<ReadResult.Unavailable>(await _net.RunAsync(client.TryGetAsync("k")));
        Assert.True(_net.Sent[^1].At > TimeSpan.FromSeconds(8));
    }

    [Fact]
    public async Task Nothing_is_sent_when_hardly_any_time_is_left()
    {
        using var client = _net.ThenHang().Client(
            p => (p.AttemptTimeout, p.Deadline) = (Ms(690), Ms(700)), nodes: 2);
        await _net.RunAsync(client.TryGetAsync("k"));
        Assert.Single(_net.Sent);
    }

    [Theory]
    [InlineData(80, 300), InlineData(80, 1000), InlineData(2500, 10_000)]
    public async Task A_change_that_was_not_applied_gets_no_attempt_that_its_deadline_would_cut_off(
        int refusal, int deadline)
    {
        for (var i = 0; i < 30; i++) _net.ThenRefuseAfter(Ms(refusal));
        using var client = _net.Client(p => p.Deadline = Ms(deadline), nodes: 2);
        Assert.IsType<WriteResult.NotApplied>(await _net.RunAsync(client.TrySetAsync("k", Text)));
        Assert.True(_net.Sent.Count > 1);
    }

    [Fact]
    public async Task A_change_whose_answer_was_lost_uses_the_rest_of_its_deadline()
    {
        using var client = _net.ThenHang().Then(201, "ETag", "\"1\"").Client(p => p.Deadline = Ms(6100), nodes: 2);
        Assert.IsType<WriteResult.Committed>(await _net.RunAsync(client.TrySetAsync("k", Text)));
    }

    [Fact]
    public async Task A_failed_operation_gives_the_reason_that_a_node_gave_rather_than_that_time_was_up()
    {
        using var client = _net.Then(503).ThenHang().Client(p => p.Deadline = Ms(700));
        var result = Assert.IsType<ReadResult.Unavailable>(await _net.RunAsync(client.TryGetAsync("k")));
        Assert.Equal("a:1: no", result.Reason);
    }

    [Fact]
    public async Task An_operation_that_cannot_succeed_in_time_ends_before_its_deadline()
    {
        for (var i = 0; i < 30; i++) _net.Then(503);
        using var client = _net.Client(p => p.Deadline = Ms(300));
        Assert.IsType<ReadResult.Unavailable>(await _net.RunAsync(client.TryGetAsync("k")));
        Assert.True(_net.Time.GetUtcNow() - _net.Time.Start < Ms(300));
    }

    /// <summary>A batch is repeated only as often as the one of its operations that allows the fewest.</summary>
    [Fact]
    public async Task A_batch_whose_answer_is_lost_is_repeated_as_its_operations_allow()
    {
        var (get, set) = (new BatchOperation.Get("k"), new BatchOperation.Set("k", Text));
        var atRevision = set with { Options = WriteOptions.IfRevision(7) };
        Assert.Equal(4, await AttemptsAsync(get, set, atRevision));
        Assert.True(await AttemptsAsync(get, atRevision) > 4);
        Assert.True(await AttemptsAsync(get) > 4);

        async Task<int> AttemptsAsync(params BatchOperation[] operations)
        {
            var net = new Scripted();
            for (var i = 0; i < 30; i++) net.Then(504);
            using var client = net.Client();
            await net.RunAsync(client.BatchAsync(operations));
            return net.Sent.Count;
        }
    }

    [Fact]
    public async Task An_error_inside_a_node_makes_a_read_unavailable()
    {
        using var client = _net.Then(500).Then(500).Client();
        Assert.IsType<ReadResult.Unavailable>(await _net.RunAsync(client.TryGetAsync("k")));
        await Assert.ThrowsAsync<StoreUnavailableException>(
            () => _net.RunAsync(client.ListAsync("k").CountAsync().AsTask()));
    }

    [Fact]
    public async Task Retry_After_is_a_minimum_pause()
    {
        using var client = _net.Then(429, "Retry-After", "2").Then(200, "ETag", "\"1\"").Client();
        Assert.IsType<ReadResult.Found>(await _net.RunAsync(client.TryGetAsync("k")));
        Assert.True(_net.Sent[1].At >= TimeSpan.FromSeconds(2));
    }

    [Theory]
    [InlineData(10, 3)]
    [InlineData(3, 2.5)]
    public void Clients_spread_out_after_a_Retry_After_as_far_as_their_deadline_allows(int left, double latest)
    {
        var random = new Random(1);
        var pauses = Enumerable.Range(0, 100)
            .Select(_ => RetryPolicy.WithJitter(TimeSpan.FromSeconds(2), TimeSpan.FromSeconds(left), random)).ToList();
        Assert.InRange(pauses.Min().TotalSeconds, 2, 2.1);
        Assert.InRange(pauses.Max().TotalSeconds, latest - 0.1, latest);
    }

    [Fact]
    public async Task A_refused_watch_keeps_trying_the_other_node_and_returns_only_after_the_Retry_After()
    {
        using var client = _net.Then(503, "Retry-After", "20").Then(503).Then(503, "Retry-After", "30").Then(403)
            .Client(nodes: 2);
        await Assert.ThrowsAsync<RequestRefusedException>(
            () => _net.RunAsync(client.WatchAsync().FirstAsync().AsTask()));
        Assert.Equal(["a", "b", "b", "a"], _net.Sent.Select(sent => sent.Host));
        Assert.Equal([false, false, false, true], _net.Sent.Select(sent => sent.At >= TimeSpan.FromSeconds(20)));
    }

    [Fact]
    public async Task A_Retry_After_may_be_a_date()
    {
        var date = (_net.Time.Start + TimeSpan.FromSeconds(3)).ToString("R");
        using var client = _net.Then(503, "Retry-After", date).Then(200, "ETag", "\"1\"").Client();
        await _net.RunAsync(client.TryGetAsync("k"));
        Assert.True(_net.Sent[1].At >= TimeSpan.FromSeconds(3));
    }

    [Fact]
    public async Task A_Retry_After_beyond_the_deadline_ends_the_operation_immediately()
    {
        using var client = _net.Then(503, "Retry-After", "60").Client();
        Assert.IsType<WriteResult.NotApplied>(await _net.RunAsync(client.TrySetAsync("k", Text)));
        Assert.Single(_net.Sent);
    }

    [Fact]
    public async Task A_change_whose_answer_is_lost_is_unknown_after_its_retries()
    {
        for (var i = 0; i < 9; i++) _net.Then(504);
        using var client = _net.Client();
        Assert.IsType<WriteResult.Unknown>(await _net.RunAsync(client.TrySetAsync("k", Text)));
        Assert.Equal(4, _net.Sent.Count);
        Assert.Single(_net.Sent.Select(s => s.Id).Distinct());
    }

    [Fact]
    public async Task A_change_at_a_revision_is_retried_until_the_deadline()
    {
        for (var i = 0; i < 9; i++) _net.Then(504);
        using var client = _net.Then(200, "ETag", "\"8\"").Client();
        var result = await _net.RunAsync(client.TrySetAsync("k", Text, WriteOptions.IfRevision(7)));
        Assert.Equal(new WriteResult.Committed(8, false), result);
    }

    [Theory]
    [InlineData(412)]
    [InlineData(503)]
    [InlineData(422)]
    [InlineData(400)]
    public async Task After_a_lost_answer_no_refusal_proves_anything(int status)
    {
        _net.Then(504);
        for (var i = 0; i < 30; i++) _net.Then(status);
        using var client = _net.Client();
        Assert.IsType<WriteResult.Unknown>(await _net.RunAsync(client.TrySetAsync("k", Text)));
    }

    /// <summary>The node may have forgotten the change, and would apply it again.</summary>
    [Fact]
    public async Task An_error_inside_a_node_leaves_a_change_unknown_and_it_is_not_repeated()
    {
        using var client = _net.Then(500).Client();
        Assert.IsType<WriteResult.Unknown>(await _net.RunAsync(client.TrySetAsync("k", Text)));
        Assert.Single(_net.Sent);
    }

    [Fact]
    public async Task A_clear_whose_answer_is_lost_is_retried_with_the_same_key()
    {
        using var client = _net.Then(504).Then(204).Client();
        Assert.IsType<WriteResult.Committed>(await _net.RunAsync(client.TryClearAsync()));
        Assert.Equal(2, _net.Sent.Count);
        Assert.NotEmpty(Assert.Single(_net.Sent.Select(s => s.Id).Distinct())!);
    }

    [Fact]
    public async Task A_clear_that_was_definitely_not_applied_is_retried()
    {
        using var client = _net.Then(503).Then(204).Client();
        Assert.IsType<WriteResult.Committed>(await _net.RunAsync(client.TryClearAsync()));
    }

    [Fact]
    public async Task After_the_attempt_timeout_a_silent_node_is_left_for_the_next_one()
    {
        using var client = _net.ThenHang().Then(200, "ETag", "\"1\"")
            .Client(p => p.AttemptTimeout = Ms(500), nodes: 2);
        Assert.IsType<ReadResult.Found>(await _net.RunAsync(client.TryGetAsync("k")));
        Assert.Equal(["a", "b"], _net.Sent.Select(s => s.Host));
    }

    [Fact]
    public async Task The_deadline_ends_an_attempt_that_hangs()
    {
        using var client = _net.ThenHang().Client(p => p.Deadline = Ms(700));
        Assert.IsType<WriteResult.Unknown>(await _net.RunAsync(client.TrySetAsync("k", Text)));
        Assert.InRange((_net.Time.GetUtcNow() - _net.Time.Start).TotalMilliseconds, 700, 5000);
    }

    [Fact]
    public async Task An_operation_has_a_deadline_of_its_own()
    {
        using var client = _net.Client();
        await _net.RunAsync(client.TryGetAsync("k", new() { Deadline = Ms(300) }));
        Assert.True(_net.Sent[^1].At < Ms(300));
    }

    [Fact]
    public async Task A_client_stays_with_the_node_that_answered()
    {
        using var client = _net.Then(Scripted.Refused())
            .Then(200, "ETag", "\"1\"").Then(200, "ETag", "\"1\"").Client(nodes: 3);
        await _net.RunAsync(client.TryGetAsync("k"));
        await _net.RunAsync(client.TryGetAsync("k"));
        Assert.Equal(["a", "b", "b"], _net.Sent.Select(s => s.Host));
    }

    /// <summary>HttpClient throws this exception without a wrapper.</summary>
    [Fact]
    public async Task A_connection_that_ends_while_it_is_established_is_a_failure_of_the_network()
    {
        using var client = _net.Then(new SocketException((int)SocketError.NotConnected))
            .Then(200, "ETag", "\"1\"").Client(nodes: 2);
        Assert.IsType<ReadResult.Found>(await _net.RunAsync(client.TryGetAsync("k")));
        Assert.Equal(["a", "b"], _net.Sent.Select(s => s.Host));
    }

    [Fact]
    public async Task A_canceled_operation_ends_immediately()
    {
        using var cancel = new CancellationTokenSource();
        using var client = _net.ThenHang().Client();
        var get = client.TryGetAsync("k", null, cancel.Token);
        await cancel.CancelAsync();
        var e = await Assert.ThrowsAnyAsync<OperationCanceledException>(() => get);
        Assert.Equal(cancel.Token, e.CancellationToken);
    }

    public static TheoryData<Exception> WaysToGiveUp =>
    [
        // As HttpClient does, after the request was sent.
        new TaskCanceledException("timeout", new TimeoutException()),
        new OperationCanceledException("timeout", new TimeoutException()),
        new OperationCanceledException(),
        new TimeoutException(),
        new InvalidOperationException("a timeout of a resilience library"),
    ];

    [Theory]
    [MemberData(nameof(WaysToGiveUp), DisableDiscoveryEnumeration = true)]
    public async Task When_the_handler_of_a_user_gives_up_the_request_may_have_been_sent(Exception e)
    {
        using var client = _net.Then(e).Client();
        Assert.IsType<WriteResult.Unknown>(await _net.RunAsync(client.TryClearAsync()));
        _net.Then(e).Then(412);
        Assert.IsType<WriteResult.Unknown>(await _net.RunAsync(client.TrySetAsync("k", Text)));
        _net.Then(e).Then(200, "ETag", "\"1\"");
        Assert.IsType<ReadResult.Found>(await _net.RunAsync(client.TryGetAsync("k")));
    }

    private static TimeSpan Ms(int milliseconds) => TimeSpan.FromMilliseconds(milliseconds);
}
