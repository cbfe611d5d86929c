using System.Diagnostics;
using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Replication.Operations;

/// <summary>
/// The shell around one key's proposer: sends its requests to the replicas and passes their answers back.
/// </summary>
public sealed class KeyProposer : IProposer, IDisposable
{
    internal static readonly WriteResult.NotApplied NoLegacyKeys = new(
        "Keys that begin with '_/' need feature level 2, which begins once all nodes are up and run a program that "
        + "knows it.");

    private readonly Key _key;
    private readonly ClusterContext _cluster;
    private readonly InitialTerm? _initialTerm;
    private readonly Proposer _proposer;
    private readonly Lock _gate = new();
    private readonly ITimer _timer;
    private long _timerAt = long.MaxValue;
    private bool _isExecuting;

    /// <summary>The attempt whose slot is being read, and whether to abort it; null: none. Under the lock.</summary>
    private Effect.Inquire? _inquiry;

    /// <summary>The operation whose trace the rounds belong to; null without a sampled one.</summary>
    private volatile Operation? _traced;
    private bool _disposed;

    /// <param name="own">
    /// This node's replica: a term that was parked for the key is resumed, and parked again at the end, and a key that
    /// the replica lacks begins under the share term. Null: the first round is a prepare.
    /// </param>
    public KeyProposer(Key key, ClusterContext cluster, Replica? own = null)
    {
        (_cluster, _key) = (cluster, key);
        if (own is not null) _initialTerm = new(key, cluster, own);
        var timing = ProposerTiming.Default with
        {
            RoundTimeout = cluster.Timing.Round,
            LockPatience = cluster.Timing.Suspicion,
        };
        _proposer = new Proposer(key, cluster.Terms, new Random(cluster.Seed()), timing)
        {
            DroppedIds = own?.DroppedIds,
        };
        _timer = cluster.Time.CreateTimer(OnTimer, null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <summary>Applies a change, or with null reads with proof.</summary>
    public Task<Proposed> ProposeAsync(Change? change, Deadline deadline) => ProposeAsync(change, null, deadline);

    /// <summary>The same, or a step of a transaction.</summary>
    internal Task<Proposed> ProposeAsync(Change? change, LockStep? step, Deadline deadline)
    {
        if (_cluster.NoVote is { } noVote) return Task.FromResult(new Proposed(noVote, null));
        if (FeatureLevel.Hides(_cluster.Level(), _key))
            return Task.FromResult(new Proposed(NoLegacyKeys, null));
        if ((change is { IsDelete: false } || step is LockStep.Take) && !_key.IsVital && _cluster.NoRoom is { } full)
            return Task.FromResult(new Proposed(full, null));
        return _cluster.ReachesMajority
            ? SubmitAsync(change, step, deadline)
            : SubmitOnceReachedAsync(change, step, deadline);
    }

    Task<Proposed> IProposer.ProposeAsync(Key key, Change? change, Deadline deadline) =>
        Of(key).ProposeAsync(change, deadline);

    Task<Proposed> IProposer.StepAsync(Key key, LockStep lockStep, Deadline deadline) =>
        Of(key).ProposeAsync(null, lockStep, deadline);

    private KeyProposer Of(Key key) =>
        key == _key ? this : throw new ArgumentException($"This is the proposer of '{_key}'.", nameof(key));

    /// <summary>Bytes of the entry it holds, for bounding many proposers.</summary>
    public int HeldBytes
    {
        get
        {
            lock (_gate) return _proposer.HeldBytes;
        }
    }

    /// <summary>Waiting operations end by themselves, at their deadlines at the latest.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            if (_disposed) return;
            _disposed = true;
            if (_proposer.Pending == 0) _timer.Dispose();
            if (_initialTerm is not null) _cluster.Parked.Add(_proposer.Park());
        }
    }

    private Task<Proposed> SubmitAsync(Change? change, LockStep? step, Deadline deadline)
    {
        if (!_cluster.Waiting.TryEnter(Operation.BytesOf(change, step)))
        {
            var refused = new WriteResult.NotApplied("Too many operations are waiting at this node.");
            return Task.FromResult(new Proposed(refused, null));
        }
        var operation = new Operation(change, deadline, _cluster.Waiting, NodeTraces.Current) { Step = step };
        if (operation.Trace is not null) _traced = operation;
        var found = _initialTerm?.Find() ?? default;
        lock (_gate)
        {
            Submit(operation, found, _cluster.Now);
            if (!QueueEffects()) return operation.Task;
        }
        ExecuteEffects();
        return operation.Task;
    }

    /// <summary>Nothing has been sent yet.</summary>
    private async Task<Proposed> SubmitOnceReachedAsync(Change? change, LockStep? step, Deadline deadline) =>
        await _cluster.AwaitMajorityAsync(deadline)
            ? await SubmitAsync(change, step, deadline)
            : new(_cluster.NoMajority, null);

    /// <summary>
    /// Once disposed, it has no timer left to end an operation by its deadline, unless others still wait: perhaps for
    /// this release.
    /// </summary>
    private void Submit(Operation operation, (Register? Row, ShareClaim? Claim) found, long now)
    {
        if (_disposed && !(operation.Step is LockStep.Release && _proposer.Pending > 0))
        {
            found.Claim?.Release();
            operation.Complete(new(new WriteResult.NotApplied("The key's proposer has ended."), null));
            return;
        }
        _initialTerm?.ApplyTo(found, _proposer);
        _proposer.Submit(operation, now);
    }

