using System.Numerics;

namespace OrleansKv.Consensus;

/// <summary>A set of nodes: the bit of a node is 1 shifted by its number.</summary>
public readonly record struct NodeSet(uint Bits)
{
    public static NodeSet Of(IEnumerable<NodeId> nodes) =>
        new(nodes.Aggregate(0u, (bits, node) => bits | (1u << node.Number)));

    public int Count => BitOperations.PopCount(Bits);

    public NodeSet With(NodeId node) => new(Bits | (1u << node.Number));

    public bool Contains(NodeId node) => (Bits & (1u << node.Number)) != 0;

    public NodeId[] ToArray()
    {
        var nodes = new NodeId[Count];
        var count = 0;
        for (byte number = 0; number < 32; number++)
            if (Contains(new(number)))
                nodes[count++] = new(number);
        return nodes;
    }
}
