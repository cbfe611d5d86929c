namespace OrleansKv.Consensus;

/// <summary>
/// An acceptor's new state and its reply. The caller must make the state durable before it sends the reply (rule R5).
/// </summary>
/// <param name="Row">The register after the step; null when the key is absent.</param>
internal readonly record struct Step(ReplicaState State, Register? Row, Reply Reply);

/// <summary>
/// The acceptor of CASPaxos (D. Rystsov, 2018) with term ballots, clear epochs and a floor for erased rows: a
/// pure function of the durable state and a request. Rules R2 to R4, R10, R22, R23, R27, R30, R42, R50, R56, R74,
/// R78, R147, R165 and R190.
/// </summary>
internal static class Acceptor
{
    /// <summary>Decides a request on the row of its key, and checks the invariants of the result.</summary>
    public static Step On(ReplicaState state, Register? row, Request request)
    {
        var step = Decide(state, row, request);
        Check(state, row, step);
        return step;
    }

    /// <summary>
    /// Stores an entry that is known to be chosen, even below the promised ballot (rule R147). This is safe: a promise
    /// only stops lower ballots from being chosen later, and every higher term already builds on this entry.
    /// </summary>
    /// <param name="chosen">The caller must know that this replica has not erased a later entry of the key.</param>
    public static Step Learn(ReplicaState state, Register? row, Request.Accept chosen)
    {
        var step = On(state, row, chosen);
        if (step.Reply is not Reply.Rejected rejected) return step;

        // Do not learn a tombstone: this replica's promise may have reported an older value. Once all voters held the
        // tombstone, the others could erase it before they promise, and that proposer would adopt the old value.
        if (chosen.Entry.IsVacant) return step;

        // The row has a later entry, which may be chosen by this replica's vote. Overwriting it would lose that write.
        if (row?.Entry?.Epoch == chosen.Epoch && row.Accepted > chosen.Ballot) return step;

        // Keep the promise. If it were lowered to the entry's ballot, an old proposer could get this replica's vote.
        return new(step.State, new Register(rejected.Promised, chosen.Ballot, chosen.Entry), Reply.Acceptance.Instance);
    }

    /// <summary>Throws if a step breaks an invariant of the acceptor, such as by lowering a promise.</summary>
    internal static void Check(ReplicaState state, Register? row, Step step)
    {
        var floor = step.State.Floor;
        var after = step.Row;
        Invariant.Check(step.State.Epoch >= state.Epoch, "the clear epoch never falls (R22)");
        Invariant.Check(
            floor.Ballot >= state.Floor.Ballot && floor.Revision >= state.Floor.Revision, "a floor never falls (R27)");
        Invariant.Check(step.State.Seal >= state.Seal, "a seal never falls (R74)");
        if (ReferenceEquals(after, row)) return;
        var promised = row?.Promised ?? state.Floor.Ballot;
        Invariant.Check((after?.Promised ?? floor.Ballot) >= promised, "a promise is never lowered (R3, R27)");
        if (after is null)
        {
            Invariant.Check(floor.Revision >= (row!.Entry?.Revision ?? 0), "an erased revision is in the floor (R27)");
            return;
        }
        Invariant.Check(after.Accepted <= after.Promised, "what is accepted is promised (R4)");
        Invariant.Check(
            after.Accepted == (row?.Accepted ?? Ballot.None) || after.Accepted >= promised,
            "nothing is accepted below a promise (R4)");
    }

    private static Step Decide(ReplicaState state, Register? row, Request request)
    {
        if (request is Request.AskEpoch) return new(state, row, new Reply.CurrentEpoch(state.Epoch));
        if (request is Request.RaiseFloor raise) return Raise(state, row, raise.Revision);
        if (request is Request.OfKey { Key.IsSystem: true }) return OnSystemKey(state, row, request);

        // A sender that has missed a clear could read or write back a deleted value (rule R22).
        if (request.Epoch < state.Epoch) return new(state, row, new Reply.StaleEpoch(state.Epoch));
        return Answer(state with { Epoch = request.Epoch }, row, request);
    }

    /// <summary>
    /// Decides a request for a system key. Such keys survive a clear, so the request is checked against their fixed
    /// epoch instead of the replica's clear epoch (rule R50).
    /// </summary>
    private static Step OnSystemKey(ReplicaState state, Register? row, Request request)
    {
        if (request.Epoch != ClearEpochs.OfSystemKeys)
            return new(state, row, new Reply.StaleEpoch(ClearEpochs.OfSystemKeys));
        var step = Answer(state with { Epoch = ClearEpochs.OfSystemKeys }, row, request);
        return step with { State = step.State with { Epoch = state.Epoch } };
    }

