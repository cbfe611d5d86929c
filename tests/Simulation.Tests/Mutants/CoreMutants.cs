using OrleansKv.Consensus;

namespace OrleansKv.Simulation.Mutants;

/// <summary>Wrong readings of the protocol itself: acceptor, quorums, adoption, terms, reads.</summary>
internal static class CoreMutants
{
    public const string NewerEpoch = "{ Epoch = Math.Max(state.Epoch, request.Epoch) }";

    public static IEnumerable<Mutant> All =>
    [
        new("a quorum of one", 50, new Edit(
            typeof(Quorum), "MajorityOf", "(voters / 2) + 1", "1")),
        new("an accept lowers the promise", 100, new Edit(
            typeof(Acceptor), "OnAccept",
            """
            if (m.Ballot < promised) return new(state, row, new Reply.Rejected(promised));
            return
            """,
            "return")),
        new("the first accepted entry is adopted, not the highest", 200, new Edit(
            typeof(AdoptedEntry), "Add", "!reported.IsPreferredTo(_best)",
            "!Accepted.IsNone || promise.Accepted.IsNone")),
        new("nothing is adopted", 50, new Edit(
            typeof(AdoptedEntry), "Add", "Entry = promise.Entry;", "Entry = null;")),
        new("the base revision comes from the adopted entry only", 1000, new Edit(
            typeof(AdoptedEntry), "Add", "promise.Revision)", "promise.Entry?.Revision ?? 0)")),
        new("two proposers resume one parked term", 1000, new Edit(
            typeof(ParkedTerms), "TryTake", "_newer.Remove(term) || _older.Remove(term)",
            "_newer.Contains(term) || _older.Contains(term)"))
        {
            Theme = "handovers",
        },
        new("a term is resumed although its last accept may not be chosen", 1000, new Edit(
            typeof(ParkedTerms), "TryTake", "return TryTake(last, configuration) ?",
            "return TryTake(last, configuration) || true ?")),
        new("a busy proposer parks its term", 1000, new Edit(
            typeof(Proposer), "Park", "IsIdle && !_isContested && _chosen?.Epoch == _epoch",
            "!_ballot.IsNone && _phase != Phase.Preparing")),
        new("a read trusts one replica", 100, new Edit(
            typeof(ReadTally), "Count", "if (!quorum.IsMet(HoldersOf(answer.Accepted))) return;", "")),
        new("a read takes the newest of a majority with unequal ballots", 400,
            new Edit(
                typeof(ReadTally), "Count", "HoldersOf(answer.Accepted)", "NodeSet.Of(_answers.Select(a => a.From))"),
            new Edit(typeof(ReadTally), "Count", "Entry = entry;", "Entry = _answers.MaxBy(a => a.Accepted).Entry;")),
        new("an absent key answers its floor as accepted", 1000, new Edit(
            typeof(Acceptor), "Current", ": (Ballot.None, null);",
            """
            : row is null && !state.Floor.Ballot.IsNone
                    ? (state.Floor.Ballot, Entry.Unwritten(state.Epoch, state.Floor.Revision))
                    : (Ballot.None, null);
            """)),
        new("an erased row's promise is forgotten", 1000, new Edit(
            typeof(Acceptor), "Erase", "Ballot.Max(row.Promised, row.Accepted)", "row.Accepted")),
        new("an erased row's revision is forgotten", 1000, new Edit(
            typeof(Acceptor), "Erase", "Math.Max(state.Floor.Revision, row.Entry?.HighestRevision ?? 0)",
            "state.Floor.Revision")),
        new("a row is erased although it changed", 1000, new Edit(
            typeof(Acceptor), "Erase",
            "if (row.Accepted != accepted) return new(state, row, new Reply.Rejected(row.Promised));",
            "")),
        new("promises of different epochs are counted together", 1,
            new Edit(
                typeof(Acceptor), "Decide", "if (request.Epoch < state.Epoch)",
                "if (request.Epoch < state.Epoch && request is not Request.Prepare)"),
            new Edit(typeof(Acceptor), "Decide", "{ Epoch = request.Epoch }", NewerEpoch))
        {
            Check = typeof(MixedEpochs).FullName!,
        },
        new("reads of different epochs are counted together", 1,
            new Edit(
                typeof(Acceptor), "Decide", "if (request.Epoch < state.Epoch)",
                "if (request.Epoch < state.Epoch && request is not Request.Read)"),
            new Edit(typeof(Acceptor), "Decide", "{ Epoch = request.Epoch }", NewerEpoch))
        {
            Check = typeof(MixedEpochs).FullName!,
        },
        new("the same ballot is sent again under the new epoch", 1000, new Edit(
            typeof(Proposer), "Lost",
            """
            private void Lost(long now)
            {
            """,
            """
            private void Lost(long now)
            {
                if (_phase == Phase.Accepting && _newerEpoch > _epoch)
                {
                    _epoch = _newerEpoch;
                    _accepting = _accepting! with { Epoch = _epoch, Entry = _accepting.Entry with { Epoch = _epoch } };
                    Start(Phase.Accepting, _accepting, now);
                    return;
                }
            """)),
        new("an entry of an older epoch is current", 400,
            new Edit(typeof(Acceptor), "Current", "entry } held && entry.Epoch == state.Epoch", "entry } held"),
            new Edit(
                typeof(Proposer), "WriteAfterPrepare", "adopted ?? Entry.",
                "(adopted is null ? null : adopted with { Epoch = _epoch }) ?? Entry.")),
        new("a confirm right after a prepare", 1000, new Edit(
            typeof(Proposer), "WriteAfterPrepare", "var isFirst =",
            """
            if (!_batch.IsAltered)
            {
                _chosen = start;
                Start(Phase.Confirming, new Request.Confirm(key, _epoch, _ballot.Term), now);
                return;
            }
            var isFirst =
            """)),
        new("a result without proof after a prepare", 1000, new Edit(
            typeof(Proposer), "WriteAfterPrepare", "var isFirst =",
            """
            if (!_batch.IsAltered)
            {
                _chosen = start;
                CompleteBatch();
                DropTerm();
                Begin(now);
                return;
            }
            var isFirst =
            """)),
        new("a cached entry is relabeled with the new epoch", 1000, new Edit(
            typeof(Proposer), "Begin", "var isVoid =",
            """
            if (_chosen is not null) (_epoch, _chosen) = (epoch, _chosen with { Epoch = epoch });
            var isVoid =
            """)),
        new("a higher promise at a minority is ignored", 1000, new Edit(
            typeof(Proposer), "Observe", "_isContested |= promised > _ballot;", "")),
        new("an accept whose answer is lost counts as refused", 1, new Edit(
            typeof(Proposer), "IsRefusal", "Reply.Unreachable { WasSent: false }", "Reply.Unreachable"))
        {
            Check = typeof(LostAnswer).FullName!,
        },
        new("the next seq of an unresolved term", 1000,
            new Edit(
                typeof(Proposer), "_replaced", "private Entry? _replaced;",
                """
                private Entry? _replaced;
                private Entry? _previous;
                """),
            new Edit(typeof(Proposer), "Accept", "_chosen = null;", "(_previous, _chosen) = (_chosen, null);"),
            new Edit(
                typeof(Proposer), "Lost",
                "DropTerm();",
                """
                if (_phase == Phase.Accepting && _previous is not null) _chosen = _previous;
                else DropTerm();
                """)),
    ];
}
