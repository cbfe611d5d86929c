using OrleansKv.Consensus;
using OrleansKv.Replication.Hosts;
using OrleansKv.Replication.Support;
using OrleansKv.Replication.Watching;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Transactions;

/// <summary>
/// Transactions on real streams: limits, full disks, versions and watches. The simulation has the rules.
/// </summary>
public sealed class TransactionTests
{
    private static readonly Key X = Key.From("x");
    private static readonly Key Y = Key.From("y");

    [Fact]
    public async Task Concurrent_transfers_through_all_nodes_keep_the_sum_in_every_read()
    {
        await using var cluster = await HostCluster.FormedAsync("A", "B", "C");
        var transfers = Task.WhenAll(Enumerable.Range(0, 12).Select(async client =>
        {
            for (var i = 0; i < 10; i++)
                Assert.Equal(TransactionRules.Done, await RunAsync(
                    cluster, $"{"ABC"[client % 3]}", keys =>
                        [Put(0, Number(keys[0]) + 1), Put(1, Number(keys[1]) - 1)]));
        }));
        for (var sum = 0L; !transfers.IsCompleted; Assert.Equal(0, sum))
            await RunAsync(cluster, "B", keys =>
                (sum = keys.Sum(Number)) == 0 ? [] : Array.Empty<KeyUpdate>(), mayWrite: 0);
        await transfers;
        Assert.Equal(("120", "-120"), (await cluster.GetAsync("C", "x"), await cluster.GetAsync("A", "y")));
    }

    [Fact]
    public async Task Reading_keys_at_one_instant_writes_nothing()
    {
        await using var cluster = await HostCluster.FormedAsync(HostCluster.Undisturbed, "A", "B", "C");
        await cluster.SetAsync("A", "x", "1");
        await Poll.UntilAsync("all hold it", () => cluster.Disks.Values.All(disk => disk.Read(X)?.Entry is not null));
        var before = cluster.Disks["A"].Read(X);
        Assert.Equal(TransactionRules.Done, await RunAsync(cluster, "B", _ => [], mayWrite: 0));
        Assert.Equal(before, cluster.Disks["A"].Read(X));
        Assert.Equal([X], cluster.Disks["B"].Scan("", null, 10));
    }

    [Fact]
    public async Task Past_a_limit_of_bytes_nothing_is_changed_and_no_lock_is_left()
    {
        await using var cluster = await HostCluster.FormedAsync("A", "B", "C");
        var largest = new Value(new byte[Limits.ValueBytes], Value.Binary);
        var places = Enumerable.Range(0, (Limits.TransactionBytes / Limits.ValueBytes) + 1).ToArray();
        Assert.IsType<Outcome.TooLong>(
            await RunAsync(cluster, "A", _ => [.. places.Select(i => new KeyUpdate(i, largest))], places.Length));
        await cluster.SetAsync("B", "x", "12345");
        Assert.IsType<Outcome.TooLong>(await RunAsync(cluster, "A", _ => [Put(1, 1)], maxRead: 4));
        Assert.IsType<Outcome.TooLong>(await RunAsync(cluster, "A", _ => [], mayWrite: 0, maxRead: 4));
        await Poll.UntilAsync("no lock is left", () => cluster.Disks["A"].Read(Y)?.Entry is { IsVacant: true });
    }

    [Fact]
    public async Task A_decision_that_throws_releases_its_keys()
    {
        await using var cluster = await HostCluster.FormedAsync("A", "B", "C");
        await Assert.ThrowsAsync<FormatException>(() => RunAsync(cluster, "A", _ => throw new FormatException()));
        Assert.Equal(TransactionRules.Done, await RunAsync(cluster, "A", _ => [Put(0, 1)]));
    }

    [Fact]
    public async Task A_watch_delivers_the_writes_and_no_deletion_for_the_locks_of_new_keys()
    {
        await using var cluster = await HostCluster.FormedAsync("A", "B", "C");
        await using var watch = await Follower.StartAsync(cluster["C"]);
        await RunAsync(cluster, "A", _ => []);
        await RunAsync(cluster, "A", _ => [Put(0, 1)]);
        await watch.SeesAsync("x=1");
        Assert.Equal(WatchKind.Put, Assert.Single(watch.All, seen => seen.Key is not null).Kind);
    }

