namespace OrleansKv;

/// <summary>What one version of the policies says about a key (rule R131).</summary>
/// <param name="Version">The revision of the system key that holds the policies. The higher one counts.</param>
/// <param name="Count">The revisions to keep besides the current one; 0: no policy covers the key.</param>
/// <param name="Age">In milliseconds; 0: the policy names none.</param>
internal sealed record HistoryRule(long Version, int Count, long Age)
{
    public bool Keeps => Count > 0;
}
