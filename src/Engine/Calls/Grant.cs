namespace OrleansKv.Engine;

/// <summary>What a request needs: a role, and a key or all keys with a prefix.</summary>
/// <param name="Keys">The key, or the prefix; null: none.</param>
/// <param name="Application">Whose keys they are; null: the ordinary ones.</param>
public readonly record struct Need(Role Role, string? Keys = null, string? Application = null)
{
    /// <returns>For the answer that refuses a request: "the role 'write' for 'app/x'".</returns>
    public override string ToString() =>
        $"the role '{Role.ToString().ToLowerInvariant()}'" + (Keys is null ? "" : $" for '{Keys}'")
        + (Application is null ? "" : $" in the application {Application}");
}

/// <summary>What a caller may do.</summary>
/// <param name="Holder">For the log: "token web", "node A".</param>
/// <param name="Prefixes">What the stored keys begin with; empty: all keys, also those of applications.</param>
public sealed record Grant(string Holder, Role Role, IReadOnlyList<string> Prefixes)
{
    public static Grant Everything(string holder) => new(holder, Role.Admin, []);

    /// <summary>The head of a sequence counts as one of its keys.</summary>
    public bool Allows(Need need) => Role >= need.Role
        && (need.Keys is not { } keys || Prefixes.Count == 0 || Covers(need.Application, keys)
            || (SequenceKeys.PrefixOfHead(keys) is { } sequence && Covers(need.Application, sequence)));

    /// <summary>The prefix "_" is one of ordinary keys, although those of applications begin with it as well.</summary>
    private bool Covers(string? application, string keys) => Prefixes.Any(prefix =>
    {
        _ = Applications.TrySplit(prefix, out var owner, out var rest);
        return owner == application && keys.StartsWith(rest, StringComparison.Ordinal);
    });

    /// <returns>For the answer that refuses a request: "write, app/".</returns>
    public override string ToString() =>
        string.Join(", ", Prefixes.Select(Describe).Prepend(Role.ToString().ToLowerInvariant()));

    private static string Describe(string prefix) => prefix.EndsWith('*') ? $"{prefix} (with a literal star)" : prefix;
}
