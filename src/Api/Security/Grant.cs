using System.Text.Json.Serialization;

namespace OrleansKv.Api.Security;

/// <summary>What a token may do; each role includes the ones before it.</summary>
internal enum Role
{
    /// <summary>No credentials are needed.</summary>
    [JsonStringEnumMemberName("none")]
    None,

    /// <summary>Reads, lists and watches keys; backups.</summary>
    [JsonStringEnumMemberName("read")]
    Read,

    /// <summary>Changes keys.</summary>
    [JsonStringEnumMemberName("write")]
    Write,

    /// <summary>Everything else: clears, restores, tokens, disks.</summary>
    [JsonStringEnumMemberName("admin")]
    Admin,
}

/// <summary>What a request needs: a role, and a key or all keys with a prefix.</summary>
/// <param name="Keys">The key, or the prefix; null: none.</param>
/// <param name="Application">Whose keys they are; null: the ordinary ones.</param>
internal readonly record struct Need(Role Role, string? Keys = null, string? Application = null)
{
    public static readonly Need Nothing = new(Role.None);

    /// <returns>For the answer that refuses a request: "the role 'write' for 'app/x'".</returns>
    public override string ToString() =>
        $"the role '{Role.ToString().ToLowerInvariant()}'" + (Keys is null ? "" : $" for '{Keys}'")
        + (Application is null ? "" : $" in the application {Application}");
}

/// <summary>What a caller may do.</summary>
/// <param name="Caller">For the log: "token web", "node A".</param>
/// <param name="Prefixes">What the stored keys begin with; empty: all keys, also those of applications.</param>
internal sealed record Grant(string Caller, Role Role, IReadOnlyList<string> Prefixes)
{
    public bool Allows(Need need) =>
        Role >= need.Role && (need.Keys is not { } keys || Prefixes.Count == 0
            || Prefixes.Any(prefix => Covers(prefix, need.Application, keys)));

    /// <summary>The prefix "_" is one of ordinary keys, although those of applications begin with it as well.</summary>
    private static bool Covers(string prefix, string? application, string keys)
    {
        _ = Applications.TrySplit(prefix, out var owner, out var rest);
        return owner == application && keys.StartsWith(rest, StringComparison.Ordinal);
    }

    /// <returns>For the answer that refuses a request: "write, app/".</returns>
    public override string ToString() =>
        string.Join(", ", Prefixes.Prepend(Role.ToString().ToLowerInvariant()));
}
