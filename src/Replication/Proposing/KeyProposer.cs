using System.Diagnostics;
using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Quorums;

namespace OrleansKv.Replication.Proposing;

/// <summary>
/// Does the I/O for one key's proposer: sends its requests to the replicas and passes their answers back.
/// </summary>
internal sealed class KeyProposer : IProposer, IDisposable
{
    private readonly Key _key;
    private readonly InitialTerm? _initialTerm;
    private readonly Proposer _proposer;
    private readonly ReplicaSet _replicas;
    private readonly OperationClock _clock;
    private readonly ProposalGate _proposalGate;
    private readonly LockResolver _locks;
    private readonly RoundCounts _rounds;
    private readonly Action<string, Exception> _report;
    private readonly Lock _gate = new();
    private readonly ITimer _timer;
    private long _timerAt = long.MaxValue;
    private bool _isExecuting;

    /// <summary>The running check of the transaction that blocks this key; null: none. Guarded by the lock.</summary>
    private Effect.Inquire? _inquiry;

    /// <summary>The operation whose trace the Paxos rounds are attributed to; null if none is sampled.</summary>
    private volatile ProposerCall? _traced;
    private bool _disposed;

    /// <param name="initialTerm">Finds a term that saves the first prepare; null: the first round is a prepare.</param>
    /// <param name="report">Reports an exception after which the proposer continues.</param>
    internal KeyProposer(
        Key key, Proposer proposer, InitialTerm? initialTerm, ReplicaSet replicas, OperationClock clock,
        ProposalGate proposalGate, LockResolver locks, RoundCounts rounds, Action<string, Exception> report)
    {
        _key = key;
        _proposer = proposer;
        _initialTerm = initialTerm;
        _replicas = replicas;
        _clock = clock;
        _proposalGate = proposalGate;
        _locks = locks;
        _rounds = rounds;
        _report = report;
        _timer = clock.Time.CreateTimer(OnTimer, null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <inheritdoc cref="IProposer.ProposeAsync"/>
    public Task<Proposed> ProposeAsync(KeyCommand? command, Deadline deadline) => Submit(new(command, deadline));

    Task<Proposed> IProposer.ProposeAsync(Key key, KeyCommand? command, Deadline deadline) =>
        Of(key).ProposeAsync(command, deadline);

    /// <summary>
    /// Queues an operation at the proposer, or rejects it if this node has no vote, cannot reach a majority, or lacks
    /// disk space.
    /// </summary>
    internal Task<Proposed> Submit(ProposerCall call)
    {
        if (_proposalGate.RefusalOf(_key, call) is { } refusal) call.Complete(refusal);
        else if (_replicas.ReachesMajority) Enqueue(call);
        else _ = EnqueueOnceReachedAsync(call);
        return call.Task;
    }

    /// <inheritdoc cref="Proposer.AwaitChosen"/>
    internal void AwaitChosen(ChosenQuery query)
    {
        lock (_gate)
        {
            _proposer.AwaitChosen(query);
            if (!QueueEffects()) return;
        }
        ExecuteEffects();
    }

    private KeyProposer Of(Key key) =>
        key == _key ? this : throw new ArgumentException($"This is the proposer of '{_key}'.", nameof(key));

    /// <summary>The size of the entry that the proposer keeps in memory, for the cache's budget.</summary>
    public int HeldBytes
    {
        get
        {
            lock (_gate) return _proposer.HeldBytes;
        }
    }

    /// <summary>
    /// Stops taking operations, and leaves the term to the key's next proposer. Waiting operations end by themselves,
    /// at their deadlines at the latest.
    /// </summary>
    public void Dispose()
    {
        lock (_gate)
        {
            if (_disposed) return;
            _disposed = true;
            if (_proposer.Pending == 0) _timer.Dispose();
            _initialTerm?.Park(_proposer);
        }
    }

    /// <summary>
    /// Queues a call once a majority is reachable. A call that was never sent fails with a known outcome.
    /// </summary>
    private async Task EnqueueOnceReachedAsync(ProposerCall call)
    {
        try
        {
            if (await _replicas.AwaitMajorityAsync(new(call.Deadline)).OffScheduler()) Enqueue(call);
            else call.Complete(_proposalGate.NoMajority);
        }
        catch (Exception e)
        {
            call.Fail(e);
        }
    }

    private void Enqueue(ProposerCall call)
    {
        if (!_proposalGate.TryEnter(call))
        {
            call.Complete(ProposalGate.Full);
            return;
        }
        if (call.Trace is not null) _traced = call;
        var found = _initialTerm?.Find() ?? default;
        lock (_gate)
        {
            Enqueue(call, found, _clock.Now);
            if (!QueueEffects()) return;
        }
        ExecuteEffects();
    }

    /// <summary>
    /// Passes a call to the proposer. After disposal, the timer for deadlines ends with the last waiting operation, so
    /// only a lock release is accepted, and only while other operations are still waiting.
    /// </summary>
    private void Enqueue(ProposerCall call, InitialTerm.Found found, long now)
    {
        if (_disposed && !(call.Command is LockStep.Release && _proposer.Pending > 0))
        {
            found.Discard();
            Complete(call, new Outcome.NotApplied("The node is stopping, or has just evicted the key."), null);
            return;
        }
        _initialTerm?.ApplyTo(found, _proposer);
        _proposer.Submit(call, now);
    }

    private void Complete(ProposerCall call, Outcome result, Entry? chosen)
    {
        _proposalGate.Leave(call);
        call.Complete(result, chosen);
    }

    private void Receive(NodeId from, long round, Reply reply)
    {
        lock (_gate)
        {
            _proposer.Receive(from, round, reply, _clock.Now);
            if (!QueueEffects()) return;
        }
        ExecuteEffects();
    }

    /// <summary>
    /// Sets the timer, and picks the thread that executes the proposer's effects. Called under the lock, after each
    /// input to the proposer. One thread executes the effects, in order and outside the lock. If a reply arrives
    /// meanwhile, even on the same thread, its effects are only queued.
    /// </summary>
    /// <returns>Whether the caller must execute the effects.</returns>
    private bool QueueEffects()
    {
        ArmTimer();
        if (_isExecuting || !_proposer.HasEffects) return false;
        return _isExecuting = true;
    }

    private void ExecuteEffects()
    {
        while (TryNextEffect() is { } next)
        {
            try
            {
                Execute(next);
            }
            catch (Exception e)
            {
                // No other thread executes this key's effects until the loop ends, so it must continue. A request that
                // was not sent is like a lost one: its round times out.
                _report("proposing a change", e);
                if (next is Effect.Complete { Proposal: ProposerCall call }) call.Fail(e);
            }
        }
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
                if (done.Proposal.WaitsFor is not null) _locks.CountWait();
                Complete((ProposerCall)done.Proposal, done.Result, done.Entry);
                break;
            case Effect.Offer offer:
                offer.Query.Take(offer.Chosen);
                break;
            case Effect.Broadcast send:
                _rounds.Count(send.Request);
                Send(send, BeginSpan(send));
                break;
            case Effect.Wound wound:
                _locks.Wound(wound.Execution);
                break;
            case Effect.Inquire inquiry:
                _ = InquireAsync(inquiry);
                break;
        }
    }

    /// <summary>Tries to end the lock that blocks this key, unless the same inquiry is already running.</summary>
    private async Task InquireAsync(Effect.Inquire inquiry)
    {
        lock (_gate)
        {
            if (_inquiry == inquiry) return;
            _inquiry = inquiry;
        }
        try
        {
            await _locks.EndLockAsync(this, _key, inquiry.Execution, inquiry.MustEnd).OffScheduler();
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
        var round = new Round(this, send.Round, span);
        foreach (var link in _replicas.LinksOf(send.Quorum)) link.Send(request, round);
    }

    private OpenSpan? BeginSpan(Effect.Broadcast send) => _traced is { } operation
        ? NodeTraces.Begin(
            NodeTraces.NameOf(send.Request), ActivityKind.Client, operation.Trace, _replicas.Self, send.Quorum.Fewest)
        : null;

    /// <summary>
    /// Sets the timer for the proposer's next timeout. The timer is postponed only when it fires, so a round rarely
    /// changes it. It may fire early, so that the timers of many keys wake one thread together; then it is set for the
    /// rest of the time.
    /// </summary>
    private void ArmTimer()
    {
        if (_disposed && _proposer.Pending == 0) _timer.Dispose();
        var due = _proposer.WakeAt;
        if (due >= _timerAt) return;
        _timerAt = due;
        var pause = (int)Math.Clamp(due - _clock.Now, 1, int.MaxValue);
        _timer.Change(SharedTick.Align(pause, _clock.Time), Timeout.InfiniteTimeSpan);
    }

    private void OnTimer(object? state)
    {
        lock (_gate)
        {
            _timerAt = long.MaxValue;
            if (_proposalGate.IsOutside) _proposer.Abandon(); // not a member: clients should switch nodes now
            _proposer.Tick(_clock.Now);
            if (!QueueEffects()) return;
        }
        ExecuteEffects();
    }

    private sealed class Round(KeyProposer proposer, long round, OpenSpan? span) : IReplyReceiver
    {
        public void Receive(NodeId from, Reply reply)
        {
            span?.Answered();
            proposer.Receive(from, round, reply);
        }
    }
}