    private void Receive(NodeId from, long round, Reply reply)
    {
        lock (_gate)
        {
            if (from == _cluster.Self && reply is Reply.Acceptance) _initialTerm?.EndClaim();
            _proposer.Receive(from, round, reply, _cluster.Now);
            if (!QueueEffects()) return;
        }
        ExecuteEffects();
    }

    /// <summary>
    /// Called under the lock after each input of the proposer. Its effects are executed outside the lock and in order:
    /// those of an answer that arrives meanwhile, even on the same thread, are only queued.
    /// </summary>
    /// <returns>Whether the caller must execute them.</returns>
    private bool QueueEffects()
    {
        ArmTimer();
        if (_isExecuting || !_proposer.HasEffects) return false;
        return _isExecuting = true;
    }

    private void ExecuteEffects()
    {
        while (TryNextEffect() is { } next) Execute(next);
    }

    private Effect? TryNextEffect()
    {
        lock (_gate)
        {
            if (_proposer.TakeEffect() is { } effect) return effect;
            _isExecuting = false;
            return null;
        }
    }

    private void Execute(Effect effect)
    {
        switch (effect)
        {
            case Effect.Complete done:
                if (_traced == done.Proposal) _traced = null;
                if (done.Proposal.WaitsFor is not null) _cluster.Transactions.CountWait();
                ((Operation)done.Proposal).Complete(new(done.Result, done.Entry));
                break;
            case Effect.Broadcast send:
                _cluster.Rounds.Count(send.Request);
                Send(send, BeginSpan(send));
                break;
            case Effect.Wound wound:
                ForeignAttempts.Wound(_cluster, wound.Attempt);
                break;
            case Effect.Inquire inquiry:
                _ = InquireAsync(inquiry);
                break;
        }
    }

    /// <summary>An inquiry is repeated only once the last one has ended.</summary>
    private async Task InquireAsync(Effect.Inquire inquiry)
    {
        lock (_gate)
        {
            if (_inquiry == inquiry) return;
            _inquiry = inquiry;
        }
        try
        {
            await ForeignAttempts.EndLockAsync(_cluster, this, _key, inquiry.Attempt, inquiry.MustEnd).OffScheduler();
        }
        finally
        {
            lock (_gate)
                if (_inquiry == inquiry)
                    _inquiry = null;
        }
    }

    private void Send(Effect.Broadcast send, OpenSpan? span)
    {
        var request = new PeerRequest.Protocol(send.Request)
        {
            ConfigurationEpoch = send.Quorum.ConfigurationEpoch,
            Trace = span?.Context,
        };
        var round = new Round(this, send, _initialTerm?.Claim, span);
        foreach (var link in _cluster.LinksOf(send.Quorum)) link.Send(request, round);
    }

    private OpenSpan? BeginSpan(Effect.Broadcast send) => _traced is { } operation
        ? NodeTraces.Begin(
            NodeTraces.NameOf(send.Request), ActivityKind.Client, operation.Trace, _cluster.Self, send.Quorum.Fewest)
        : null;

    /// <summary>
    /// The timer is set later only when it fires, so a round rarely changes it. It may fire early, so that the timers
    /// of many keys wake one thread together; then it is set for the rest of the time.
    /// </summary>
    private void ArmTimer()
    {
        if (_disposed && _proposer.Pending == 0) _timer.Dispose();
        var due = _proposer.WakeAt;
        if (due >= _timerAt) return;
        _timerAt = due;
        var pause = (int)Math.Clamp(due - _cluster.Now, 1, int.MaxValue);
        _timer.Change(SharedTick.Align(pause, _cluster.Time), Timeout.InfiniteTimeSpan);
    }

    private void OnTimer(object? state)
    {
        lock (_gate)
        {
            _timerAt = long.MaxValue;
            if (_cluster.IsOutside()) _proposer.Abandon(); // its clients are to use another node without delay
            _proposer.Tick(_cluster.Now);
            if (!QueueEffects()) return;
        }
        ExecuteEffects();
    }

    /// <param name="claim">As it was at the start: this node may store the key before a peer refuses it.</param>
    private sealed class Round(KeyProposer proposer, Effect.Broadcast sent, ShareClaim? claim, OpenSpan? span)
        : IReplyReceiver
    {
        public void Receive(NodeId from, Reply reply)
        {
            span?.Answered();
            // A later request of the same term may have overtaken this one.
            if (reply is Reply.Rejected { Promised: var promised }
                && promised.Term != (sent.Request as Request.Accept)?.Ballot.Term)
                claim?.InvalidateShare();
            proposer.Receive(from, sent.Round, reply);
        }
    }

    private sealed class Operation(Change? change, Deadline deadline, WaitingOperations waiting, TraceParent? trace)
        : Proposal(change, deadline.Milliseconds)
    {
        private readonly TaskCompletionSource<Proposed> _done =
            new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task<Proposed> Task => _done.Task;

        public TraceParent? Trace => trace;

        public static int BytesOf(Change? change, LockStep? step) =>
            (change?.Value ?? (step as LockStep.Release)?.Write?.Value)?.Bytes.Length ?? 0;

        public void Complete(Proposed result)
        {
            waiting.Leave(BytesOf(Change, Step));
            _done.SetResult(result);
        }
    }
}

/// <param name="Entry">The chosen entry the proposer saw; null when there is no proof of one.</param>
public readonly record struct Proposed(WriteResult Result, Entry? Entry)
{
    internal ProvenEntry? Proven => Entry is null ? null : new(Entry);
}
