using OrleansKv.Cli.Local;

namespace OrleansKv.Cli.Nodes;

/// <summary>What 'kv node' asks of a cluster. Without any node, it cancels the change in progress.</summary>
/// <param name="Replace">The node that has a new disk.</param>
internal sealed record NodeChange(IReadOnlyList<string> Add, IReadOnlyList<string> Remove, string? Replace = null)
{
    public static readonly NodeChange Cancel = new([], []);

    public bool IsCancel => Add.Count + Remove.Count == 0 && Replace is null;

    /// <summary>The nodes that must run with an empty disk.</summary>
    public IReadOnlyList<string> Joining => Replace is null ? Add : [Replace];

    public KvRequest Request => new(HttpMethod.Post, "/_/cluster?" + this switch
    {
        { IsCancel: true } => "cancel",
        { Replace: { } node } => $"replace={node}",
        { Remove.Count: 0 } => $"add={string.Join(',', Add)}",
        { Add.Count: 0 } => $"remove={string.Join(',', Remove)}",
        _ => $"add={string.Join(',', Add)}&remove={string.Join(',', Remove)}",
    });

    /// <param name="letterOf">Turns a host into the letter of its node.</param>
    /// <exception cref="CliException">A node is both added and removed.</exception>
    public NodeChange WithLetters(Func<string, string> letterOf)
    {
        string[] Letters(IEnumerable<string> names) =>
            [.. names.Select(letterOf).Distinct().Order(StringComparer.Ordinal)];
        var (add, remove) = (Letters(Add), Letters(Remove));
        return add.Intersect(remove).FirstOrDefault() is { } both
            ? throw CliException.Usage(
                $"{both} cannot be added instead of itself: for a new disk, use 'kv node replace {both}'.")
            : new(add, remove, Replace is null ? null : letterOf(Replace));
    }

    public string[] VotersAfter(IEnumerable<string> voters) =>
        [.. voters.Union(Add).Except(Remove).Order(StringComparer.Ordinal)];

    /// <summary>Whether the cluster status shows this change as complete.</summary>
    public bool IsDoneIn(ClusterStatus status) =>
        status.Change is null && Add.All(status.HasMember) && !Remove.Any(status.HasMember)
        && (Replace is null
            || status.Nodes.Any(node => node.Node == Replace && node is { Voter: true, State: not "joining" }));
}
