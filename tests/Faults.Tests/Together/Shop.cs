using System.Collections.Concurrent;
using System.Text;
using OrleansKv.Client;
using OrleansKv.Grains;

namespace OrleansKv.Faults.Together;

/// <summary>A program with counters, transfers, a queue, a lease and a watch, and its own record of each.</summary>
/// <param name="bank">For the application that has the accounts.</param>
internal sealed class Shop(IKeyValueClient store, IKeyValueClient bank, RemoteOrleansClient orleans, Callers callers)
    : IAsyncDisposable
{
    public const string Bank = "bank", Jobs = "jobs/";

    public static readonly string[] Accounts = [.. Enumerable.Range(0, 4).Select(i => $"accounts/{i}")];

    private const string Watched = "counts/", Guarded = $"{Watched}guarded";

    private readonly Counter _busy = new($"{Watched}busy", callers), _quiet = new($"{Watched}quiet", callers);
    private readonly long[] _balances = new long[Accounts.Length];
    private readonly ConcurrentDictionary<string, string> _pushed = [], _taken = [];
    private readonly ConcurrentDictionary<string, long> _seen = [];
    private readonly CancellationTokenSource _end = new();
    private Task _watching = Task.CompletedTask;
    private long _guarded;

    // The changes whose outcome is unknown. Each may have been applied once, or not at all.
    private readonly ConcurrentBag<(int From, int To, int Amount)> _unknownTransfers = [];
    private readonly ConcurrentDictionary<string, bool> _unknownPushes = [];
    private int _unknownTakes;
    private int _unknownGuarded;

    public async Task StartAsync()
    {
        await bank.TransactAsync(new Transaction().Then(Accounts.Select(key => new BatchOperation.Increment(key, 0))));
        await store.SetAsync("large", new string('x', 20_000));
        await PushAsync();
        _watching = WatchAsync();
        callers.Start("increments", 6, every: 100, () => _busy.IncrementAsync(store));
        foreach (var way in new[] { nameof(IKeyGrain), nameof(IStoreGrain), nameof(IKeyValueClient) })
            callers.Start(way, 2, every: 200, () => _busy.IncrementAsync(key => orleans.IncrementAsync(way, key)));
        callers.Start("rare increments", 1, every: 700, () => _quiet.IncrementAsync(store));
        callers.Start("transfers", 3, every: 200, TransferAsync);
        callers.Start("audits", 1, every: 500, AuditAsync);
        callers.Start("pushes", 2, every: 300, PushAsync);
        callers.Start("takes", 2, every: 250, TakeAsync);
        callers.Start("leases", 2, every: 700, CountUnderLeaseAsync);
        callers.Start("hang-ups", 2, every: 700, HangUpAsync);
    }

    /// <summary>After the callers have stopped.</summary>
    public async Task VerifyAsync()
    {
        await _busy.VerifyAsync(store);
        await _quiet.VerifyAsync(store);
        foreach (var (i, account) in (await bank.GetManyAsync<long>(Accounts)).Index())
            callers.Check(
                PossibleBalances(i).Contains(account?.Value), $"an account has {account?.Value}, not {_balances[i]}");
        var guarded = await store.GetAsync<long>(Guarded);
        callers.Check(
            guarded >= _guarded && guarded <= _guarded + _unknownGuarded,
            $"{_guarded} holders of the lease have counted to {guarded}");
        for (var hasMore = true; hasMore;) hasMore = await TakeAsync();
        foreach (var key in _pushed.Keys.Union(_taken.Keys))
        {
            var (pushed, taken) = (_pushed.GetValueOrDefault(key), _taken.GetValueOrDefault(key));
            if (pushed is null && _unknownPushes.TryRemove(taken!, out _)) continue;
            if (taken is null && _unknownTakes-- > 0) continue;
            callers.Check(pushed == taken, $"{key} was pushed as '{pushed}' and taken as '{taken}'");
        }
        var last = await store.ListAsync(Watched).ToListAsync();
        await Poll.UntilAsync("the watch has the last revisions", () =>
            _watching.IsFaulted || last.All(entry => _seen.GetValueOrDefault(entry.Key) == entry.Revision));
        await _end.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => _watching);
    }

    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        _end.Dispose();
    }

    private HashSet<long?> PossibleBalances(int account)
    {
        HashSet<long?> possible = [_balances[account]];
        foreach (var (from, to, amount) in _unknownTransfers)
            if (account == from || account == to)
                possible.UnionWith([.. possible.Select(balance => balance + (account == to ? amount : -amount))]);
        return possible;
    }

    private async Task TransferAsync()
    {
        var (from, amount) = (Random.Shared.Next(Accounts.Length), Random.Shared.Next(1, 1000));
        var to = (from + Random.Shared.Next(1, Accounts.Length)) % Accounts.Length;
        var transfer = bank.TransactAsync(new Transaction().Then(
            new BatchOperation.Increment(Accounts[from], -amount), new BatchOperation.Increment(Accounts[to], amount)));
        await Callers.NotingDoubtAsync(transfer, () => _unknownTransfers.Add((from, to, amount)));
        Interlocked.Add(ref _balances[from], -amount);
        Interlocked.Add(ref _balances[to], amount);
    }

    private async Task AuditAsync()
    {
        var sum = (await bank.GetManyAsync<long>(Accounts)).Sum(account => account!.Value);
        callers.Check(sum == 0, $"the accounts add up to {sum}");
    }

    private async Task PushAsync()
    {
        var job = $"{Guid.NewGuid()}";
        var key = await Callers.NotingDoubtAsync(
            store.PushAsync(Jobs, Value.FromText(job)), () => _unknownPushes[job] = true);
        callers.Check(_pushed.TryAdd(key, job), $"two pushes got {key}");
    }

    private async Task<bool> TakeAsync()
    {
        var job = await Callers.NotingDoubtAsync(
            store.TakeAsync(new() { Prefix = Jobs }), () => Interlocked.Increment(ref _unknownTakes));
        if (job is null) return false;
        callers.Check(_taken.TryAdd(job.Key, Encoding.UTF8.GetString(job.Value!.Bytes.Span)), $"{job.Key} came twice");
        return true;
    }

    /// <summary>Only the lease keeps two callers from writing the same number.</summary>
    private async Task CountUnderLeaseAsync()
    {
        await using var lease = await store.AcquireLockAsync("guard");
        var next = await store.GetAsync<long>(Guarded) + 1;
        await Callers.NotingDoubtAsync(lease.SetAsync(Guarded, next), () => Interlocked.Increment(ref _unknownGuarded));
        Interlocked.Increment(ref _guarded);
    }

    private async Task HangUpAsync()
    {
        using var patience = new CancellationTokenSource(Random.Shared.Next(1, 20));
        var read = new Transaction().Then(new BatchOperation.Get("large"), new BatchOperation.Increment("abandoned"));
        try
        {
            await store.TransactAsync(read, patience.Token);
        }
        catch (OperationCanceledException)
        {
            // The nodes must give back what the request held.
        }
    }

    private async Task WatchAsync()
    {
        await foreach (var e in store.WatchAsync(Watched, new() { Snapshot = true }, _end.Token))
        {
            callers.Check(e is not (StoreEvent.Deleted or StoreEvent.Expired or StoreEvent.Cleared), $"watched {e}");
            if (e is not StoreEvent.Put put) continue;
            callers.Check(put.Revision >= _seen.GetValueOrDefault(put.Key), $"a watch of {put.Key} went backward");
            _seen[put.Key] = put.Revision;
        }
    }
}