    /// <param name="state">The replica's state, already moved to the clear epoch of the request.</param>
    private static Step Answer(ReplicaState state, Register? row, Request request) =>
        request switch
        {
            Request.Prepare prepare => OnPrepare(state, row, prepare),
            Request.Accept accept => OnAccept(state, row, accept),
            Request.Confirm confirm => new(state, row, OnConfirm(state, row, confirm)),
            Request.Read read => new(state, row, OnRead(state, row, read)),
            Request.Erase erase => OnErase(state, row, erase),
            Request.InstallEpoch => new(state, row, new Reply.CurrentEpoch(state.Epoch)),
            Request.Seal seal => OnSeal(state, row, seal),
            Request.Reconcile reconcile => OnReconcile(state, row, reconcile),
            Request.PrepareShare prepare => OnPrepareShare(state, row, prepare),
            _ => throw new InvalidOperationException($"Request {request.GetType().Name} is unknown."),
        };

    /// <summary>
    /// Removes a row, and raises the floor to cover the row's ballots and revision (rule R27). The row is kept if it
    /// has changed since the decision to erase it.
    /// </summary>
    /// <param name="accepted">The accepted ballot on which the decision was based.</param>
    public static Step Erase(ReplicaState state, Register row, Ballot accepted)
    {
        // The row has changed since the decision to erase it, and its new entry may be chosen by this replica's vote.
        if (row.Accepted != accepted) return new(state, row, new Reply.Rejected(row.Promised));

        // The floor takes over the promise and the revision. Otherwise a late accept could bring the key back.
        var floor = new Floor(
            Ballot.Max(state.Floor.Ballot, Ballot.Max(row.Promised, row.Accepted)),
            Math.Max(state.Floor.Revision, row.Entry?.HighestRevision ?? 0));
        return new(state with { Floor = floor }, null, Reply.Acceptance.Instance);
    }

    /// <summary>
    /// Raises the lower bound for future revisions, and reports the clear epoch in the same step. Any promise that was
    /// made without the new bound therefore has at most the reported epoch (rule R42). The floor's ballot does not
    /// change, because nothing was erased.
    /// </summary>
    private static Step Raise(ReplicaState state, Register? row, long revision)
    {
        var floor = state.Floor with { Revision = Math.Max(state.Floor.Revision, revision) };
        return new(state with { Floor = floor }, row, new Reply.CurrentEpoch(state.Epoch));
    }

    /// <summary>Erases a row, unless it holds a live value (rule R30). An absent row counts as erased.</summary>
    private static Step OnErase(ReplicaState state, Register? row, Request.Erase m)
    {
        if (row is not { } held) return new(state, row, Reply.Acceptance.Instance);

        // This promise may be the only trace of an undecided write. In the floor, it would go unnoticed (rule R165).
        if (held.Promised > held.Accepted && ControlKeys.Contain(m.Key))
            return new(state, row, new Reply.Rejected(held.Promised));
        var isLive = held.Entry is { IsVacant: false } entry && entry.Epoch == state.Epoch;
        return isLive ? new(state, row, new Reply.Rejected(held.Promised)) : Erase(state, held, m.Accepted);
    }

    private static Step OnSeal(ReplicaState state, Register? row, Request.Seal m) =>
        Raise(state with { Seal = Ballot.Max(state.Seal, m.Ballot) }, row, m.Revision);

    /// <summary>
    /// Records that the replica lacks nothing below a ballot. That holds only while it refuses all lower ballots, so
    /// its seal is raised too (rule R190).
    /// </summary>
    private static Step OnReconcile(ReplicaState state, Register? row, Request.Reconcile m)
    {
        var next = state with
        {
            Seal = Ballot.Max(state.Seal, m.Ballot),
            Reconciled = Ballot.Max(state.Reconciled, m.Ballot),
        };
        return new(next, row, new Reply.CurrentEpoch(state.Epoch));
    }

    /// <summary>
    /// Returns the state in which the keys are divided among the given voters. Promises that were made for another
    /// division are replaced by one promise for all keys, the seal. If both divisions counted, a key could have two
    /// owners (rule R78).
    /// </summary>
    private static ReplicaState WithSharesFor(ReplicaState state, NodeSet voters) =>
        state.Shares.Terms.IsEmpty || state.Shares.Voters == voters
            ? state
            : state with { Seal = Ballot.Max(state.Seal, state.Shares.Highest.Seal()), Shares = SharePromises.None };

