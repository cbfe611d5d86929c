using System.Collections.Concurrent;
using System.Text;
using OrleansKv.Client;
using OrleansKv.Faults.Together;
using OrleansKv.TestKit.Histories;

namespace OrleansKv.Faults.Coordination;

/// <summary>The ways to take a turn with one lock, and the history of those turns.</summary>
/// <param name="stop">Ends the waits, so that the callers can stop.</param>
internal sealed class LockLoad(string name, CancellationToken stop)
{
    private static readonly LockOptions Options = new() { TimeToLive = TimeSpan.FromSeconds(3) };

    private readonly HistoryClock _clock = new();
    private readonly ConcurrentQueue<Turn> _turns = [];
    private readonly ConcurrentQueue<LockHistory.Write> _writes = [];
    private volatile Turn? _lastWriter;
    private int _fenced;

    /// <summary>The client of the newest lease that has written; null before the first write.</summary>
    public IKeyValueClient? LastWriter => _lastWriter?.Client;

    public int Committed => _writes.Count(write => write.Outcome == CallOutcome.Committed);

    /// <summary>How many writes were sent under a lease that its holder still trusted, but had lost.</summary>
    public int Fenced => Volatile.Read(ref _fenced);

    private string Journal => $"journals/{name}";

    /// <summary>Writes once, and releases the lock.</summary>
    public Task WriteOnceAsync(IKeyValueClient client) => TakeTurnAsync(client, Options, async turn =>
    {
        await WriteAsync(turn);
        IsTrusted(turn);
    });

    /// <summary>Keeps the lock and writes, until the lease reports its loss.</summary>
    public Task LeadAsync(IKeyValueClient client) => TakeTurnAsync(client, Options, async turn =>
    {
        // The writes do not hold up the checks: a holder whose write hangs must still learn of its loss in time.
        var writing = Task.CompletedTask;
        while (IsTrusted(turn) && !stop.IsCancellationRequested)
        {
            if (writing.IsCompletedSuccessfully) writing = WriteAsync(turn);
            await Callers.HoldAsync(0.05);
        }
        await writing;
    });

    /// <summary>Writes, deletes the lock's key as an operator would, and writes again.</summary>
    public Task BreakAsync(IKeyValueClient client) => TakeTurnAsync(client, Options, async turn =>
    {
        await WriteAsync(turn);
        var key = $"locks/{name}/holder";
        if (await client.TryGetAsync(key) is not ReadResult.Found holder || !IsTrusted(turn)) return;
        if (await client.TryDeleteAsync(key, WriteOptions.IfRevision(holder.Revision)) is not WriteResult.Committed)
            return;
        turn.Seen = turn.Seen with { Broken = _clock.Stamp() };
        await WriteAfterLossAsync(turn);
    });

    /// <summary>Writes, is suspended until the lock has expired and has a new holder, and writes again.</summary>
    public Task OversleepAsync(IKeyValueClient client)
    {
        var clock = new SuspendableClock();
        return TakeTurnAsync(client, Options with { TimeProvider = clock }, async turn =>
        {
            await WriteAsync(turn);
            await clock.SuspendDuringAsync(async () =>
            {
                await Poll.UntilAsync(
                    $"{name} has a new holder",
                    () => stop.IsCancellationRequested || _turns.Any(other => other.Lease.Token > turn.Lease.Token));
                if (!stop.IsCancellationRequested) await WriteAfterLossAsync(turn);
            });
        });
    }

    /// <summary>Tries to acquire the lock again while holding it, which must fail.</summary>
    public Task AcquireTwiceAsync(IKeyValueClient client)
    {
        // The suspension keeps the holder from noticing a second one. Its lock must not expire meanwhile.
        var clock = new SuspendableClock();
        var options = new LockOptions { TimeToLive = TimeSpan.FromHours(1), TimeProvider = clock };
        return TakeTurnAsync(client, options, turn => clock.SuspendDuringAsync(async () =>
        {
            var requested = _clock.Stamp();
            await using var second = await client.TryAcquireLockAsync(name);
            if (second is not null) Begin(client, second, requested);
            IsTrusted(turn);
        }));
    }

    /// <summary>Reads the journal, after all turns have ended.</summary>
    public async Task<LockHistory> ReadHistoryAsync(IKeyValueClient client)
    {
        var journal = Assert.IsType<ReadResult.Found>(await client.TryGetAsync(Journal));
        var ids = Encoding.UTF8.GetString(journal.Value.Bytes.Span).Split(' ', StringSplitOptions.RemoveEmptyEntries);
        return new([.. _turns.Select(turn => turn.Seen)], [.. _writes], [.. ids.Select(long.Parse)]);
    }

    public override string ToString() => $"{name}: {_turns.Count} leases, {Fenced} writes after a loss; writes: "
        + string.Join(", ", _writes.CountBy(write => write.Outcome).Select(count => $"{count.Value} {count.Key}"));

    private async Task TakeTurnAsync(IKeyValueClient client, LockOptions options, Func<Turn, Task> work)
    {
        try
        {
            var requested = _clock.Stamp();
            await using var lease = await client.AcquireLockAsync(name, options, stop);
            await work(Begin(client, lease, requested));
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // The load ended while this caller waited for the lock.
        }
    }

    private Turn Begin(IKeyValueClient client, LockLease lease, long requested)
    {
        var turn = new Turn(client, lease) { Seen = new(lease.Token, requested, _clock.Stamp(), null) };
        IsTrusted(turn);
        _turns.Enqueue(turn);
        return turn;
    }

    /// <summary>Checks that the lease has not reported its loss, and records the time if so.</summary>
    private bool IsTrusted(Turn turn)
    {
        var now = _clock.Stamp();
        if (turn.Lease.Lost.IsCancellationRequested) return false;
        turn.Seen = turn.Seen with { TrustedUntil = now };
        return true;
    }

    private async Task WriteAfterLossAsync(Turn turn)
    {
        var reachesStore = !turn.Lease.Lost.IsCancellationRequested;
        await WriteAsync(turn);
        if (reachesStore) Interlocked.Increment(ref _fenced);
    }

    private async Task WriteAsync(Turn turn)
    {
        var sent = _clock.Stamp();
        var outcome = CallOutcome.Committed;
        try
        {
            var append = new BatchOperation.Append(Journal, Value.FromText($"{sent} "));
            Assert.True((await turn.Lease.TransactAsync(new Transaction().Then(append))).Succeeded);
            if (!(turn.Lease.Token < _lastWriter?.Lease.Token)) _lastWriter = turn;
        }
        catch (Exception e) when (e is LockLostException or ChangeNotAppliedException or StoreUnavailableException)
        {
            outcome = CallOutcome.NotApplied;
        }
        catch (OutcomeUnknownException)
        {
            outcome = CallOutcome.Unknown;
        }
        _writes.Enqueue(new(Id: sent, turn.Lease.Token, sent, outcome));
    }

    private sealed record Turn(IKeyValueClient Client, LockLease Lease)
    {
        /// <summary>What the holder has seen so far. Only the holder changes it.</summary>
        public required LockHistory.Lease Seen { get; set; }
    }
}
