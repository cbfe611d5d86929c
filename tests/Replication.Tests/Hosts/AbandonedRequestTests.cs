using System.Diagnostics.Metrics;
using OrleansKv.Engine;

namespace OrleansKv.Replication.Hosts;

/// <summary>A request whose client hangs up gives back every budget, slot, turn and snapshot.</summary>
public sealed class AbandonedRequestTests : IAsyncLifetime
{
    private static readonly Key Large = Key.From("large"), Other = Key.From("other");
    private static readonly Change Put = Change.Set(default, new(new byte[20_000], Value.Binary));

    private HostCluster _cluster = null!;
    private StoreEngine _engine = null!;

    public async Task InitializeAsync()
    {
        _cluster = await HostCluster.FormedAsync("A", "B", "C");
        var host = _cluster["A"];
        _engine = new(host.Store, host.Watches, host.Ids, new(), host.StoreTime);
        await RequestAsync(async caller => await _engine.ChangeAsync(caller, Large, Put, default));
    }

    public async Task DisposeAsync()
    {
        _engine.Dispose();
        await _cluster.DisposeAsync();
    }

    [Fact]
    public void A_reservation_that_has_ended_takes_nothing_and_returns_nothing_twice()
    {
        var reservation = _engine.Admission.TryEnter(Demand.Write(10))!;
        reservation.Take(7);
        Assert.Equal(3, Held().Count);
        reservation.Dispose();
        reservation.Take(1);
        Assert.False(reservation.TryTake(1) || reservation.Place!.TryStart(20));
        reservation.Dispose();
        Assert.Empty(Held());
    }

    [Fact]
    public async Task Transactions_that_are_abandoned_while_they_wait_reserve_nothing_for_their_answers()
    {
        var (locked, gate) = (new TaskCompletionSource(), new TaskCompletionSource<TransactionDecision>());
        var plan = new TransactionPlan([Other], new HashSet<int> { 0 }, (_, _) =>
        {
            locked.TrySetResult();
            return new(gate.Task);
        });
        var holder = RequestAsync(async caller => await _engine.TransactAsync(caller, plan, default));
        await locked.Task.Soon();
        for (var i = 0; i < 5; i++) await RequestAsync(caller => TransactAsync(caller, new(canceled: true)));
        gate.SetResult(TransactionDecision.None);
        await holder.Soon();
        await IdleAsync();
    }

    [Fact]
    public async Task A_snapshot_whose_cursor_never_reaches_its_client_is_released()
    {
        for (var isAbandoned = false; !isAbandoned;)
        {
            using var hangUp = new CancellationTokenSource();
            var before = _cluster["A"].Replica.Snapshots.Count;
            var reading = _cluster["A"].Store.ReadSnapshotAsync("", null, 1, hangUp.Token).AsTask();
            await hangUp.CancelAsync();
            await ((Task)reading).ConfigureAwait(
                ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            isAbandoned = reading.IsCanceled; // on a busy machine, the page may be there first

            // A release may touch the disk, so it runs on another thread. The wait is too short for an idle timeout.
            var expected = before + (isAbandoned ? 0 : 1);
            await Poll.UntilAsync(
                $"A keeps {expected} snapshots", () => _cluster["A"].Replica.Snapshots.Count == expected,
                TimeSpan.FromSeconds(Replicas.ReplicaSnapshots.MaxIdle / 2));
        }
    }

    /// <summary>Each call is canceled later and later, until it is the first to finish.</summary>
    [Fact]
    public async Task Every_kind_of_call_holds_nothing_after_it_is_canceled()
    {
        KeyOperation[] bulk = [.. Enumerable.Range(0, 70).Select(i => new KeyOperation(Key.From($"q/{i}"), Put))];
        Func<Caller, CancellationToken, Task>[] calls =
        [
            TransactAsync,
            (caller, stop) => _engine.ChangeAsync(caller, Other, Put, stop).AsTask(),
            (caller, stop) => new BatchRun(_engine, caller, BytesOf).RunAsync(bulk, stop),
            (caller, stop) => new BatchRun(_engine, caller, BytesOf).RunAsync([new(Large, null), bulk[0]], stop),
            (caller, stop) => _engine.ListValuesAsync(caller, new("", null, 9), BytesOf, stop).AsTask(),
            (caller, stop) => _engine
                .TakeAsync(caller, new("q/", null, 1), new($"{Guid.NewGuid()}"), BytesOf, stop).AsTask(),
            (caller, stop) => _engine.ReadSnapshotAsync(caller, "large", null, 9, false, stop).AsTask(),
            (caller, stop) => _engine.HighestRevisionAsync(caller, stop).AsTask(),
            (caller, stop) => _engine.RaiseFloorAsync(caller, 1, null, stop).AsTask(),
            async (caller, stop) => await Assert.IsType<WatchOpening.Opened>(
                    (await _engine.WatchAsync(caller, new("large", null, true), stop)).Value)
                .Events.AnyAsync(e => e.Kind == WatchKind.Synced, stop),
        ];
        foreach (var call in calls)
            for (var (yields, isDone) = (0, false); !isDone; yields = (3 * yields) + 1)
            {
                using var hangUp = new CancellationTokenSource();
                var request = RequestAsync(caller => call(caller, hangUp.Token));
                for (var i = 0; i < yields && !request.IsCompleted; i++) await Task.Yield();
                await hangUp.CancelAsync();
                isDone = await request.Soon();
            }
        await IdleAsync();
    }

    private static long BytesOf(Value value) => value.Bytes.Length;

    private async Task TransactAsync(Caller caller, CancellationToken stop) =>
        await _engine.TransactAsync(caller, new([], [new(Large, null), new(Other, Put)], []), BytesOf, stop);

    /// <returns>False if it was canceled.</returns>
    private async Task<bool> RequestAsync(Func<Caller, Task> call)
    {
        using var reservation = _engine.Admission.TryEnter(Demand.Write(0))!;
        try
        {
            await call(new(Grant.Everything("the test"), new() { WaitsForRoom = true }) { Reservation = reservation });
            return true;
        }
        catch (OperationCanceledException)
        {
            return false;
        }
    }

    private async Task IdleAsync()
    {
        await Poll.UntilAsync("the abandoned work has ended", () => _cluster.Hosts.Values.All(host => host is
        {
            Operations.Transactions: { Queued: 0, Slots.Users: 0 },
            Services.Waiting.Count: 0, Watches.Count: 0, Replica.Snapshots.Count: 0,
        }));
        Assert.Empty(Held());
    }

    private List<string> Held()
    {
        var held = new List<string>();
        using var meter = new Meter("test");
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Meter == meter) listener.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<long>((_, used, tags, _) =>
        {
            if (used != 0) held.Add($"{tags[0].Value}: {used}");
        });
        _engine.Admission.Measure(meter);
        listener.Start();
        listener.RecordObservableInstruments();
        return held;
    }
}
