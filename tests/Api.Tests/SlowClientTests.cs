using System.Collections.Concurrent;
using Microsoft.Extensions.Time.Testing;
using OrleansKv.Api.Tests.Support;

namespace OrleansKv.Api.Tests;

/// <summary>Clients that take their time, beside others that do not.</summary>
public sealed class SlowClientTests : ApiTest
{
    /// <summary>The longest value. Eight of them do not fit into the buffers of a connection.</summary>
    private static readonly byte[] Longest = [.. Enumerable.Repeat((byte)0xff, Limits.ValueBytes)];

    private static readonly TimeSpan Soon = TimeSpan.FromSeconds(EngineLimits.ScarceSeconds);

    [Fact]
    public async Task A_client_that_does_not_read_the_answer_to_a_batch_does_not_hold_up_changes()
    {
        const int Values = 8;
        for (var i = 0; i < Values; i++) (await PutAsync($"/k{i}", Bytes(Longest))).Is(201);
        var gets = Enumerable.Range(0, Values).Select(i => $$"""{"op":"get","key":"k{{i}}"}""");
        // The node admits a second change beside one with this length only after the first has ended.
        var body = $$"""{"operations":[{{string.Join(',', gets)}}]}""".PadRight(new LimitOptions().MaxBatchBytes);
        using var slow = await SlowClient.ReadAsync(
            Node, "POST /_/batch HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"
            + $"Content-Length: {body.Length}\r\n\r\n{body}");
        (await PutAsync("/other", "1")).Is(201);
    }

    /// <summary>
    /// Without this limit, a few clients that read a little every 19 seconds could keep all others out.
    /// </summary>
    /// <remarks>docs/http.md, Limits.</remarks>
    [Theory, Tier(2)]
    [InlineData(40, 1)] // a second answer takes more than half of the memory
    [InlineData(1024, 8)] // a ninth one takes more than half of the places for listings
    public async Task A_client_that_holds_what_others_need_is_cut_off_sooner(int mebibytes, int others)
    {
        var time = new RecordedTime();
        await using var node = await ApiNode.StartAsync(
            new MemoryStore(time), View, time, limits => limits.MaxRequestBytes = mebibytes * 1024L * 1024);
        // A page holds four of them. With their escapes it is far longer than the buffers of a connection.
        var escaped = new string('\0', Limits.ValueBytes / 3).PadRight(Limits.ValueBytes, 'x');
        for (var i = 0; i < 4; i++)
        {
            (await node.SendAsync("PUT", $"/k{i}", Text(escaped))).Is(201);
            await node.Ended.WaitAsync(Poll.Patience);
        }
        var slow = new List<SlowClient>();
        for (var i = 0; i < others; i++) slow.Add(await ListAsync());
        Assert.DoesNotContain(Soon, time.Waits);
        slow.Add(await ListAsync());
        await IsCutOffSoonAsync(node, time);
        foreach (var client in slow) client.Dispose();

        Task<SlowClient> ListAsync() =>
            SlowClient.ReadAsync(node, "GET /_/keys?values=true HTTP/1.1\r\nHost: localhost\r\n\r\n");
    }

    [Fact]
    public async Task A_client_that_stops_within_a_large_body_is_refused_sooner_too()
    {
        const int MiB = 1024 * 1024;
        var time = new RecordedTime();
        await using var node = await ApiNode.StartAsync(
            new MemoryStore(time), View, time, limits => limits.MaxRequestBytes = 30 * MiB);
        var request = "POST /_/batch HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"
            + $"Content-Length: {(5 * MiB) + 1}\r\n\r\n{new string(' ', 5 * MiB)}";
        using var first = await SlowClient.SendAsync(node, request);
        using var second = await SlowClient.SendAsync(node, request);
        await IsCutOffSoonAsync(node, time);
        // An answer, because the change was certainly not applied. The node may have read either body last.
        var answer = await Task.WhenAny(first.BeginningOfAnswerAsync(), second.BeginningOfAnswerAsync());
        Assert.Equal("HTTP/1.1 503 Se", await answer);
    }

    /// <summary>Between two checks, the client reads far too little for the node's flush to complete.</summary>
    [LinuxFact]
    public async Task A_client_that_reads_slowly_gets_a_long_answer()
    {
        var time = new RecordedTime();
        await using var node = await ApiNode.StartAsync(new MemoryStore(time), View, time);
        for (var i = 0; i < 4; i++) (await node.SendAsync("PUT", $"/k{i}", Bytes(Longest))).Is(201);
        using var slow = await SlowClient.ReadAsync(
            node, "GET /_/keys?values=true HTTP/1.1\r\nHost: localhost\r\n\r\n");
        await Poll.UntilAsync("the node waits for the client", () => !time.Waits.IsEmpty);
        for (var seconds = 0; seconds < 3 * EngineLimits.MaxSendSeconds; seconds += 5)
        {
            await slow.SkipAsync(50_000);
            time.Advance(TimeSpan.FromSeconds(5));
        }
        await slow.SkipAsync(4 * Limits.ValueBytes);
    }

    private static async Task IsCutOffSoonAsync(ApiNode node, RecordedTime time)
    {
        await Poll.UntilAsync("the node does not wait long", () => time.Waits.Contains(Soon));
        await Poll.UntilAsync("the client is cut off", () =>
        {
            time.Advance(Soon);
            return node.Ended.CurrentCount > 0;
        });
    }

    private sealed class RecordedTime : FakeTimeProvider
    {
        public ConcurrentQueue<TimeSpan> Waits { get; } = [];

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            var timer = base.CreateTimer(callback, state, dueTime, period);
            Waits.Enqueue(dueTime);
            return timer;
        }
    }
}
