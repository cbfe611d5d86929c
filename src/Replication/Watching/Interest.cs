namespace OrleansKv.Replication.Watching;

/// <summary>The changes that concern a watch. Watches with equal interests form one <see cref="Audience"/>.</summary>
internal sealed record Interest(string Prefix, SkippedPuts Skipped)
{
    public bool IsOfApplication { get; } = Applications.Contain(Prefix);

    public static Interest Of(WatchQuery query) => new(query.Prefix, query switch
    {
        { IgnoresPuts: true } => SkippedPuts.All,
        { SkipRenewals: true, SkipsWithoutValues: true } => SkippedPuts.ConsecutiveRenewals,
        { SkipRenewals: true } => SkippedPuts.Renewals,
        _ => SkippedPuts.None,
    });

    /// <summary>
    /// Whether a key is watched. System keys are hidden (rule R51), except from the application that they belong to.
    /// Receipt keys are always hidden.
    /// </summary>
    public bool Covers(Key key) =>
        key.Text.StartsWith(Prefix, StringComparison.Ordinal) && (IsOfApplication || !key.IsSystem)
        && !ReceiptKeys.Contain(key);
}

/// <summary>The puts that do not wake a watch.</summary>
internal enum SkippedPuts
{
    None,

    /// <summary>Puts of the value that the watch delivered last for the key.</summary>
    Renewals,

    /// <summary>Renewals, but only if every revision since the delivered one was seen to have the same value.</summary>
    ConsecutiveRenewals,
    All,
}