    private static Step OnPrepareShare(ReplicaState before, Register? row, Request.PrepareShare m)
    {
        var state = WithSharesFor(before, m.Voters);
        var promised = Ballot.Max(Ballot.Max(state.Floor.Ballot, state.Seal), state.Shares.Of(m.Ballot.Node));

        // Like the prepare of one key, this one must not be below anything promised for keys without a row (R56).
        if (m.Ballot < promised) return new(before, row, new Reply.Rejected(promised));
        // A repeated request must not reorder the stored terms: that would change the state, and cost a commit.
        var isRepeated = m.Ballot == state.Shares.Of(m.Ballot.Node);
        var next = isRepeated ? state : state with { Shares = state.Shares.With(m) };
        return new(next, row, new Reply.CurrentEpoch(state.Epoch));
    }

    private static Step OnPrepare(ReplicaState state, Register? row, Request.Prepare m)
    {
        var promised = Promised(state, row, m.Key);

        // Promising a lower ballot would break the promise that a newer proposer relies on (rule R3).
        if (m.Ballot < promised) return new(state, row, new Reply.Rejected(promised));
        var (accepted, entry) = Current(state, row);

        // Cleared and erased entries count too, or the key could be given one of their revisions again (rule R14).
        var revision = Math.Max(row?.Entry?.HighestRevision ?? 0, state.Floor.Revision);
        var reply = new Reply.Promise(accepted, entry, revision) { Reconciled = state.Reconciled };
        if (m.Ballot == promised) return new(state, row, reply);
        return new(state, new Register(m.Ballot, row?.Accepted ?? Ballot.None, row?.Entry), reply);
    }

    private static Step OnAccept(ReplicaState state, Register? row, Request.Accept m)
    {
        if (m.Entry.Epoch != m.Epoch)
            throw new InvalidOperationException("An accept must carry the epoch of its entry.");

        // A duplicate is acknowledged even after a higher promise: a rejection would imply it was never stored.
        if (row is { } held && held.Accepted == m.Ballot) return new(state, row, Reply.Acceptance.Instance);
        var promised = Promised(state, row, m.Key);

        // A newer proposer builds on what this replica reported with its promise, and would overwrite this entry (R4).
        if (m.Ballot < promised) return new(state, row, new Reply.Rejected(promised));
        return new(state, new Register(m.Ballot, m.Ballot, m.Entry), Reply.Acceptance.Instance);
    }

    private static Reply OnConfirm(ReplicaState state, Register? row, Request.Confirm m)
    {
        var promised = Promised(state, row, m.Key);

        // Another term may have chosen a newer entry, which the proposer's read would miss (rule R10).
        return promised.Term == m.Term ? Reply.Confirmed.Instance : new Reply.Rejected(promised);
    }

    private static Reply.ReadAnswer OnRead(ReplicaState state, Register? row, Request.Read m)
    {
        var (accepted, entry) = Current(state, row);
        var promised = m.WithPromise ? Promised(state, row, m.Key) : (Ballot?)null;
        return new(accepted, accepted == m.Known ? null : entry) { Promised = promised };
    }

    /// <summary>
    /// The highest ballot that this replica has promised for a key: in its row (or the floor, without a row), for all
    /// keys (rule R74), or for all keys of its owner (rule R56).
    /// </summary>
    public static Ballot Promised(ReplicaState state, Register? row, Key key)
    {
        var promised = Ballot.Max(row?.Promised ?? state.Floor.Ballot, state.Seal);
        var hasValue = row?.Entry is { IsVacant: false } entry && entry.Epoch == ClearEpochs.Of(key, state.Epoch);
        return Ballot.Max(promised, state.Shares.Of(key, hasValue));
    }

    /// <summary>
    /// The accepted ballot and the entry that this replica reports for a row. An entry of an older epoch reads as
    /// absent (rule R23). A floor never counts as an accepted ballot (rule R2).
    /// </summary>
    private static (Ballot Accepted, Entry? Entry) Current(ReplicaState state, Register? row) =>
        row is { Entry: { } entry } held && entry.Epoch == state.Epoch
            ? (held.Accepted, entry)
            : (Ballot.None, null);
}
