using Microsoft.Extensions.Time.Testing;
using OrleansKv.Client.Retrying;

namespace OrleansKv.Client.Tests.Overload;

public sealed class StartTurnsTests
{
    [Fact]
    public async Task A_crowd_whose_deadline_is_near_is_not_sent_all_at_once()
    {
        using var turns = new StartTurns(new FakeTimeProvider());
        var unanswered = new TaskCompletionSource<RetryResult<int>>();
        var sent = 0;
        var calls = Enumerable.Range(0, 200)
            .Select(_ => turns.RunAsync(SendAsync, TimeSpan.FromMilliseconds(50), default)).ToArray();

        await Poll.UntilAsync(
            "each call is sent or has failed",
            () => Volatile.Read(ref sent) + calls.Count(call => call.IsCompleted) == calls.Length);
        Assert.Equal(2 * StartTurns.Concurrent, sent);
        foreach (var ended in await Task.WhenAll(calls.Where(call => call.IsCompleted)))
            Assert.Contains("was not sent", Assert.IsType<WriteResult.NotApplied>(ended.Unanswered).Reason);

        Task<RetryResult<int>> SendAsync(TimeSpan left)
        {
            Interlocked.Increment(ref sent);
            return unanswered.Task;
        }
    }
}
