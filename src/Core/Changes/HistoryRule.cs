namespace OrleansKv;

/// <summary>How much history a key keeps, according to one version of the history policies (rule R131).</summary>
/// <param name="Version">The revision of the system key that holds the policies. The higher version wins.</param>
/// <param name="Count">The revisions to keep besides the current one; 0: no policy covers the key.</param>
/// <param name="Age">How long a replaced revision is kept, in milliseconds; 0 if the policy sets no age.</param>
internal sealed record HistoryRule(long Version, int Count, long Age)
{
    public bool Keeps => Count > 0;
}
