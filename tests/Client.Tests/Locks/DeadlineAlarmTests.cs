namespace OrleansKv.Client.Tests.Locks;

/// <summary>What ends a lease while the thread pool is starved. docs/locks.md, How to be safe.</summary>
public sealed class DeadlineAlarmTests
{
    [Fact]
    public async Task Alarms_ring_outside_the_pool_only_when_due_and_even_while_another_one_blocks()
    {
        var (isDue, wrong) = (false, 0);
        var blocks = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var rang = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        TimeSpan Left() => TimeSpan.FromHours(Volatile.Read(ref isDue) ? -1 : 1);
        new DeadlineAlarm(Left, () => wrong++).Dispose();
        using var distant = new DeadlineAlarm(() => TimeSpan.FromDays(1), () => wrong++);
        using var later = new DeadlineAlarm(Left, () => rang.SetResult(Thread.CurrentThread.IsThreadPoolThread));
        using var blocking = new DeadlineAlarm(() => TimeSpan.FromHours(-1), () =>
        {
            blocks.SetResult();
            rang.Task.Wait(Poll.Patience * 2);
        });
        await blocks.Task.WaitAsync(Poll.Patience);
        Assert.False(rang.Task.IsCompleted);
        Volatile.Write(ref isDue, true);
        Assert.False(await rang.Task.WaitAsync(Poll.Patience));
        Assert.Equal(0, wrong);
    }
}
