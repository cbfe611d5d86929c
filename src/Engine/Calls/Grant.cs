namespace OrleansKv.Engine;

/// <summary>The permission that a request needs: a role, for one key or for all keys with a prefix.</summary>
/// <param name="Keys">The key or prefix; null if only the role matters.</param>
/// <param name="Application">The application that owns the keys; null for the ordinary keys.</param>
internal readonly record struct Need(Role Role, string? Keys = null, string? Application = null)
{
    /// <returns>A description for error messages, such as "the role 'write' for 'app/x'".</returns>
    public override string ToString() =>
        $"the role '{Role.ToString().ToLowerInvariant()}'" + (Keys is null ? "" : $" for '{Keys}'")
        + (Application is null ? "" : $" in the application {Application}");
}

/// <summary>The permissions of a caller: a role, optionally limited to key prefixes.</summary>
/// <param name="Holder">The caller's name in the log, such as "token web" or "node A".</param>
/// <param name="Prefixes">
/// The allowed prefixes of stored keys. If empty, all keys are allowed, including those of applications.
/// </param>
internal sealed record Grant(string Holder, Role Role, IReadOnlyList<string> Prefixes)
{
    public static Grant Everything(string holder) => new(holder, Role.Admin, []);

    /// <summary>
    /// Whether this grant includes the needed permission. A grant for a sequence also covers the key that holds its
    /// last position.
    /// </summary>
    public bool Allows(Need need) => Role >= need.Role
        && (need.Keys is not { } keys || Prefixes.Count == 0 || Covers(need.Application, keys)
            || (SequenceKeys.PrefixOfHead(keys) is { } sequence && Covers(need.Application, sequence)));

    /// <summary>
    /// Whether a granted prefix covers the keys. Applications are compared separately, so a grant for "_" does not
    /// cover application keys, although their stored names begin with it.
    /// </summary>
    private bool Covers(string? application, string keys) => Prefixes.Any(prefix =>
    {
        _ = Applications.TrySplit(prefix, out var owner, out var rest);
        return owner == application && keys.StartsWith(rest, StringComparison.Ordinal);
    });

    /// <returns>A description for error messages, such as "write, app/".</returns>
    public override string ToString() =>
        string.Join(", ", Prefixes.Select(Describe).Prepend(Role.ToString().ToLowerInvariant()));

    private static string Describe(string prefix) => prefix.EndsWith('*') ? $"{prefix} (with a literal star)" : prefix;
}
