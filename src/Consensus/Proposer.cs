namespace OrleansKv.Consensus;

/// <summary>
/// The proposer of one key (rules R6 to R14). Its inputs are operations, replies and the time; its outputs are effects
/// for its caller to carry out. At most one accept is in flight; the operations that wait share the next one.
/// </summary>
/// <remarks>Not thread-safe: the caller holds a lock for each call, and carries out the effects outside it.</remarks>
/// <param name="remembered">
/// The number of operation ids that an entry keeps. Tests use a smaller number, so that ids are dropped sooner.
/// </param>
internal sealed class Proposer(
    Key key,
    ITermSource terms,
    Random random,
    ProposerTiming timing,
    int remembered = Limits.AppliedChanges)
{
    private readonly LinkedList<Proposal> _queue = new();
    private readonly Queue<Effect> _effects = new();
    private readonly AdoptedEntry _adopted = new();
    private readonly bool _isControlKey = ControlKeys.Contain(key);
    private Phase _phase;

    /// <summary>Tracks the transaction lock that blocks this key; null until an operation waits for one.</summary>
    private LockWait? _lockWait;

    /// <summary>The number of locks, releases and trims in the queue.</summary>
    private int _steps;
    private Tally _tally = new(terms.Quorum);

    /// <summary>The number of replicas that rejected this round's request, or to which it was never sent.</summary>
    private int _refusals;

    /// <summary>Whether a replica has refused this round because of a clear.</summary>
    private bool _isCleared;

    /// <summary>
    /// The last accept that missed a majority. It is kept because late replies may still prove that no replica stored
    /// it.
    /// </summary>
    private RefusedAccept? _refused;

    /// <summary>Whether the current batch creates the key's entry, because the prepare found none.</summary>
    private bool _beginsKey;
    private long _round;
    private long _wakeAt = long.MaxValue;
    private long _earliestDeadline = long.MaxValue;
    private int _failures;

    /// <summary>
    /// The last ballot used in the current term (a range of ballots that one prepare covers); none if the proposer
    /// holds no term.
    /// </summary>
    private Ballot _ballot;
    private long _epoch;

    /// <summary>
    /// The epoch of the voter configuration in which the current term began. The term is void in any other
    /// configuration (rule R45).
    /// </summary>
    private long _configuration;

    /// <summary>
    /// Whether some replica promised a higher ballot, so it will accept nothing more under the held term (rule R11).
    /// </summary>
    private bool _isContested;

    /// <summary>The highest clear epoch that a replica has reported when rejecting a request as stale.</summary>
    private long _newerEpoch;

    /// <summary>The entry chosen last under the held term.</summary>
    private Entry? _chosen;

    /// <summary>
    /// The chosen entry that the accept in flight replaces; null once this node's replica has stored the new entry.
    /// </summary>
    private Entry? _replaced;

    /// <summary>The reads that are waiting for the accept in flight; allocated on first use.</summary>
    private List<ChosenQuery>? _queries;

    /// <summary>
    /// This proposer's right to use the term that its node prepared for all its keys; null if it has none. The claim
    /// still receives replies after its term has ended.
    /// </summary>
    private ShareClaim? _claim;

    /// <summary>
    /// Whether the held term comes from a claim and has sent no accept yet. The proposer then acts as if a prepare had
    /// just found the adopted entry.
    /// </summary>
    private bool _isPrepared;

    private Request.Accept? _accepting;
    private Batch? _batch;

    private enum Phase
    {
        Idle,
        Preparing,
        Accepting,
        Confirming,
        BackingOff,
    }

    /// <summary>
    /// This node's cache of operation ids that no longer fit into their entries (rules R70 and R108); null if there is
    /// no cache.
    /// </summary>
    public DroppedIds? DroppedIds { get; init; }

    /// <inheritdoc cref="Batch.Clock"/>
    internal IProposerClock? Clock { get; init; }

    public bool HasEffects => _effects.Count > 0;

    /// <summary>When <see cref="Tick"/> is due, in milliseconds; MaxValue: never.</summary>
    public long WakeAt => Math.Min(_wakeAt, _queue.Count == 0
        ? long.MaxValue
        : Math.Min(_earliestDeadline, _lockWait?.WakeAt ?? long.MaxValue));

    public bool IsIdle => _phase == Phase.Idle && _queue.Count == 0;

    /// <summary>Whether no round is in flight. Operations may still wait for a lock.</summary>
    public bool IsBetweenRounds => _phase == Phase.Idle;

    /// <summary>The size in bytes of the entry that the proposer keeps in memory for its current term.</summary>
    public int HeldBytes => (_chosen ?? _accepting?.Entry)?.Bytes ?? 0;

    /// <summary>The number of operations without a result.</summary>
    public int Pending => _queue.Count;

    /// <summary>The <see cref="ShareClaim"/> from which the current term comes, if any.</summary>
    private ShareClaim? Claim => _claim?.Term == _ballot.Term ? _claim : null;

    /// <summary>Takes the next effect to carry out; null if there is none.</summary>
    public Effect? TakeEffect() => _effects.TryDequeue(out var effect) ? effect : null;

    /// <summary>Takes all effects, in the order in which they must be carried out.</summary>
    public IReadOnlyList<Effect> TakeEffects()
    {
        var effects = _effects.ToArray();
        _effects.Clear();
        return effects;
    }

    /// <summary>Queues an operation, and starts a round if the proposer is idle.</summary>
    public void Submit(Proposal proposal, long now)
    {
        if (proposal.IsStep) _steps++;

        // A release is admitted even to a full queue, whose operations may all be waiting for it.
        if (proposal.Command is LockStep.Release release) Withdraw(release.Execution);
        else if (_queue.Count >= Limits.ProposerQueue)
        {
            const string Reason = "Too many operations are waiting for this key: send fewer at a time.";
            Complete(proposal, new Outcome.NotApplied(Reason), null);
            return;
        }

        // An outcome lookup needs a term above the fence of the lost dispatch, so that the dispatch can no longer be
        // chosen (rule R69).
        if (proposal.Command is OutcomeLookup lookup) Observe(new(lookup.Fence.Counter + 1, default, 0, 0));
        _queue.AddLast(proposal);
        _earliestDeadline = Math.Min(_earliestDeadline, proposal.Deadline);
        if (_phase == Phase.Idle) Begin(now);
        else if (_accepting is { CanWait: true } waiting)
        {
            // A caller now waits behind this accept, so it is sent again as urgent. A duplicate is harmless (rule R4).
            _accepting = waiting with { CanWait = false };
            _effects.Enqueue(new Effect.Broadcast(_round, _accepting, _tally.Quorum));
        }
    }

    /// <summary>
    /// Answers a read with the last chosen entry (rule R123). If an accept is in flight, the read waits for it, because
    /// other replicas may already have returned the new entry to another read.
    /// </summary>
    public void AwaitChosen(ChosenQuery query)
    {
        if (_phase == Phase.Accepting) (_queries ??= []).Add(query);
        else Offer(query);
    }

    /// <summary>
    /// Gives up the term, so that another proposer of this process can resume it (rule R12) or claim the key again.
    /// </summary>
    /// <returns>
    /// The ballot of the last chosen entry, from which a successor may resume, and the configuration epoch of the term.
    /// The ballot is None if the term cannot be resumed, for example because a later accept is unresolved.
    /// </returns>
    public (Ballot Last, long ConfigurationEpoch) Park()
    {
        // A successor that resumed a term with an unresolved accept could send another entry under the same ballot. A
        // claimed term is parked only with its claim, which keeps other proposers off the key (rules R12 and R127).
        var isResumable = IsIdle && !_isContested && _chosen?.Epoch == _epoch;
        var last = isResumable && Claim is null ? (_ballot, _configuration) : default;
        // A busy key's term is saved. Under a new term, its first accept would have to write the entry back unchanged,
        // which costs an extra round (rule R70).
        if (isResumable && DroppedIds.IsBusy(_chosen!)) Claim?.Park(_ballot);
        if (isResumable) DropTerm();
        _isContested = true; // operations that still wait need a prepare
        _claim?.GiveUp();
        return last;
    }

    /// <summary>
    /// Resumes the term that an earlier proposer of this key gave up (rule R12). Must be called before any other
    /// method.
    /// </summary>
    /// <param name="last">The last ballot used under the term. No other proposer may get it.</param>
    /// <param name="chosen">The entry that was accepted under that ballot.</param>
    /// <param name="configuration">The configuration epoch of the term.</param>
    public void Resume(Ballot last, Entry chosen, long configuration)
    {
        Invariant.Check(IsIdle && _ballot.IsNone, "only a proposer without a term resumes one (R12)");
        _ballot = last;
        _chosen = chosen;
        _epoch = chosen.Epoch;
        _configuration = configuration;
    }

    /// <summary>
    /// Starts the proposer under the term that its node prepared for all its keys, so that it needs no prepare of its
    /// own (rules R57 and R127). Called before any other method.
    /// </summary>
    /// <param name="own">
    /// The promise of this node's replica, from <see cref="ShareClaim.PromiseOf"/>. Its entry may never have been
    /// chosen.
    /// </param>
    public void Adopt(ShareClaim claim, Reply.Promise own)
    {
        Invariant.Check(IsIdle && _ballot.IsNone && _claim is null, "only a new proposer takes a claim (R57)");
        _claim = claim;
        if (claim.TryResume(own))
        {
            Resume(own.Accepted, own.Entry!, claim.ConfigurationEpoch);
            return;
        }
        _ballot = claim.Term;
        _epoch = claim.Epoch;
        _configuration = claim.ConfigurationEpoch;
        _adopted.Add(own);
        _isPrepared = true;
    }

    /// <summary>
    /// Moves an idle proposer to a newer term that its node has prepared for all its keys (rule R57). That term has
    /// superseded the proposer's own, so its next round would otherwise be a prepare.
    /// </summary>
    /// <inheritdoc cref="Adopt" path="/param"/>
    /// <returns>False if the claim was not taken.</returns>
    public bool TryAdoptAgain(ShareClaim claim, Reply.Promise own)
    {
        // A round in flight must end under the term in which it began. A term above the claim's is still usable.
        if (!IsIdle || _ballot > claim.Term) return false;

        // Another node may have changed the key since, so all state from the old term is discarded.
        DropTerm();
        _adopted.Clear();
        _claim = null;
        _isContested = false;
        Adopt(claim, own);
        return true;
    }

    /// <summary>
    /// Notes a ballot that a replica has promised. If it is above the held term, the next round is a prepare (rule
    /// R11).
    /// </summary>
    public void Observe(Ballot promised)
    {
        terms.Observe(promised);
        _isContested |= promised > _ballot;
    }

    /// <summary>Counts a replica's reply, and moves on if that wins or loses the round.</summary>
    public void Receive(NodeId from, long round, Reply reply, long now)
    {
        Learn(reply); // also from a reply that comes after its round was decided
        _claim?.Answered(from, round, reply);
        if (round == _refused?.Round) _refused.Add(from, reply);

        // A reply to an earlier round is a vote for another ballot, and must not count for this one.
        if (round != _round || _phase is Phase.Idle or Phase.BackingOff) return;
        var yes = IsYes(reply);
        if (!_tally.Add(from, yes)) return;
        if (yes && reply is Reply.Promise promise) _adopted.AddVote(from, promise, _tally.Quorum);
        if (yes && from == _ballot.Node) _replaced = null;
        if (IsRefusal(reply)) _refusals++;
        _isCleared |= reply is Reply.StaleEpoch;
        if (IsRulingOut) AwaitAllVoters(now);
        else if (_tally.IsWon) Won(now);
        else if (_tally.IsLost && !AwaitsLastRefusal()) Lost(now);
    }

    /// <summary>Whether a majority has promised, but one of its replicas rules out the entry of another.</summary>
    private bool IsRulingOut => _phase == Phase.Preparing && _tally.IsWon && _adopted.PassesOverAnEntry;

    /// <summary>
    /// Waits briefly for the other voters before an entry is ruled out (rule R193). Only they can tell a failed write
    /// from an entry that the reconciled replica has lost. A rejection shows no entry, so the prepare is repeated.
    /// </summary>
    private void AwaitAllVoters(long now)
    {
        if (_isContested) Lost(now);
        else if (_tally.IsComplete) Won(now);

        // With a wait as long as a back-off, two proposers would keep preempting each other while a voter hangs.
        else _wakeAt = Math.Min(_wakeAt, now + (timing.MaxBackOff / 4));
    }

    /// <summary>
    /// Whether to wait for the remaining answers to a lost accept that would have created the key. If all replicas
    /// refuse it, its changes were never stored and can be proposed again. Otherwise their outcome may be unknown,
    /// because an absent key looks the same as one that was written and erased (rule R16).
    /// </summary>
    private bool AwaitsLastRefusal()
    {
        if (_phase != Phase.Accepting || !_beginsKey || _refusals < _tally.Answers) return false;
        // A refusal proves that a replica did not store the accept only because the accept was sent once, and peer
        // streams never duplicate messages. A duplicate could be refused after the original was stored.
        if (_tally.IsComplete) _batch!.MarkRefused();
        return !_tally.IsComplete;
    }

    /// <summary>
    /// Whether the replica refused the request, or the request was never sent to it. A replica that refuses because of
    /// a clear may still have stored an earlier copy of the request.
    /// </summary>
    internal static bool IsRefusal(Reply reply) =>
        reply is Reply.Rejected or Reply.StaleEpoch or Reply.Unreachable { WasSent: false };

    /// <summary>Handles deadlines, round timeouts and back-offs. Due at <see cref="WakeAt"/>.</summary>
    public void Tick(long now)
    {
        if (now >= _earliestDeadline) DropOverdue(now);
        if (_queue.Count == 0) _lockWait?.End();
        _lockWait?.Tick(now);
        if (now < _wakeAt) return;
        if (_phase == Phase.BackingOff) Begin(now);
        else if (IsRulingOut) Won(now); // a silent minority must not block the key
        else Lost(now);
    }

    /// <summary>Ends all operations as if their deadlines had passed.</summary>
    public void Abandon() => DropOverdue(long.MaxValue);

    private bool IsYes(Reply reply) => (_phase, reply) switch
    {
        (Phase.Preparing, Reply.Promise) => true,
        (Phase.Accepting, Reply.Acceptance) => true,
        (Phase.Confirming, Reply.Confirmed) => true,
        _ => false,
    };

    private void Learn(Reply reply)
    {
        if (reply is Reply.Rejected rejected) Observe(rejected.Promised);
        if (reply is Reply.StaleEpoch over) _newerEpoch = Math.Max(_newerEpoch, over.Epoch);
    }

    /// <summary>Starts the next round for the waiting operations: under the held term, or with a new prepare.</summary>
    private void Begin(long now)
    {
        _phase = Phase.Idle;
        _wakeAt = long.MaxValue;
        DropOverdue(now);
        if (_queue.Count == 0) return;
        var epoch = ClearEpochs.Of(key, Math.Max(terms.Epoch, _newerEpoch));
        _tally.Restart(terms.Quorum);

        // A clear ends the term, or the cached entry would bring a deleted value back (rule R23). So does a change of
        // voters, because the new majorities have not promised the term (rule R45). A term also ends when its range of
        // ballots is used up (rule R1).
        var isVoid = _epoch != epoch || _configuration != _tally.Quorum.ConfigurationEpoch || _ballot.IsLastOfTerm;

        // The next accept must build on a known entry: one that was chosen in this term, or that came with an unused
        // claim (rules R9 and R57). A contested term is not used either: the replica that promised a higher ballot
        // would refuse every accept and fall behind (rule R11).
        var knowsEntry = _chosen is not null || _isPrepared;

        // A control key, such as the token table, gets a new prepare for every accept. If only this node then stores
        // the accept, the promises from that prepare show the other nodes that a write may be stranded (rule R163).
        if (_isControlKey || isVoid || _isContested || !knowsEntry) Prepare(epoch, now);
        else if (_chosen is null) WriteAfterPrepare(now);
        else Propose(_chosen, now);
    }

    private void Prepare(long epoch, long now)
    {
        DropTerm();
        _epoch = epoch;
        _configuration = _tally.Quorum.ConfigurationEpoch;
        _isContested = false;
        _ballot = terms.NewTerm();
        _adopted.Clear();
        Start(Phase.Preparing, new Request.Prepare(key, epoch, _ballot), now);
    }

    /// <summary>
    /// Proposes the next batch under the held term: by an accept if it alters the entry (rule R7), and otherwise by a
    /// confirm, which writes nothing (rule R10).
    /// </summary>
    private void Propose(Entry start, long now)
    {
        _batch = NextBatch(start, now);
        _beginsKey = false;
        if (_batch.IsAltered) Accept(_batch.Entry, now);
        else if (_batch.Items.Count == 0) _batch = null; // all wait for a lock
        else Start(Phase.Confirming, new Request.Confirm(key, _epoch, _ballot.Term), now);
    }

    private void Accept(Entry entry, long now)
    {
        Invariant.Check(_chosen is not null || _isPrepared || (_phase == Phase.Preparing && _tally.IsWon),
            "an accept follows a chosen entry or a majority of promises (R6, R9)");
        Invariant.Check(!_ballot.IsNone && !_ballot.IsLastOfTerm, "an accept stays within its term (R1)");
        Invariant.Check(entry.Epoch == _epoch, "an entry has the clear epoch of its term (R23)");
        Invariant.Check(
            _chosen is null || entry.Revision > _chosen.Revision
            || (entry.Revision == _chosen.Revision && ReferenceEquals(entry.Value, _chosen.Value)),
            "under a term, a revision grows unless only a lock changes (R7, R89)");
        _refused = null;
        _batch!.MarkSent();
        _replaced = _chosen;
        _chosen = null; // until this accept is resolved, nothing is known to be chosen under the term
        _ballot = _ballot.Next();
        _accepting = new(key, _epoch, _ballot, entry)
        {
            Replaces = _isPrepared ? _adopted.Accepted : Ballot.None,
            CanWait = _queue is { Count: 1, First.Value.Command: LockStep.Release { CanWait: true } },
        };
        _isPrepared = false;
        _adopted.Clear();
        Start(Phase.Accepting, _accepting, now);
        Claim?.Sent(_round);
    }

    private void Start(Phase phase, Request.OfKey request, long now)
    {
        _phase = phase;
        _round++;
        _tally.Restart(_tally.Quorum);
        _refusals = 0;
        _isCleared = false;
        _wakeAt = now + timing.RoundTimeout;
        _effects.Enqueue(new Effect.Broadcast(_round, request, _tally.Quorum));
    }

    /// <summary>
    /// Continues after a majority has agreed: sends the accept if the round was a prepare, and otherwise delivers the
    /// batch's results.
    /// </summary>
    private void Won(long now)
    {
        if (_phase == Phase.Preparing)
        {
            WriteAfterPrepare(now);
            return;
        }
        if (_phase == Phase.Accepting) _chosen = _accepting!.Entry;
        // This node's replica records dropped ids when it stores the accept. It has not done so yet, and the next batch
        // may need them, so they are recorded here (rules R108 and R125).
        if (_replaced is not null) DroppedIds?.Add(key, _replaced, _chosen!);
        _accepting = null;
        _replaced = null;
        OfferToWaiting();
        if (_batch!.Items.Count > 0 || _queue.Count == 0) _failures = 0; // an empty batch is not progress
        CompleteBatch();
        Begin(now);
    }

    /// <summary>
    /// Sends the first accept of a term. The adopted entry is written back even if nothing changes, because only a
    /// successful accept proves that the entry is chosen (rule R8).
    /// </summary>
    private void WriteAfterPrepare(long now)
    {
        DropOverdue(now);
        var adopted = _adopted.Entry;

        // A key without an entry begins above every erased revision, so that no revision is used twice (rule R14).
        var start = adopted ?? Entry.Unwritten(_epoch, _adopted.HighestRevision);
        if (_steps > 0 && start.Lock is { } held) HandBack(held);
        _batch = KeepingIds(start, NextBatch(start, now));
        _beginsKey = adopted is null;
        var isFirst = _beginsKey && !_batch.IsAltered;
        Accept(isFirst ? start with { Revision = start.Revision + 1 } : _batch.Entry, now);
    }

    /// <summary>
    /// Returns the first batch of a term, or an empty batch if the first would drop recent operation ids. A replica
    /// remembers dropped ids only within a term, where it knows that they were chosen (rule R70), so the empty batch
    /// first gets the adopted entry chosen in this term. Control keys are exempt, because their terms have only one
    /// accept (rule R163).
    /// </summary>
    private Batch KeepingIds(Entry adopted, Batch batch) =>
        !_isControlKey && batch.Entry.Since != adopted.Since && DroppedIds.IsBusy(batch.Entry)
            ? Batch.Apply(adopted, [])
            : batch;

    /// <summary>
    /// Backs off after a round has timed out or was rejected. An unresolved accept ends the term (rule R9); the waiting
    /// operations are proposed again.
    /// </summary>
    private void Lost(long now)
    {
        // If the remaining replicas refuse the accept too, its changes were never stored and their outcome is known. So
        // late answers are still counted (rule R16). After a clear that proves nothing: a message that was delivered
        // twice could be refused although it was stored.
        if (_phase == Phase.Accepting && _refusals == _tally.Answers && !_isCleared)
        {
            _refused = new(_round, _batch!, _tally);
            _tally = new(_tally.Quorum);
        }
        if (_isContested) YieldToOwner();

        // A lost accept may still be chosen. Another one under this term could overwrite it unseen (rule R9).
        DropTerm();
        OfferToWaiting();
        _batch = null;
        _accepting = null;
        _replaced = null;
        _phase = Phase.BackingOff;
        _failures++;
        var limit = Math.Min(timing.MaxBackOff, timing.MinBackOff << Math.Min(_failures, 10));
        _wakeAt = now + random.NextInt64(timing.MinBackOff, limit + 1);
    }

    private void OfferToWaiting()
    {
        _queries?.ForEach(Offer);
        _queries?.Clear();
    }

    /// <summary>
    /// Answers a read with the entry that the held term chose last. There is none before the term's first accept is
    /// chosen, or after a lost round.
    /// </summary>
    private void Offer(ChosenQuery query)
    {
        // An entry from before a clear or a change of voters may be stale, whatever the reader's majority has promised.
        var isCurrent = _epoch == query.Epoch && _configuration == query.ConfigurationEpoch;
        var chosen = isCurrent && _chosen is { } entry ? new ChosenEntry(_ballot, entry) : null;
        _effects.Enqueue(new Effect.Offer(query, chosen));
    }

    private void DropTerm()
    {
        _chosen = null;
        _ballot = Ballot.None;
        _isPrepared = false;
        _claim?.GiveUp();
    }

    /// <summary>
    /// Builds the batch for the next round. The order is: lock releases; changes and reads; history trims; the oldest
    /// lock request (rule R96). A batch has no more changes than an entry has room for ids (rule R13).
    /// </summary>
    private Batch NextBatch(Entry start, long now)
    {
        var size = Math.Min(_queue.Count, Limits.BatchChanges);
        var next = new Batch(start, remembered, size)
        {
            Counter = _ballot.Counter,
            DroppedIds = DroppedIds,
            Key = key,
            Clock = Clock,
        };
        if (_steps > 0) AddAll(next, command => command is LockStep.Release);
        var released = next.Entry.Revision - start.Revision;
        var changes = released;
        foreach (var proposal in _queue)
        {
            if (proposal.IsStep) continue;

            // A larger batch would push its own ids out of the entry, and their outcome would be unknown after a lost
            // round.
            if (proposal.CountsAsChange && ++changes > Math.Min(remembered, Limits.BatchChanges)) break;
            if (!next.Add(proposal)) changes--;
        }
        if (_steps > 0) AddAll(next, command => command is HistoryTrim or LockStep.Purge);
        // The released writes of a group commit can fill the batch. The next lock request then waits, or the changes
        // that did not fit would starve.
        var isCrowdedOut = released > 0 && changes > Math.Min(remembered, Limits.BatchChanges);
        if (_steps > 0 && !isCrowdedOut) AddLocks(next);
        if (next.HasWaiters) _lockWait ??= new(timing, _effects);
        _lockWait?.After(next, now);
        return next;
    }

    private void AddAll(Batch batch, Func<KeyCommand?, bool> isWanted)
    {
        foreach (var proposal in _queue)
            if (isWanted(proposal.Command))
                batch.Add(proposal);
    }

    private void AddLocks(Batch batch)
    {
        var takers = _queue.Where(proposal => proposal.Command is LockStep.Take);
        if (_steps > 1) takers = takers.OrderBy(proposal => ((LockStep.Take)proposal.Command!).Lock.Rank);
        foreach (var proposal in takers) batch.Add(proposal);
    }

    /// <summary>Cancels the waiting lock requests of an execution that has ended.</summary>
    private void Withdraw(SlotExecution execution) => EndTakers(
        (_, wanted) => wanted.Execution == execution,
        taker => taker.Abandon("The transaction ended while it was waiting for the key."));

    /// <summary>
    /// Fails waiting lock requests if another proposer has passed the lock to a new holder, so that their senders look
    /// up the key's owner again. The other proposer may keep the key locked continuously, and the requests would starve
    /// here (rule R96).
    /// </summary>
    private void HandBack(KeyLock held) => EndTakers(
        (taker, wanted) => taker.WaitsFor is { } before && before != held && wanted != held,
        _ => new Outcome.ConditionFailed(null));

    private void EndTakers(Func<Proposal, KeyLock, bool> ends, Func<Proposal, Outcome> result) =>
        End(one => one.Command is LockStep.Take take && ends(one, take.Lock), result);

    /// <summary>
    /// Ends the changes that bypassed the key's owner, so that they are forwarded to it. Otherwise a busy owner would
    /// keep preempting this proposer before they finish (rule R110).
    /// </summary>
    private void YieldToOwner() => End(
        one => one.Command is ChangeAttempt { BypassesOwner: true },
        one => one.WasSent ? new Outcome.Unknown("Another node took over the key meanwhile.") : Batch.AskOwner);

    private void End(Func<Proposal, bool> ends, Func<Proposal, Outcome> result)
    {
        while (_queue.FirstOrDefault(ends) is { } ended)
        {
            _queue.Remove(ended);
            Complete(ended, result(ended), null);
        }
    }

    private void CompleteBatch()
    {
        for (var i = 0; i < _batch!.Items.Count; i++)
        {
            var (proposal, result, _) = _batch.Items[i];
            if (proposal.IsDone) continue;
            _queue.Remove(proposal);
            Complete(proposal, result, _chosen);
        }
        _batch = null;
    }

    private void Complete(Proposal proposal, Outcome result, Entry? entry)
    {
        Invariant.Check(!proposal.IsDone, "an operation has one result");
        proposal.Done();
        if (proposal.IsStep) _steps--;
        _effects.Enqueue(new Effect.Complete(proposal, result, entry));
    }

    private void DropOverdue(long now)
    {
        _earliestDeadline = long.MaxValue;
        for (var node = _queue.First; node is not null;)
        {
            var next = node.Next;
            var proposal = node.Value;
            if (proposal.Deadline <= now)
            {
                _queue.Remove(node);
                Complete(proposal, proposal.Abandon("No majority of the replicas answered in time."), null);
            }
            else
            {
                _earliestDeadline = Math.Min(_earliestDeadline, proposal.Deadline);
            }
            node = next;
        }
    }
}
