using OrleansKv.Consensus;

namespace OrleansKv.Replication.Replicas;

/// <summary>
/// The highest term that each node has asked this replica to promise, since the process started. The survivors of a
/// node end its terms up to that one (rule R190).
/// </summary>
internal sealed class PreparedTerms
{
    /// <summary>The ballot counter of each node, by its number. Only the replica's writer thread changes it.</summary>
    private readonly long[] _counters = new long[NodeId.Last + 1];

    /// <summary>Notes the term of a prepare, and ignores any other request.</summary>
    public void Note(Request request)
    {
        if (request is Request.Prepare prepare) Note(prepare.Ballot);
        else if (request is Request.PrepareShare share) Note(share.Ballot);
    }

    /// <returns>0 if the node has prepared nothing here.</returns>
    public long HighestCounterOf(NodeId node) => Volatile.Read(ref _counters[node.Number]);

    private void Note(Ballot term) =>
        Volatile.Write(ref _counters[term.Node.Number], Math.Max(term.Counter, _counters[term.Node.Number]));
}
