using OrleansKv.Providers;
using OrleansKv.Providers.Membership;

namespace OrleansKv.Embedded;

/// <summary>
/// The membership table, which a silo can leave after the store has ended. The last silo has no majority to record
/// that it stops, and Orleans would try for minutes, whatever the host's timeout. Its row stays, and the next silo that
/// starts declares it dead.
/// </summary>
internal sealed class EmbeddedTable(ProviderStore store, EmbeddedNode node, ILocalSiloDetails self)
    : ApplicationMembershipTable(store)
{
    private volatile MembershipTableData? _last;

    /// <remarks>
    /// The last table is returned with the version before its own. Orleans adds one when it changes its row, so it
    /// never shows other silos a version that the store has not issued.
    /// </remarks>
    public override async Task<MembershipTableData> ReadAllAsync(CancellationToken cancellationToken)
    {
        try
        {
            return _last = await base.ReadAllAsync(cancellationToken);
        }
        catch (OrleansException) when (node.IsStranded && _last is { } last)
        {
            return new([.. last.Members], new(last.Version.Version - 1, ""));
        }
    }

    public override async Task<bool> UpdateRowAsync(
        MembershipEntry entry, string etag, TableVersion tableVersion, CancellationToken cancellationToken)
    {
        var isLeaving = entry.SiloAddress.Equals(self.SiloAddress) && entry.Status.IsTerminating();
        return (isLeaving && tableVersion.VersionEtag.Length == 0)
            || await base.UpdateRowAsync(entry, etag, tableVersion, cancellationToken);
    }
}
