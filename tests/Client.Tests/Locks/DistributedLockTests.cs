using Medallion.Threading;
using OrleansKv.Client.Tests.Support;
using OrleansKv.DistributedLock;

namespace OrleansKv.Client.Tests.Locks;

/// <summary>What the interfaces of the DistributedLock library promise.</summary>
public sealed class DistributedLockTests
{
    [Fact]
    public async Task The_synchronous_calls_exclude_time_out_and_release()
    {
        await using var cluster = await KvCluster.StartAsync();
        IDistributedLockProvider locks =
            new OrleansKvLockProvider(cluster.Client(), new() { TimeToLive = TimeSpan.FromMinutes(5) });
        var handle = locks.AcquireLock("job");
        Assert.Null(locks.TryAcquireLock("job"));
        Assert.Throws<TimeoutException>(() => locks.AcquireLock("job", TimeSpan.FromMilliseconds(50)));
        Assert.Throws<ArgumentOutOfRangeException>(() => locks.AcquireLock("job", TimeSpan.FromSeconds(-2)));
        Assert.Throws<ArgumentOutOfRangeException>(() => locks.TryAcquireLock("job", TimeSpan.MaxValue));
        Assert.ThrowsAny<OperationCanceledException>(() => locks.AcquireLock("free", null, new(canceled: true)));
        var lost = handle.HandleLostToken;
        handle.Dispose();
        handle.Dispose();
        Assert.False(lost.IsCancellationRequested);
        Assert.Throws<ObjectDisposedException>(() => handle.HandleLostToken);
        Assert.Null(await cluster.Client().GetLeaderAsync("job"));
    }

    [Fact]
    public async Task Every_text_names_a_lock_of_its_own()
    {
        await using var cluster = await KvCluster.StartAsync();
        var locks = new OrleansKvLockProvider(cluster.Client(), new() { TimeToLive = TimeSpan.FromMinutes(5) });
        string[] names =
            ["", "a", "A", "a/", "/", "..", "_/a", "a b?#%", "\0", "\ud800", "\ud801", new('x', 5000), new('x', 5001)];
        var handles = await Task.WhenAll(names.Select(name => locks.TryAcquireLockAsync(name).AsTask()));
        foreach (var name in names) Assert.Null(await locks.TryAcquireLockAsync(name));
        foreach (var handle in handles) await Assert.IsType<OrleansKvLockHandle>(handle).DisposeAsync();
    }

    [Fact]
    public Task A_waiter_follows_a_holder_that_is_told_of_its_loss() => LockWorld.RunAsync(async world =>
    {
        var (a, b) = (world.Join("a"), world.Join("b"));
        await using var first = await new OrleansKvLockProvider(a, a.Options).AcquireLockAsync("job");
        var lost = first.HandleLostToken;
        a.Network = _ => new(Trip.Never);
        await using var second = await new OrleansKvLockProvider(b, b.Options).AcquireLockAsync("job");
        Assert.True(lost.IsCancellationRequested);
        Assert.True(((OrleansKvLockHandle)second).FencingToken > ((OrleansKvLockHandle)first).FencingToken);
    });
}
