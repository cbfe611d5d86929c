using OrleansKv.Replication.Support;

namespace OrleansKv.Replication.Proposing;

/// <summary>A key moves to another node and back, as it does during a rolling restart.</summary>
public sealed class StaleTermTests : IDisposable
{
    private static readonly Key Moved = Key.From("moved");

    private readonly ThreeReplicas _three = new();

    public void Dispose() => _three.Dispose();

    [Fact]
    public async Task A_node_that_gets_a_busy_key_back_knows_the_outcome_although_a_replica_is_slow()
    {
        Assert.IsType<Outcome.Committed>(await _three.SetAsync(Moved));
        using var other = _three.NewProposer(Moved);
        _three.Delay(2);
        for (var i = 0; i < 2 * Limits.AppliedChanges; i++)
        {
            var change = Change.Set(_three.Ids.Next(), Support.Bench.Text("other"));
            Assert.IsType<Outcome.Committed>((await other.ProposeAsync(change, _three.Clock.Deadline))
                .Result);
        }
        Assert.IsType<Outcome.Committed>(await _three.SetAsync(Moved));
    }
}
