using System.Numerics;

namespace OrleansKv.Consensus;

/// <summary>A set of nodes as a bit mask, in which bit n stands for node number n.</summary>
internal readonly record struct NodeSet(uint Bits)
{
    public static NodeSet Of(IEnumerable<NodeId> nodes) =>
        new(nodes.Aggregate(0u, (bits, node) => bits | (1u << node.Number)));

    public static NodeSet Of(NodeId node) => new(1u << node.Number);

    /// <summary>The set of the first nodes by name: A, B and so on.</summary>
    public static NodeSet First(int count) => new(((1u << count) - 1) << 1);

    public bool IsEmpty => Bits == 0;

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

    public NodeSet Where(Func<NodeId, bool> holds) => Of(ToArray().Where(holds));

    public static NodeSet operator |(NodeSet a, NodeSet b) => new(a.Bits | b.Bits);

    public static NodeSet operator &(NodeSet a, NodeSet b) => new(a.Bits & b.Bits);

    public static NodeSet operator -(NodeSet a, NodeSet b) => new(a.Bits & ~b.Bits);

    /// <returns>The names in order, such as "A,B,C".</returns>
    public override string ToString() => string.Join(',', ToArray());
}
