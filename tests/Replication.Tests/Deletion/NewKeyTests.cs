using OrleansKv.Consensus;
using OrleansKv.Replication.Support;

namespace OrleansKv.Replication.Deletion;

/// <remarks>docs/internals/protocol/owners.md, Share terms: rules R57 and R58, in the shell of the proposers.</remarks>
public sealed class NewKeyTests : IDisposable
{
    private static readonly NodeSet Voters = NodeSet.Of([new(1), new(2), new(3)]);

    private static readonly Key Mine = Enumerable.Range(0, 100).Select(i => Key.From($"k{i}"))
        .First(key => Rendezvous.Owner(key.Text, Voters.ToArray()) == new NodeId(1));

    private readonly ThreeReplicas _three = new();

    public NewKeyTests() => _three.Services.OwnShare.Term =
        new(new(_three.Epoch, _three.NewTerm(), Voters), _three.ConfigurationEpoch, revision: 0);

    public void Dispose() => _three.Dispose();

    [Fact]
    public async Task A_new_key_begins_without_a_prepare()
    {
        Assert.IsType<Outcome.Committed>(await _three.SetAsync(Mine));
        await Poll.UntilAsync("the own replica has stored it", () => _three.Row(0, Mine) is not null);
        Assert.True(_three.Row(0, Mine)!.Accepted.IsClaimed);
    }

    /// <summary>It may refuse all others, too, and each would need a repair.</summary>
    [Fact]
    public async Task A_refusal_puts_the_share_term_in_doubt_even_if_it_comes_after_the_key_is_committed()
    {
        var higher = new Request.PrepareShare(_three.Epoch, new(99, new(1), 1, 0), Voters);
        await _three.HandleAsync(2, higher);
        _three.Delay(2);
        Assert.IsType<Outcome.Committed>(await _three.SetAsync(Mine));
        Assert.False(_three.Services.OwnShare.Term!.IsDoubted);
        _three.Mend(2);
        await Poll.UntilAsync("the share term is doubted", () => _three.Services.OwnShare.Term.IsDoubted);
    }
}
