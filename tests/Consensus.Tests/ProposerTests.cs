using OrleansKv.Consensus.Tests.Scripting;

namespace OrleansKv.Consensus.Tests;

/// <remarks>CASPaxos, section 2.2; docs/internals/protocol/registers.md, rules R6 to R14.</remarks>
public sealed class ProposerTests
{
    private static readonly Value X = Notation.Value("x")!;

    [Fact]
    public void The_operation_after_the_last_that_may_wait_is_refused_as_not_applied()
    {
        var proposer = New(seed: 1);
        for (var i = 0; i < Limits.ProposerQueue; i++) proposer.Submit(new(null, long.MaxValue), 0);
        Assert.Single(proposer.TakeEffects());
        proposer.Submit(new(null, long.MaxValue), 0);
        var refused = Assert.IsType<Effect.Complete>(Assert.Single(proposer.TakeEffects()));
        Assert.IsType<Outcome.NotApplied>(refused.Result);
        Assert.Equal(Limits.ProposerQueue, proposer.Pending);
    }

    [Fact]
    public void Lost_rounds_back_off_at_random_longer_each_time_up_to_a_limit()
    {
        var timing = new ProposerTiming(RoundTimeout: 100, MinBackOff: 4, MaxBackOff: 50);
        var firsts = new HashSet<long>();
        for (var seed = 0; seed < 100; seed++)
        {
            var proposer = New(seed, timing);
            var now = 0L;
            proposer.Submit(new(null, long.MaxValue), now);
            for (var failure = 1; failure < 20; failure++)
            {
                proposer.Tick(now = proposer.WakeAt);
                var wait = proposer.WakeAt - now;
                var limit = Math.Min(timing.MaxBackOff, timing.MinBackOff << failure);
                Assert.InRange(wait, timing.MinBackOff, limit);
                if (failure == 1) firsts.Add(wait);
                proposer.Tick(now = proposer.WakeAt);
            }
        }
        Assert.True(firsts.Count > 1);
    }

    [Fact]
    public void A_proposer_without_work_needs_no_wake_up()
    {
        var proposer = New(seed: 1);
        Assert.Equal((long.MaxValue, true), (proposer.WakeAt, proposer.IsIdle));
        proposer.Submit(new(null, deadline: 30), 0);
        Assert.Equal((30, false), (proposer.WakeAt, proposer.IsIdle));
    }

    [Fact]
    public void Effects_are_handed_out_once()
    {
        var proposer = New(seed: 1);
        proposer.Submit(new(null, long.MaxValue), 0);
        Assert.Single(proposer.TakeEffects());
        Assert.Empty(proposer.TakeEffects());
    }

    [Fact]
    public void A_single_voter_is_its_own_majority()
    {
        var proposer = new Proposer(Key.From("k"), new Terms(1), new Random(1), ProposerTiming.Default);
        var change = new Proposal(Change.Set(new(0, 1), X), long.MaxValue);
        proposer.Submit(change, 0);
        var replica = new ScriptedReplica();
        Outcome? result = null;
        for (var effects = proposer.TakeEffects(); effects.Count > 0; effects = proposer.TakeEffects())
            foreach (var effect in effects)
                if (effect is Effect.Broadcast sent)
                    proposer.Receive(new(1), sent.Round, replica.On(sent.Request), 0);
                else
                    result = ((Effect.Complete)effect).Result;
        Assert.Equal(new Outcome.Committed(1, true), result);
    }

    /// <remarks>docs/internals/protocol/nodes.md, rule R45.</remarks>
    [Fact]
    public void A_term_is_void_when_the_configuration_changes()
    {
        var terms = new Terms(1);
        var proposer = new Proposer(Key.From("k"), terms, new Random(1), ProposerTiming.Default);
        var replica = new ScriptedReplica();
        Assert.Equal([("Prepare", 1), ("Accept", 1)], Write(1));
        Assert.Equal([("Accept", 1)], Write(2));
        terms.ConfigurationEpoch = 2;
        Assert.Equal([("Prepare", 2), ("Accept", 2)], Write(3));

        List<(string, long)> Write(ulong id)
        {
            var sent = new List<(string, long)>();
            proposer.Submit(new Proposal(Change.Set(new(0, id), X), long.MaxValue), 0);
            for (var effects = proposer.TakeEffects(); effects.Count > 0; effects = proposer.TakeEffects())
                foreach (var broadcast in effects.OfType<Effect.Broadcast>())
                {
                    sent.Add((broadcast.Request.GetType().Name, broadcast.Quorum.ConfigurationEpoch));
                    proposer.Receive(new(1), broadcast.Round, replica.On(broadcast.Request), 0);
                }
            return sent;
        }
    }

    private static Proposer New(int seed, ProposerTiming? timing = null) =>
        new(Key.From("k"), new Terms(3), new Random(seed), timing ?? ProposerTiming.Default);

    private sealed class Terms(int voters) : ITermSource
    {
        private readonly TermAllocator _allocator = new(new(1), () => 1);

        public long Epoch => 1;

        public long ConfigurationEpoch { get; set; } = 1;

        public Quorum Quorum => Quorum.Of(NodeSet.First(voters), ConfigurationEpoch);

        public Ballot NewTerm() => _allocator.NewTerm();

        public void Observe(Ballot ballot) => _allocator.Observe(ballot);
    }
}
