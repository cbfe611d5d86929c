using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Replication.Proposing;

/// <summary>
/// Delivers an operation to the key's proposer on this node, normally through the key's grain. The grain is skipped for
/// bulk work, during a burst of accesses to idle keys, and while the silo is down. If the grain does not start a call
/// in time, this node submits the call directly, so a failing silo causes no unknown outcomes.
/// </summary>
internal sealed class LocalProposers(OperationClock clock, ProposerCache cache) : IProposer
{
    /// <summary>
    /// The calls sent to grains that may not have started yet, oldest first. Also the lock for this queue and the
    /// timer.
    /// </summary>
    private readonly Queue<(ProposerCall Call, ActiveKey ActiveKey, Deadline Due)> _sent = new();

    private volatile IKeyGrains? _grains;
    private ITimer? _timer;

    /// <summary>The key grains of this node's silo; null while the silo is not active.</summary>
    public IKeyGrains? Grains => _grains;

    public ProposerCache Cache => cache;

    /// <summary>Limits the grains that the first get or change of an idle key activates.</summary>
    internal ActivationBudget Activations { get; } = new(clock);

    /// <summary>Limits concurrent writes of keys with large histories; null: no limit.</summary>
    internal HistoryBudget? Budget { get; init; }

    /// <summary>Fetches the row that a proposer reads first. Null: the proposer waits for the disk itself.</summary>
    internal RowFetcher? Rows { get; init; }

    public void Attach(IKeyGrains grains) => _grains = grains;

    /// <summary>Stops using the grains of a silo, unless those of a later silo were attached since.</summary>
    public void Detach(IKeyGrains grains)
    {
        if (Interlocked.CompareExchange(ref _grains, null, grains) == grains) cache.DetachAll();
    }

    public Task<Proposed> ProposeAsync(Key key, KeyCommand? command, Deadline deadline)
    {
        var call = new ProposerCall(command, deadline);
        return Rows is { } rows && rows.IsCold(key) ? FetchAndRunAsync(rows, key, call) : RunInBudgetAsync(key, call);
    }

    private async Task<Proposed> FetchAndRunAsync(RowFetcher rows, Key key, ProposerCall call)
    {
        // A refusal must reach the sender of a forwarded change in time, or its outcome would be unknown.
        var latest = new Deadline(Math.Min(call.Deadline, clock.Now + (clock.Timing.Operation / 2)));
        if (!await rows.FetchAsync(key, clock, latest).OffScheduler()) return new(RowFetching.TooSlow, null);
        return await RunInBudgetAsync(key, call).OffScheduler();
    }

    private Task<Proposed> RunInBudgetAsync(Key key, ProposerCall call) =>
        Budget?.Join(key, call) is { } turn ? SubmitInTurnAsync(turn, call) : SubmitAsync(key, call);

    private Task<Proposed> SubmitInTurnAsync(HistoryBudget.Turn turn, ProposerCall call) =>
        Budget!.RunAsync(turn, call, () => SubmitAsync(turn.Key, call));

    private async Task<Proposed> SubmitAsync(Key key, ProposerCall call)
    {
        // Cluster metadata keys use no grain: they include the membership table, on which the silo depends.
        var grains = key.IsClusterMetadata ? null : _grains;

        // A one-off operation does not mean that the key is in use, so it leaves nothing in the cache.
        var isOneOff = call.Change is { Options.IsBulk: true }
            || call.Command is ValueExpiry or HistoryTrim or LockStep.Release or LockStep.Purge;

        // Once the activation budget is used up, the first change of an idle key only caches its proposer. The next
        // change finds it there, and activates the grain. A lock request never activates a grain.
        var activates = grains is not null && !isOneOff && call.Command is not LockStep.Take
            && (cache.Contains(key) || (call.CountsAsChange && Activations.TryTake()));
        var isKeptByGrain = grains is not null && (activates || cache.FindActive(key) is not null);
        var activeKey = cache.Rent(key, keeps: !isOneOff && !isKeptByGrain);
        try
        {
            if (!isOneOff) activeKey.MarkUsed();
            if (grains is not null && (activates || activeKey.Grain is not null)) Send(grains, activeKey, call);
            else _ = activeKey.KeyProposer.Submit(call);
            return await call.Task.OffScheduler();
        }
        finally
        {
            cache.Return(activeKey);
        }
    }

    private void Send(IKeyGrains grains, ActiveKey activeKey, ProposerCall call)
    {
        lock (_sent)
        {
            while (_sent.TryPeek(out var oldest) && oldest.Call.IsBegun) _sent.Dequeue();
            Deadline due = new(Math.Min(clock.Now + (clock.Timing.Suspicion / 4), call.Deadline));
            _sent.Enqueue((call, activeKey, due));
            _timer ??= clock.At(due, TakeBackOverdue);
        }
        grains.Propose(activeKey, call);
    }

    private void TakeBackOverdue()
    {
        while (NextOverdue() is var (call, activeKey))
            if (call.TryBegin())
                activeKey.KeyProposer.Submit(call);
    }

    private (ProposerCall, ActiveKey)? NextOverdue()
    {
        lock (_sent)
        {
            if (_sent.TryPeek(out var oldest) && (oldest.Call.IsBegun || clock.IsPast(oldest.Due)))
                return (_sent.Dequeue().Call, oldest.ActiveKey);
            _timer?.Dispose();
            _timer = _sent.Count == 0 ? null : clock.At(oldest.Due, TakeBackOverdue);
            return null;
        }
    }
}
