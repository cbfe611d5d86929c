using OrleansKv.Consensus;

namespace OrleansKv.Simulation;

/// <summary>
/// An accept begins a key: A and B refuse it, C stores it, and the answer of C is lost. Then the key is deleted and
/// erased, so only the floors of A and B show that it had values. Random runs are too rare to meet this.
/// </summary>
internal static class LostAnswer
{
    /// <returns>Null when the change is not applied again, as it should be.</returns>
    public static string? Check(int seed)
    {
        var refused = new Reply.Rejected(new(7, new(3), 1, 0));
        var proposer = new Proposer(Key.From("k"), new CountedTerms(), new Random(seed), ProposerTiming.Default);
        proposer.Submit(new(Change.Set(new(1, 1), Attempt.ValueOf(1)), long.MaxValue), 0);
        Answer(Next(), new Reply.Promise(Ballot.None, null, 0));
        var first = Next();
        Answer(first, refused);
        proposer.Receive(new(3), first.Round, new Reply.Unreachable("lost"), 0);
        proposer.Tick(proposer.WakeAt);
        Answer(Next(), new Reply.Promise(Ballot.None, null, 5));
        if ((first.Request, Next().Request) is not (Request.Accept once, Request.Accept again))
            return "the scenario has changed";
        return again.Entry.IsTombstone
            ? null
            : $"a change was applied at {once.Entry.Revision} and at {again.Entry.Revision}";

        Effect.Broadcast Next() => proposer.TakeEffects().OfType<Effect.Broadcast>().Single();

        void Answer(Effect.Broadcast asked, Reply reply)
        {
            proposer.Receive(new(1), asked.Round, reply, 0);
            proposer.Receive(new(2), asked.Round, reply, 0);
        }
    }
}

/// <summary>The terms of node A, from counter 10 on.</summary>
internal sealed class CountedTerms : ITermSource
{
    private uint _counter = 10;

    public long Epoch { get; init; } = 1;

    public Quorum Quorum { get; } = Quorum.Of(NodeSet.First(3), 1);

    public Ballot NewTerm() => new(_counter++, new(1), 1, 0);

    public void Observe(Ballot ballot)
    {
    }
}

/// <summary>
/// An entry remembers one id. P's change reached A only at revision 1, then, proposed again, no replica at 2; R
/// took it over at A and added z at 2, which pushed it out: since is 1. By the last revision, 2, P would
/// apply it again. Random runs are too rare to meet this.
/// </summary>
internal static class LowestRevision
{
    private static readonly Change Put = NewPut(1);

    /// <returns>Null when the change is unknown, as it should be.</returns>
    public static string? Check(int seed)
    {
        var proposal = new Proposal(Put, long.MaxValue);
        var atA = Send(Entry.Unwritten(seed, 0), proposal);
        var atB = Send(Entry.Unwritten(seed, 0), new(NewPut(2), long.MaxValue));
        var nowhere = Send(atB, proposal);
        var chosen = Send(atA, new(NewPut(3), long.MaxValue));
        if ((nowhere.Revision, chosen.Revision, chosen.Since) != (2, 2, 1)) return "the scenario has changed";

        var again = Batch.Apply(chosen, [proposal], remembered: 1);

        return again.Items[0].Result is Outcome.Unknown && !again.IsAltered
            ? null
            : $"{Put.Id} was applied at 1 and at {again.Entry.Revision}";
    }

    private static Change NewPut(int number) => Change.Set(new(1, (ulong)number), Attempt.ValueOf(number));

    private static Entry Send(Entry start, Proposal proposal)
    {
        var batch = Batch.Apply(start, [proposal], remembered: 1);
        batch.MarkSent();
        return batch.Entry;
    }
}

/// <summary>
/// An entry is chosen at A and C; a clear has reached C only, so it has not taken effect. Whoever counts what
/// C says under the new epoch together with B, who never had the key, takes the entry for gone.
/// </summary>
internal static class MixedEpochs
{
    private static readonly Key Key = Key.From("k");

    /// <returns>Null when C's answer is not counted under the old epoch.</returns>
    public static string? Check(int seed)
    {
        var atB = ReplicaState.Initial;
        var ballot = new Ballot(seed, new(1), 1, 1);
        var put = Change.Set(new(1, 1), Attempt.ValueOf(1));
        var entry = Batch.Apply(Entry.Unwritten(1, 0), [new(put, long.MaxValue)]).Entry;
        var held = Acceptor.On(ReplicaState.Initial, null, new Request.Accept(Key, 1, ballot, entry)).Row;
        var atC = Acceptor.On(ReplicaState.Initial, held, new Request.InstallEpoch(2)).State;

        var tally = new ReadTally(Quorum.Of(NodeSet.First(3), 1));
        var read = new Request.Read(Key, 1, Ballot.None);
        tally.Add(new(2), Acceptor.On(atB, null, read).Reply);
        tally.Add(new(3), Acceptor.On(atC, held, read).Reply);
        if (tally.Verdict == ReadVerdict.Chosen) return "a chosen entry was read as absent before the clear";

        var prepare = new Request.Prepare(Key, 1, ballot with { Counter = seed + 1, Seq = 0 });
        return Acceptor.On(atC, held, prepare).Reply is Reply.Promise { Entry: null }
            ? "a chosen entry was not promised before the clear"
            : null;
    }
}
