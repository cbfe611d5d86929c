namespace OrleansKv.Consensus;

/// <summary>
/// The system keys that record an administrator's decisions. A change of such a key takes effect promptly or never,
/// even if only an unreachable node has stored it (rules R163 to R166).
/// </summary>
internal static class ControlKeys
{
    private const string SuccessorPrefix = "_/membership/.next/";

    /// <summary>The key that holds the clear epoch requested by the latest clear.</summary>
    public static readonly Key ClearTarget = Of("_/membership/.clear");

    public static readonly Key Tokens = Of("_/tokens");

    public static readonly Key HistoryPolicies = Of("_/membership/.history");

    /// <summary>
    /// The key that decides a configuration's successor. Each epoch has its own, so that an old decision is not
    /// mistaken for a new one.
    /// </summary>
    public static Key SuccessorOf(ClusterConfiguration current) => Of($"{SuccessorPrefix}{current.ConfigurationEpoch}");

    public static bool Contain(Key key) => key.IsClusterMetadata
        && (key == ClearTarget || key == Tokens || key == HistoryPolicies
            || key.Text.StartsWith(SuccessorPrefix, StringComparison.Ordinal));

    private static Key Of(string text) => Key.TryCreateAny(text, out var key, out _)
        ? key
        : throw new InvalidOperationException($"'{text}' is not a key.");
}
