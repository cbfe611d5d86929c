using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Support;

namespace OrleansKv.Replication.Hosts;

/// <summary>One message with a hostile number to one replica: the cluster keeps its data and serves.</summary>
[Tier(2)]
public sealed class ForgedNumberTests
{
    private const long Last = long.MaxValue;

    private static readonly Key Attacked = Key.From("k");
    private static readonly Ballot High = new(Last, NodeId.Parse("C"), 1, 1);
    private static readonly Ballot Usual = new(1000, NodeId.Parse("C"), 1, 1);

    public static TheoryData<string> Forged => [.. Requests.Keys];

    private static Dictionary<string, PeerRequest> Requests => new()
    {
        ["clear epoch"] = Protocol(new Request.InstallEpoch(Last)),
        ["clear epoch of a read"] = Protocol(new Request.Read(Attacked, Last, Ballot.None)),
        ["promise"] = Protocol(new Request.Prepare(Attacked, 1, High with { Seq = 0 })),
        ["accept"] = Protocol(new Request.Accept(Attacked, 1, High, Entry())),
        ["seq"] = Protocol(new Request.Accept(Attacked, 1, Usual with { Seq = Last }, Entry())),
        ["boot"] = Protocol(new Request.Accept(Attacked, 1, Usual with { Boot = Last }, Entry())),
        ["revision"] = Protocol(new Request.Accept(Attacked, 1, Usual, Entry(revision: Last))),
        ["base revision"] = Protocol(new Request.Accept(Attacked, 1, Usual, Entry(since: Last))),
        ["expiry"] = Protocol(new Request.Accept(Attacked, 1, Usual, Entry(expires: Last))),
        ["revision of an id"] = Protocol(new Request.Accept(Attacked, 1, Usual, Entry(applied: Last))),
        ["epoch of a status"] = new PeerRequest.News(NodeId.Parse("C"), new(true, 1, 1, 1, 1, Last, false)),
        ["clock of a status"] = new PeerRequest.News(NodeId.Parse("C"), new(true, 1, 1, 1, Last, 1, false)),
        ["change number"] = new PeerRequest.Changes(Last, 10) { ConfigurationEpoch = 1 },
        ["deadline"] = new PeerRequest.Forward(Attacked, null, Last),
        ["expiry of a change"] = new PeerRequest.Forward(
            Attacked, new Dispatch(Change.Set(new(1, 2), Bench.Text("v"), expiresAt: Last)), 1),
    };

    [Theory, MemberData(nameof(Forged))]
    public async Task A_number_that_no_cluster_reaches_is_refused(string what)
    {
        await using var cluster = await HostCluster.FormedAsync("A", "B", "C");
        await cluster.SetAsync("A", "k", "before");
        await using (var forger = await Forger.ConnectAsync(cluster, pretended: "C", victim: "A"))
        {
            var reply = Assert.IsType<PeerReply.Unreachable>(await forger.AskAsync(Requests[what]));
            Assert.Contains("out of range", reply.Reason, StringComparison.Ordinal);
        }
        foreach (var node in cluster.Hosts.Keys) Assert.Equal("before", await cluster.GetAsync(node, "k"));
        await ServesAsync(cluster);
    }

    /// <summary>It deletes everything, as a clear does; the cluster can be cleared and written to as before.</summary>
    [Fact]
    public async Task Counters_continue_above_the_highest_that_is_accepted()
    {
        await using var cluster = await HostCluster.FormedAsync("A", "B", "C");
        await using (var forger = await Forger.ConnectAsync(cluster, pretended: "C", victim: "A"))
        {
            var highest = cluster["A"].StoreTime.OwnUnixNow * 1000;
            var ballot = new Ballot(highest, NodeId.Parse("C"), 1, 0);
            var promised = await forger.AskAsync(Protocol(new Request.Prepare(Attacked, 1, ballot)));
            Assert.IsType<Reply.Promise>(Assert.IsType<PeerReply.Protocol>(promised).Reply);
            var installed = await forger.AskAsync(Protocol(new Request.InstallEpoch(highest)));
            Assert.Equal(new PeerReply.Protocol(new Reply.CurrentEpoch(highest)), installed);
        }
        await ServesAsync(cluster);
        Assert.True(cluster["A"].Services.Terms.Epoch > 1_000_000_000);
    }

    private static async Task ServesAsync(HostCluster cluster)
    {
        foreach (var node in cluster.Hosts.Keys)
        {
            // The outcome of a change that a clear overtakes at its own node is unknown.
            await Poll.UntilAsync(
                "all are in one epoch",
                () => cluster.Hosts.Values.DistinctBy(h => h.Services.Terms.Epoch).Count() == 1);
            foreach (var key in new[] { "k", $"new-{node}" })
            {
                Assert.IsType<Outcome.Committed>(await cluster.SetAsync(node, key, node));
                Assert.Equal(node, await cluster.GetAsync("B", key));
            }
            var clear = cluster[node].Store.ClearAsync(0, CancellationToken.None);
            Assert.IsType<Outcome.Committed>(await clear.AsTask().Soon());
        }
        Assert.Empty(cluster.Fatal);
    }

    private static PeerRequest.Protocol Protocol(Request request) => new(request) { ConfigurationEpoch = 1 };

    private static Entry Entry(long revision = 5, long since = 0, long expires = 0, long applied = 5) =>
        new(1, revision, Bench.Text("forged"), expires, since, [new AppliedChange(new(1, 2), applied, false, 0)]);
}
