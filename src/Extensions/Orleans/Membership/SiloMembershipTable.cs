using Microsoft.Extensions.Logging;

namespace OrleansKv.Providers.Membership;

/// <summary>
/// A membership table that lets its silo shut down even if the new status cannot be stored. The store may be full, or
/// have no majority, as when the last silo with a replica stops.
/// </summary>
/// <remarks>
/// Orleans would retry for minutes, with pauses of up to a minute, whatever the host's timeout. The client has already
/// retried, so one failure is enough here. The row remains, and other silos declare this one dead, as after a crash.
/// </remarks>
internal sealed class SiloMembershipTable(
    ProviderStore store, ILocalSiloDetails self, ILogger<SiloMembershipTable> logger)
    : ApplicationMembershipTable(store)
{
    /// <summary>The ETag that marks a cached copy of the table, returned while the store is unavailable.</summary>
    private const string Remembered = "";

    private readonly SiloStop _stop = store.Stop;
    private volatile MembershipTableData? _last;
    private volatile bool _hasJoined;

    /// <summary>
    /// The store error that kept a shutdown status from being written. Cleared when Orleans retries the write.
    /// </summary>
    private volatile string? _failure;

    /// <summary>Reads the table. If the store fails during shutdown, returns the last copy that was read.</summary>
    /// <remarks>
    /// The copy's version is lowered by one. Orleans adds one when it changes its row, so it never shows other silos a
    /// version that the store has not issued.
    /// </remarks>
    public override async Task<MembershipTableData> ReadAllAsync(CancellationToken cancellationToken)
    {
        try
        {
            if (_failure is null) return _last = WithoutFalseSuccessors(await base.ReadAllAsync(cancellationToken));
        }
        catch (OrleansException e) when (_stop.HasBegun && _last is not null)
        {
            _failure = e.Message;
        }
        var last = _last!;
        return new([.. last.Members], new(last.Version.Version - 1, Remembered));
    }

    public override async Task<bool> UpdateRowAsync(
        MembershipEntry entry, string etag, TableVersion tableVersion, CancellationToken cancellationToken)
    {
        var isLeaving = entry.SiloAddress.Equals(self.SiloAddress) && entry.Status.IsTerminating();
        if (isLeaving && tableVersion.VersionEtag == Remembered)
        {
            logger.StopNotRecorded(entry.Status, _failure);
            _failure = null; // the store may be back for the next status
            return true;
        }
        try
        {
            return await base.UpdateRowAsync(entry, etag, tableVersion, cancellationToken);
        }
        catch (OrleansException e) when (isLeaving && _last is not null)
        {
            _failure = e.Message; // success cannot be reported yet: Orleans would announce the next version
            throw;
        }
    }

    /// <summary>
    /// Hides dead silos that had this silo's address and a later start time, as after the clock was set back, until
    /// this silo has its own row. Orleans would take them for successors and end the process, at every start until the
    /// clock had caught up.
    /// </summary>
    private MembershipTableData WithoutFalseSuccessors(MembershipTableData table)
    {
        if (table.TryGet(self.SiloAddress) is not null) _hasJoined = true;
        return _hasJoined ? table : new([.. table.Members.Where(row => !IsFalseSuccessor(row.Item1))], table.Version);

        bool IsFalseSuccessor(MembershipEntry silo) =>
            silo.Status == SiloStatus.Dead && silo.SiloAddress.IsSuccessorOf(self.SiloAddress);
    }
}