    /// <remarks>Rule R111.</remarks>
    [Fact]
    public async Task If_the_reserve_is_used_up_after_a_commit_gets_show_it_and_the_status_names_its_lock()
    {
        var timing = HostCluster.Quick with { Operation = 1000, Round = 500, Suspicion = 1000 };
        await using var cluster = await HostCluster.FormedAsync(timing, "A", "B", "C");
        await Poll.UntilAsync("it commits", async () =>
        {
            SetRoom(DiskRoom.Ample);
            return await RunAsync(cluster, "A", _ => Full([Put(0, 1)])) == TransactionRules.Done;
        });
        await Poll.UntilAsync("a get shows it", async () =>
            await cluster["B"].Store.GetAsync(X, Consistency.Linearizable, default) is ReadResult.Found);
        await Poll.UntilAsync("a status names it", () => cluster.Hosts.Values.Any(host =>
            host.Status.StuckLock?.StartsWith("The key 'x' has been locked", StringComparison.Ordinal) is true));
        await Poll.UntilAsync("locks are refused", async () =>
            await RunAsync(cluster, "B", _ => []) is Outcome.InsufficientStorage);
        SetRoom(DiskRoom.Full);
        await Poll.UntilAsync("no status names it", () =>
            cluster.Hosts.Values.All(host => host.Status.StuckLock is null));

        KeyUpdate[] Full(KeyUpdate[] updates)
        {
            SetRoom(DiskRoom.Exhausted);
            return updates;
        }

        void SetRoom(DiskRoom room)
        {
            foreach (var disk in cluster.Disks.Values) disk.Room = room;
        }
    }

    /// <summary>A record holds values that may have been deleted since.</summary>
    [Fact]
    public async Task Any_node_can_empty_a_slot_and_its_node_goes_on_using_it()
    {
        await using var cluster = await HostCluster.FormedAsync("A", "B", "C");
        var slot = new SlotExecution(NodeId.Parse("A"), 0, 0);
        await RunAsync(cluster, "A", _ => [Put(0, 1), Put(1, 1)]);
        await cluster["B"].Operations.Transactions.Slots.EmptyAsync(slot);
        await Poll.UntilAsync("it is empty", () =>
            cluster.Disks["B"].Read(slot.SlotKey)?.Entry?.Value?.Bytes.Length == 0);
        Assert.Equal(TransactionRules.Done, await RunAsync(cluster, "A", keys => [Put(0, keys.Sum(Number))]));
        Assert.Equal("2", await cluster.GetAsync("C", "x"));
    }

    [Fact]
    public async Task An_exception_while_locking_fails_the_transaction_and_frees_its_keys()
    {
        await using var cluster = await HostCluster.FormedAsync("A");
        var grains = new FakeGrains("A") { Works = true, IsOutOfMemory = true };
        cluster["A"].Proposers.Attach(grains);
        await Assert.ThrowsAsync<InsufficientMemoryException>(() => RunAsync(cluster, "A", _ => [Put(0, 1)]));
        grains.IsOutOfMemory = false;
        Assert.Equal(TransactionRules.Done, await RunAsync(cluster, "A", _ => [Put(0, 2)]));
    }

    [Fact]
    public async Task An_exception_while_releasing_loses_neither_the_slot_nor_the_writes()
    {
        await using var cluster = await HostCluster.FormedAsync("A");
        var grains = new FakeGrains("A") { Works = true };
        cluster["A"].Proposers.Attach(grains);
        Assert.Equal(TransactionRules.Done, await RunAsync(cluster, "A", _ =>
        {
            grains.IsOutOfMemory = true;
            return [Put(0, 1)];
        }));
        await Poll.UntilAsync("the slot is free", () => cluster["A"].Operations.Transactions.Slots.Users == 0);
        cluster["A"].Proposers.Detach(grains);
        Assert.Equal("1", await cluster.GetAsync("A", "x"));
    }

    private static long Number(KeyState key) => key.Value is null ? 0 : long.Parse(key.Value.Bytes.Span);

    private static KeyUpdate Put(int index, long number) => new(index, Value.FromText($"{number}"));

    private static Task<Outcome> RunAsync(
        HostCluster cluster, string node, Func<IReadOnlyList<KeyState>, KeyUpdate[]> decide, int mayWrite = 2,
        long maxRead = long.MaxValue) => cluster[node].Store.TransactAsync(
            new([X, Y, .. Enumerable.Range(0, mayWrite).Skip(2).Select(i => Key.From($"z{i}"))],
                Enumerable.Range(0, mayWrite).ToHashSet(), (keys, _) => new(new TransactionDecision(decide(keys))))
            {
                Identity = new(cluster[node].Ids.Next(), null, default),
                MaxReadBytes = maxRead,
            },
            Arrival.Now(TimeProvider.System), default).AsTask().Soon();
}
