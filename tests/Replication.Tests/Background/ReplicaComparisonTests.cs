using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Support;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Background;

/// <remarks>Over real stores: VerificationTests.</remarks>
public sealed class ReplicaComparisonTests
{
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
        var comparison = new ReplicaComparison(bench.Cluster, (_, _) => Task.FromResult(true), 2) { Rate = 1 << 20 };
        var error = await Assert.ThrowsAsync<IOException>(() => comparison.RunAsync(CancellationToken.None).Soon());
        Assert.Contains("answered for other keys", error.Message, StringComparison.Ordinal);
    }
}
