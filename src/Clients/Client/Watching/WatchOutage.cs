namespace OrleansKv.Client;

/// <summary>
/// Decides when to report that a watch cannot connect. A watch retries forever, so an unreported outage would look like
/// a store in which nothing changes.
/// </summary>
internal sealed class WatchOutage
{
    /// <summary>The last failure at each server since the watch was open.</summary>
    private readonly SortedDictionary<string, string> _reasons = new(StringComparer.Ordinal);

    private string? _reported;

    /// <returns>The reasons of all servers if they should be reported now; otherwise null.</returns>
    public string? Note(WatchStep step)
    {
        if (step is WatchStep.Opened)
        {
            _reasons.Clear();
            _reported = null;
        }
        if (step is not WatchStep.Lost(var server, var reason, WasOpen: false)) return null;

        // The servers are tried in turn, so when one fails again in the same way, no other has taken over.
        var isLasting = _reasons.GetValueOrDefault(server.Name) == reason;
        _reasons[server.Name] = reason;
        var reasons = string.Join("; ", _reasons.Select(failure => $"{failure.Key}: {failure.Value.TrimEnd('.')}"));
        if (!isLasting || reasons == _reported) return null;
        _reported = reasons;
        return reasons;
    }
}
