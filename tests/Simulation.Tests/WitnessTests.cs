using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;
using OrleansKv.Simulation.Shells;

namespace OrleansKv.Simulation;

/// <summary>The witness must know every entry that a proposer knows to be chosen, or it raises false alarms.</summary>
public sealed class WitnessTests
{
    /// <summary>A proposes to itself and to B. One of them gets a later accept too, and stores only that.</summary>
    [Theory]
    [InlineData("A", 0), InlineData("B", 0), InlineData("B", 20)]
    public void An_accept_counts_although_another_replaces_it_in_the_same_commit(string replacedAt, int replyDelay)
    {
        Assert.Null(TransactionScript.Play(TransactionScript.Plan, Scenario));

        void Scenario(TransactionScript s)
        {
            var node = s.World.Node(NodeId.Parse(replacedAt));
            var first = new Request.Accept(s.X, 1, new(999, s.A.Id, 1, 1), new(1, 9, Attempt.ValueOf(1), 0, 9, []));
            var second = new Request.Accept(s.X, 1, first.Ballot.Next(), first.Entry with { Revision = 10 });
            var written = new List<Ballot?>();
            s.World.HidesChanges = true;
            s.World.DelaysReply = _ => replyDelay;
            node.Disk.Writing = batch => written.Add(batch.Rows.GetValueOrDefault(s.X)?.Accepted);

            // Both accepts wait for a slow commit of another key.
            node.Disk.HangsFor = 50;
            Send(s, node, new Request.Prepare(s.Y, 1, first.Ballot.Term));
            s.Pass(10);
            Send(s, s.A, first);
            Send(s, s.B, first);
            Send(s, node, second);
            s.Pass(200);

            Assert.Equal([second.Ballot], written.OfType<Ballot>());
            Assert.Equal(first.Entry, s.World.Witness.Latest(s.X));
        }
    }

    private static void Send(TransactionScript s, ShellNode to, Request request) => s.A.Process!.Run(() =>
    {
        var replicas = s.A.Host!.Replicas;
        var message = new PeerRequest.Protocol(request) { ConfigurationEpoch = replicas.Quorum.ConfigurationEpoch };
        replicas.LinksOf(replicas.Quorum).Single(link => link.Node == to.Id).Send(message, _ => { });
    });
}
