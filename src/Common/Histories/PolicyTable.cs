using System.Text;

namespace OrleansKv;

/// <summary>
/// The settings that every write must follow: all history policies of a cluster, and the state of its restores. They
/// share one system key, so that one lease covers both (rule R132). Backups have the table too.
/// </summary>
internal sealed class PolicyTable
{
    /// <summary>
    /// The system key that stores the policies. It uses an existing system prefix, because a new one could hide keys
    /// that clients of the first release wrote under "_/".
    /// </summary>
    public static readonly Key Key = Key.TryCreateAny("_/membership/.history", out var key, out _) ? key : default;

    public static readonly PolicyTable Empty = new([], RestoreState.Empty, 0);

    /// <summary>The byte that ends the policies if a state follows. No application's name has this length.</summary>
    private const byte RestoresMark = 0x7F;

    /// <summary>The rule of each policy with its stored prefix, longest first, so that the first match wins.</summary>
    private readonly (string Prefix, bool IsOfApplication, HistoryRule Rule)[] _rules;
    private readonly HistoryRule _uncovered;

    private PolicyTable(IEnumerable<HistoryPolicy> policies, RestoreState restores, long version)
    {
        Restores = restores;
        Policies = [.. policies.OrderBy(one => one.Application is not null).ThenBy(StoredPrefix, KeyOrder.Instance)];
        (Version, _uncovered) = (version, new(version, 0, 0));
        _rules =
        [
            .. Policies.OrderByDescending(one => one.Prefix.Length).Select(one => (
                StoredPrefix(one), one.Application is not null,
                new HistoryRule(version, one.Count, one.Age?.WholeMilliseconds() ?? 0))),
        ];
    }

    /// <summary>
    /// All policies, sorted by prefix: first those of the ordinary keys, then those of each application.
    /// </summary>
    public IReadOnlyList<HistoryPolicy> Policies { get; }

    public RestoreState Restores { get; }

    /// <summary>The revision of the system key from which this table was read; 0 if there is none.</summary>
    public long Version { get; }

    public static PolicyTable Of(IEnumerable<HistoryPolicy> policies) => new(policies, RestoreState.Empty, 0);

    /// <summary>Decodes a table of policies. src/Common/Backups/FORMAT.md describes the encoding.</summary>
    /// <exception cref="FormatException">They are not a table of policies.</exception>
    public static PolicyTable Read(ReadOnlySpan<byte> bytes, long version = 0)
    {
        using var from = new BinaryReader(new MemoryStream(bytes.ToArray()), Encoding.UTF8);
        var policies = new List<HistoryPolicy>();
        try
        {
            while (bytes[(int)from.BaseStream.Position..] is [not RestoresMark, ..]) policies.Add(ReadPolicy(from));
        }
        catch (Exception e) when (e is IOException or ArgumentException)
        {
            throw new FormatException("a history policy is cut off, or has a number that is out of range", e);
        }
        var rest = bytes[(int)from.BaseStream.Position..];
        var restores = rest.IsEmpty ? RestoreState.Empty : RestoreState.Read(rest[1..]);
        return policies.Count <= Limits.HistoryPolicies && policies.DistinctBy(StoredPrefix).Count() == policies.Count
            ? new(policies, restores, version)
            : throw new FormatException("the history policies are too many, or name a prefix twice");
    }

    public byte[] ToBytes()
    {
        using var bytes = new MemoryStream();
        using var to = new BinaryWriter(bytes, Encoding.UTF8);
        foreach (var policy in Policies)
        {
            to.Write(policy.Application ?? "");
            to.Write(policy.Prefix);
            to.Write((ushort)policy.Count);
            to.Write(policy.Age?.WholeMilliseconds() ?? 0);
            to.Write(policy.Since?.ToUnixTimeMilliseconds() ?? 0);
        }
        if (!Restores.IsEmpty) to.Write([RestoresMark, .. Restores.ToBytes()]);
        return bytes.ToArray();
    }

    public PolicyTable WithRestores(RestoreState restores) => new(Policies, restores, 0);

    /// <summary>
    /// Returns a table with this policy added. If it replaces one with the same prefix, the original start time is
    /// kept.
    /// </summary>
    /// <returns>Null if there would be too many.</returns>
    public PolicyTable? With(HistoryPolicy policy)
    {
        var old = Find(policy.Application, policy.Prefix);
        if (old is null && Policies.Count == Limits.HistoryPolicies) return null;
        var added = policy with { Since = old?.Since ?? policy.Since };
        return new(Policies.Where(one => one != old).Append(added), Restores, 0);
    }

    public PolicyTable Without(HistoryPolicy policy) => new(Policies.Where(one => one != policy), Restores, 0);

    /// <returns>Null if no policy has exactly this prefix.</returns>
    public HistoryPolicy? Find(string? application, string prefix) =>
        Policies.FirstOrDefault(one => one.Application == application && one.Prefix == prefix);

    /// <summary>
    /// Finds the policy with the longest prefix that matches a key or a prefix; null if none matches.
    /// </summary>
    public HistoryPolicy? Covering(string? application, string text) => Policies
        .Where(one => one.Application == application && text.StartsWith(one.Prefix, StringComparison.Ordinal))
        .MaxBy(one => one.Prefix.Length);

    /// <summary>
    /// The stored prefixes under which a key may now keep more history than the earlier table allowed.
    /// </summary>
    public IEnumerable<string> WidenedSince(PolicyTable earlier) => Policies.Concat(earlier.Policies)
        .Where(one => Covering(one.Application, one.Prefix) is { } now
            && now.KeepsMoreThan(earlier.Covering(one.Application, one.Prefix)))
        .Select(StoredPrefix).Distinct();

    /// <summary>
    /// Finds the history rule for a stored key. A policy of the ordinary keys never covers a system key, even if its
    /// prefix is "_" or empty.
    /// </summary>
    internal HistoryRule RuleOf(Key stored)
    {
        foreach (var (prefix, isOfApplication, rule) in _rules)
            if (stored.Text.StartsWith(prefix, StringComparison.Ordinal) && (isOfApplication || !stored.IsSystem))
                return rule;
        return _uncovered;
    }

    private static string StoredPrefix(HistoryPolicy policy) =>
        policy.Application is { } name ? Applications.PrefixOf(name) + policy.Prefix : policy.Prefix;

    private static HistoryPolicy ReadPolicy(BinaryReader from)
    {
        var (application, prefix) = (from.ReadString(), Key.CheckPrefix(from.ReadString()));
        var (count, age, since) = (from.ReadUInt16(), from.ReadInt64(), from.ReadInt64());
        var policy = new HistoryPolicy(prefix, count, age == 0 ? null : Durations.FromMilliseconds(age))
        {
            Application = application == "" ? null : application,
            Since = since == 0 ? null : DateTimeOffset.FromUnixTimeMilliseconds(since),
        };
        return policy.Problem is null && (application == "" || Applications.IsName(application))
            ? policy
            : throw new FormatException("a history policy is not valid");
    }
}
