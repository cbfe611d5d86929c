using System.Collections.Concurrent;
using OrleansKv.Client;
using OrleansKv.Cluster.Tests.Support;
using OrleansKv.Consensus;
using OrleansKv.Grains;

namespace OrleansKv.Cluster.Tests.Silos;

/// <summary>However many keys are used, few grains are active; callers notice no difference.</summary>
[Collection(SiloCollection.Name)]
public sealed class ActiveKeysTests(SiloCluster cluster) : SiloTest(cluster)
{
    private const int Many = 6 * SiloCluster.MostActive;
    private static readonly ParallelOptions Eight = new() { MaxDegreeOfParallelism = 8 };

    [Fact]
    public async Task A_silo_keeps_no_more_grains_than_its_bound()
    {
        var keys = Enumerable.Range(0, Many).Select(_ => Cluster.NewKey()).ToArray();
        var revisions = new ConcurrentDictionary<string, long>();
        foreach (var (turn, text) in new[] { "first", "second" }.Index())
            await Parallel.ForEachAsync(keys, Eight, async (key, _) =>
            {
                // Even in this flood, the second change of a turn activates the grain.
                for (var change = 0; change < 2; change++)
                {
                    var known = revisions.TryGetValue(key, out var at) ? Condition.At(at) : Condition.Absent;
                    var result = await Cluster.Nodes[turn].SetAsync(key, text, known);
                    revisions[key] = Assert.IsType<WriteResult.Committed>(result).Revision;
                }
            });
        foreach (var key in keys.Take(50)) Assert.Equal("second", await Cluster.Nodes[0].TextAsync(key));
        await Poll.UntilAsync("the grains above the bound are gone", AreFew);
        Assert.All(Cluster.Nodes, node => Assert.InRange(node.Host.Proposers.Cache.Grains, 1, SiloCluster.MostActive));
    }

    [Fact]
    public async Task A_key_gets_its_grain_with_its_first_change()
    {
        var key = Cluster.NewKey();
        await SiloCluster.RefillActivationsAsync();
        await Cluster.Store.Client.SetStringAsync(key, "first");
        Assert.Equal([Cluster.Owner(key)], await Cluster.ActivationsAsync(key));
    }

    [Fact]
    public async Task A_scan_evicts_no_busy_key()
    {
        var owner = Cluster.Nodes[0];
        var key = Cluster.NewKey(owner.Id);
        await owner.SetThroughGrainAsync(key, "busy");
        for (var i = 0; i < Many; i++)
        {
            await owner.TextAsync(Cluster.NewKey(owner.Id));
            Assert.True(owner.Host.Proposers.Cache.Contains(Key.From(key)));
            if (i % 10 == 0) await owner.TextAsync(key);
        }
    }

    [Fact]
    public async Task Transactions_activate_no_grain_and_one_that_is_active_sees_their_writes()
    {
        var (idle, active, client) = (Cluster.NewKey(), Cluster.NewKey(), Cluster.Store.Client);
        await Cluster.Nodes[0].SetThroughGrainAsync(active, "0");
        var both = new Transaction().Then(new BatchOperation.Increment(idle), new BatchOperation.Increment(active));
        for (var i = 0; i < 5; i++) await client.TransactAsync(both);
        Assert.Empty(await Cluster.ActivationsAsync(idle));
        foreach (var node in Cluster.Nodes)
            Assert.Equal(("5", "5"), (await node.TextAsync(idle), await node.TextAsync(active)));
    }

    [Fact]
    public async Task The_grain_after_an_evicted_one_needs_no_prepare()
    {
        var owner = Cluster.Nodes[1];
        await Poll.UntilAsync("the owner has prepared its share", () => HasShareTerm(owner));
        // Any node may repair a key under a ballot of its own, after which the owner does need a prepare.
        await Poll.UntilAsync("a key is written under a claim", () => IsClaimedAfterEvictionAsync(owner));
    }

    private async Task<bool> IsClaimedAfterEvictionAsync(SiloNode owner)
    {
        var key = Cluster.NewKey(owner.Id);
        await owner.SetThroughGrainAsync(key, "before");
        await Cluster.ReplicatedAsync(key);
        var before = await StoredAsync(owner, key, Ballot.None);
        for (var others = 0; (await Cluster.ActivationsAsync(key)).Count > 0; others++)
        {
            Assert.True(others < Many, "the grain never went");
            await owner.SetThroughGrainAsync(Cluster.NewKey(owner.Id), "another");
        }
        await owner.SetAsync(key, "after");
        return (await StoredAsync(owner, key, before)).IsClaimed;
    }

    /// <summary>After a start, and after the clear of another test, each key needs a prepare for a moment.</summary>
    private bool HasShareTerm(SiloNode node) =>
        node.Host.Services.OwnShare.Term is { Request.Scope: ShareScope.AllKeys } share
        && Cluster.Nodes.All(any => share.IsValid(any.Host.Services.Terms));

    /// <summary>Its own replica need not be among the majority that answered first.</summary>
    private static async Task<Ballot> StoredAsync(SiloNode node, string key, Ballot above)
    {
        Ballot Accepted() => node.Host.Replica.Store.Read(Key.From(key))?.Accepted ?? Ballot.None;
        await Poll.UntilAsync("the node has stored it", () => Accepted() > above);
        return Accepted();
    }

    private async Task<bool> AreFew()
    {
        var all = await Cluster.Nodes[0].Grains.GetGrain<IManagementGrain>(0).GetDetailedGrainStatistics();
        var silos = all.Where(s => s.GrainId.Type == StoreGrainTypes.Key).CountBy(s => s.SiloAddress).ToArray();
        return silos.Length == Cluster.Nodes.Count && silos.All(s => s.Value <= SiloCluster.MostActive);
    }
}
