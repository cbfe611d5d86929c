using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Support;
using OrleansKv.Storage;
using OrleansKv.TestKit.Stores;

namespace OrleansKv.Replication.Integrity;

/// <remarks>Over real stores: VerificationTests.</remarks>
public sealed class ReplicaComparisonTests
{
    [Theory, Tier(2)]
    [InlineData(0)]
    [InlineData(499)]
    [InlineData(700)]
    [InlineData(1199)]
    public async Task A_comparison_that_begins_in_the_middle_compares_each_key_once(int start)
    {
        var bench = new Bench();
        var starts = new List<string?>();
        using var folder = new TempFolder();
        using var store = RocksStore.Open(folder.Path, Samples.A);
        store.PutAll(Samples.Keys(1200), 1, "x");
        foreach (var link in bench.Links)
            link.Instead = request =>
            {
                var digest = Assert.IsType<PeerRequest.Digest>(request);
                starts.Add(digest.After);
                return new PeerReply.Digest(1, store.Digest(digest.After, digest.UpTo));
            };
        var comparison = new ReplicaComparison(
            bench.Role, bench.Replicas, bench.Clock, (_, _) => Task.FromResult(true), 1)
        { Rate = 1L << 40 };
        await comparison.RunAsync(Samples.Key(start).Text, default).Soon();
        Assert.Equal(Samples.Key(start).Text, starts[0]);
        Assert.Equal(1200, comparison.Status(default).Keys);
    }

    /// <summary>Each entry is compared with those at the same place of the other answers.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task An_answer_without_one_entry_for_each_key_ends_the_comparison(int entries)
    {
        var bench = new Bench();
        var keys = new[] { Key.From("a"), Key.From("b") };
        foreach (var link in bench.Links)
            link.Instead = request => request switch
            {
                PeerRequest.Digest => new PeerReply.Digest(1, new(null, 2, link.Node.Number, 0)),
                PeerRequest.Scan => new PeerReply.Scan(keys),
                PeerRequest.Copies => new PeerReply.Copies(
                    1, new Dictionary<NodeId, long>(), new StoredCopy[link.Node == Bench.A ? keys.Length : entries]),
                _ => null,
            };
        var comparison = new ReplicaComparison(
            bench.Role, bench.Replicas, bench.Clock, (_, _) => Task.FromResult(true), 2)
        { Rate = 1 << 20 };
        var error = await Assert.ThrowsAsync<IOException>(() => comparison.RunAsync(null, default).Soon());
        Assert.Contains("answered for different keys", error.Message, StringComparison.Ordinal);
    }
}
