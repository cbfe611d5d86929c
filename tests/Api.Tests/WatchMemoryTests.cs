using OrleansKv.Api.Tests.Support;
using OrleansKv.Api.Watching;

namespace OrleansKv.Api.Tests;

/// <summary>The memory for large values on their way to watchers.</summary>
public sealed class WatchMemoryTests
{
    private const int MiB = 1024 * 1024;

    private readonly SteppedTime _time = new();
    private readonly WatchMemory _memory;
    private int _cutOff;

    public WatchMemoryTests() =>
        _memory = new(new() { MaxWatchBytes = 6 * MiB }, _time); // two values

    [Fact]
    public async Task A_watcher_waits_until_another_has_sent_its_value()
    {
        using var first = await TakeAsync(Value());
        using var second = await TakeAsync(Value());
        var third = TakeAsync(Value());
        Assert.False(third.IsCompleted);
        first!.Dispose();
        (await third.Soon())!.Dispose();
        Assert.Equal(0, _cutOff);
    }

    [Fact]
    public async Task A_client_that_does_not_read_is_cut_off_when_others_wait()
    {
        using var first = await TakeAsync(Value());
        using var second = await TakeAsync(Value());
        _time.Pass(TimeSpan.FromSeconds(2));
        for (var i = 0; i < 2; i++) Assert.NotNull(await TakeAsync(Value()).Soon());
        Assert.Equal(2, _cutOff);
    }

    [Fact]
    public async Task Many_may_wait_with_the_same_value_but_not_with_many_values()
    {
        using var first = await TakeAsync(Value());
        using var second = await TakeAsync(Value());
        using var leaving = new CancellationTokenSource();
        var same = Value();
        var waiting = Enumerable.Range(0, 100).Select(_ => TakeAsync(same, leaving.Token))
            .Concat(Enumerable.Range(0, 5).Select(_ => TakeAsync(Value(), leaving.Token))).ToArray();
        Assert.All(waiting, taking => Assert.False(taking.IsCompleted));
        Assert.Null(await TakeAsync(Value()).Soon());

        await leaving.CancelAsync();
        foreach (var taking in waiting) await Assert.ThrowsAnyAsync<OperationCanceledException>(() => taking);
        var next = TakeAsync(Value());
        first!.Dispose();
        Assert.NotNull(await next.Soon());
    }

    private static Value Value()
    {
        var bytes = new byte[MiB];
        bytes.AsSpan().Fill((byte)'x');
        return new(bytes, OrleansKv.Value.Binary);
    }

    private Task<WatchMemory.Share?> TakeAsync(Value value, CancellationToken cancellation = default) =>
        _memory.TakeAsync(value, () => Interlocked.Increment(ref _cutOff), cancellation).AsTask();
}
