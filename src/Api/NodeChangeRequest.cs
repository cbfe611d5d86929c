namespace OrleansKv.Api;

/// <summary>
/// The parsed query of POST /_/cluster: the nodes to add, remove or replace. A request that names no node cancels the
/// change in progress.
/// </summary>
/// <param name="Replace">The node that has a new disk.</param>
internal sealed record NodeChangeRequest(NodeId[] Add, NodeId[] Remove, NodeId? Replace = null)
{
    private const string Usage =
        "Name one change: ?add=D,E, ?remove=D,E, ?add=D&remove=A, ?replace=C for a new disk, or ?cancel.";

    public static Parsed<NodeChangeRequest> Parse(QueryText query)
    {
        var (add, remove) = (NodesIn(query, "add"), NodesIn(query, "remove"));
        var (replace, cancel) = (NodesIn(query, "replace"), query.Flag("cancel"));
        if ((add.Problem ?? remove.Problem ?? replace.Problem ?? cancel.Problem) is { } problem) return problem;
        return (add.Value!, remove.Value!, replace.Value!, cancel.Value) switch
        {
            ([], [], [var node], false) => new NodeChangeRequest([], [], node),
            ([], [], [], false) => Problems.BadRequest(Usage),
            ([], [], [], true) => new NodeChangeRequest([], []),
            (var added, var removed, [], false) when added.Intersect(removed).Any() => Problems.BadRequest(
                "A node cannot be both added and removed: for a new disk, use ?replace."),
            (var added, var removed, [], false) => new NodeChangeRequest(added, removed),
            _ => Problems.BadRequest(Usage),
        };
    }

    private static Parsed<NodeId[]> NodesIn(QueryText query, string parameter)
    {
        var given = query.Find(parameter);
        if (given.Problem is { } problem) return problem;
        var nodes = new SortedSet<NodeId>();
        foreach (var name in given.Value?.Split(',', StringSplitOptions.TrimEntries) ?? [])
            if (NodeId.TryParse(name, out var node)) nodes.Add(node);
            else return Problems.BadRequest($"'{parameter}' takes the letters of nodes, A to Z. {Usage}");
        return nodes.ToArray();
    }
}
