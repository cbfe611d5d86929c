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
        var proposer = new Proposer(Key.From("k"), 3, new Terms(), new Random(seed), ProposerTiming.Default);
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

    private sealed class Terms : ITermSource
    {
        private uint _counter = 10;

        public long Epoch => 1;

        public long ConfigurationEpoch => 1;

        public Ballot NewTerm() => new(_counter++, new(1), 1, 0);

        public void Observe(Ballot ballot)
        {
        }
    }
}
