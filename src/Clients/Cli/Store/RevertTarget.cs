namespace OrleansKv.Cli.Store;

/// <summary>The state that a revert gives a key, as far as its history tells.</summary>
internal abstract record RevertTarget
{
    /// <param name="Revision">A value, or a deletion.</param>
    public sealed record Kept(KeyRevision Revision) : RevertTarget;

    /// <summary>The key had not been created yet.</summary>
    public sealed record NotCreated : RevertTarget;

    /// <summary>The history does not reach back far enough.</summary>
    public sealed record Unknown(string Why) : RevertTarget;

    /// <summary>Finds the last state that differs from the current one.</summary>
    /// <param name="isCovered">Whether a policy covers the key, so that a delete could be undone in turn.</param>
    public static RevertTarget BeforeLast(KeyHistory history, bool isCovered) => history switch
    {
        _ when Reverts.LastDifferent(history) is { } previous => new Kept(previous),
        { Cut: HistoryCut.None, Revisions: [{ Kind: RevisionKind.Put }, ..] } => isCovered
            ? new NotCreated()
            : new Unknown(
                "It has had no other value, so a revert would delete it, and no history policy would keep this value. "
                + "To delete it anyway, use 'kv del'."),
        _ => new Unknown(history.Cut.Detail()),
    };

    /// <summary>Finds the state before the first change at or after a time.</summary>
    /// <param name="now">The time of the store.</param>
    public static RevertTarget Before(
        DateTimeOffset time, KeyHistory history, PolicyCoverage coverage, DateTimeOffset now)
    {
        if (HistoryTimes.WhyUnreliable(history, time, now) is { } doubt)
            return new Unknown($"{doubt} A clock was wrong: choose a revision with --to.");
        // A revision without a time is older than the policy, but may be newer than a time before the policy.
        if (history.Revisions.FirstOrDefault(one => one.Time is null || one.Time < time) is { } found)
            return found.Time is null && coverage.Unrecorded is { } why ? new Unknown(why) : new Kept(found);
        if (history.Cut != HistoryCut.None) return new Unknown(history.Cut.Detail());
        // The key may have existed at that time, and left no trace when it was deleted.
        return coverage.Traceless is { } reason ? new Unknown(reason) : new NotCreated();
    }
}

/// <summary>
/// Whether the history policies guarantee a complete record of a key or prefix since a given time, and if not, why.
/// </summary>
/// <param name="Unrecorded">Why changes since then may not have been recorded; null if all were.</param>
/// <param name="Traceless">Why a deletion since then may have left no history; null if every deletion left one.</param>
internal sealed record PolicyCoverage(string? Unrecorded, string? Traceless)
{
    public static bool Covers(HistoryPolicy policy, string keys) =>
        keys.StartsWith(policy.Prefix, StringComparison.Ordinal);

    /// <param name="isPrefix">The policies of longer prefixes count too.</param>
    public static PolicyCoverage Of(
        string keys, IReadOnlyList<HistoryPolicy> policies, DateTimeOffset time, DateTimeOffset now,
        bool isPrefix = false)
    {
        var covering = policies.Where(policy => Covers(policy, keys)).ToList();
        var unrecorded = covering.Min(policy => policy.Since) switch
        {
            null => "No history policy covers it.",
            { } since when since > time => $"Its history policy was set later, at {TimeArguments.Text(since)}.",
            _ => null,
        };
        if (unrecorded is not null) return new(unrecorded, unrecorded);
        var age = policies.Where(policy => isPrefix && policy.Prefix.StartsWith(keys, StringComparison.Ordinal))
            .Append(covering.MaxBy(policy => policy.Prefix.Length)!)
            .Min(policy => policy.Age ?? Limits.DeletedHistoryAge);
        if (now - time <= age) return new(null, null);
        return new(null, $"Deleted keys keep their history for only {TimeArguments.Text(age)}.");
    }
}
