using Microsoft.Extensions.Time.Testing;
using OrleansKv.Grains;

namespace OrleansKv.Cluster.Tests.Services;

/// <remarks>docs/internals/orleans.md, Shared messages.</remarks>
public sealed class SharedRepliesTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly TaskCompletionSource<SharedResult> _slow = new();
    private readonly SharedReplies _replies;
    private TaskCompletionSource _linger = new();

    public SharedRepliesTests() => _replies = new(_time, () => (_linger = new()).Task);

    [Fact]
    public async Task Changes_that_end_within_the_linger_get_one_reply_as_soon_as_the_last_has_ended()
    {
        var replying = _replies.ReplyAsync([Ended(0), _slow.Task]);
        Assert.False(replying.IsCompleted);
        _slow.SetResult(new(1, new()));
        var reply = await replying.Soon();
        Assert.Equal([0, 1], IndexesOf(reply));
        Assert.Null(reply.Ticket);
    }

    [Fact]
    public async Task A_slow_change_delays_the_others_only_by_the_linger_and_its_ticket_works_once()
    {
        var first = await AfterLingerAsync(_replies.ReplyAsync([_slow.Task, Ended(1)]));
        Assert.Equal([1], IndexesOf(first));

        var collecting = _replies.CollectAsync(first.Ticket!.Value);
        _time.Advance(2 * SharedReplies.TicketLife);
        Assert.False(collecting.IsCompleted);
        _slow.SetResult(new(0, new()));
        var second = await collecting.Soon();
        Assert.Equal([0], IndexesOf(second));
        Assert.Null(second.Ticket);
        await Assert.ThrowsAsync<InvalidOperationException>(() => _replies.CollectAsync(first.Ticket.Value));
    }

    [Fact]
    public async Task A_slow_change_does_not_wait_for_a_slower_one()
    {
        var never = new TaskCompletionSource<SharedResult>();
        var first = await AfterLingerAsync(_replies.ReplyAsync([never.Task, _slow.Task, Ended(2)]));
        _slow.SetResult(new(1, new()));
        var second = await AfterLingerAsync(_replies.CollectAsync(first.Ticket!.Value));
        Assert.Equal([1], IndexesOf(second));
        Assert.NotNull(second.Ticket);
    }

    [Fact]
    public async Task An_unused_ticket_expires()
    {
        var reply = await AfterLingerAsync(_replies.ReplyAsync([_slow.Task, Ended(1)]));
        _time.Advance(SharedReplies.TicketLife);
        await Assert.ThrowsAsync<InvalidOperationException>(() => _replies.CollectAsync(reply.Ticket!.Value));
    }

    [Fact]
    public async Task Beyond_the_limit_of_tickets_a_reply_waits_for_all_its_results()
    {
        for (var i = 0; i < SharedReplies.MaxTickets; i++)
            Assert.NotNull((await AfterLingerAsync(_replies.ReplyAsync([_slow.Task, Ended(1)]))).Ticket);
        // On the thread pool, the end of the linger is handled inline, and so before the slow change ends.
        var reply = await Task.Run(() =>
        {
            var replying = AfterLingerAsync(_replies.ReplyAsync([_slow.Task, Ended(1)]));
            Assert.False(replying.IsCompleted);
            _slow.SetResult(new(0, new()));
            return replying;
        });
        Assert.Equal([0, 1], IndexesOf(reply));
        Assert.Null(reply.Ticket);
    }

    [Fact]
    public async Task The_real_delay_ends_for_every_caller()
    {
        var delay = new ShortDelay();
        await Parallel.ForAsync(0, 50, async (_, _) => await delay.WaitAsync().Soon());
    }

    private static Task<SharedResult> Ended(int index) => Task.FromResult(new SharedResult(index, new()));

    private static IEnumerable<int> IndexesOf(SharedReply reply) => reply.Results.Select(result => result.Index);

    private Task<SharedReply> AfterLingerAsync(Task<SharedReply> replying)
    {
        _linger.SetResult();
        return replying.Soon();
    }
}
