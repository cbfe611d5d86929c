using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Keys;
using OrleansKv.Replication.Policies;

namespace OrleansKv.Replication.Histories;

/// <summary>
/// Removes the revisions that the current history policies no longer allow, without waiting for the background trim.
/// Otherwise a more generous policy would make them visible again (rule R145).
/// </summary>
/// <remarks>A log of earlier policies would make the change quicker, but needs a new stored format.</remarks>
internal sealed class HiddenRevisions(
    OperationClock clock, StoreTime storeTime, PolicyReader policyReader, KeyOperations operations,
    IHistoryStore histories)
{
    /// <summary>Keys that are trimmed together. A page also ends early when it is large.</summary>
    private const int Parallel = 256;

    /// <summary>Attempts per page. A trim can lose a race with the key's owner, which also trims the key.</summary>
    private const int Tries = 3;

    /// <summary>Trims the hidden revisions of all keys with a prefix.</summary>
    /// <returns>False if no majority answered, so that some hidden revisions may remain.</returns>
    public async Task<bool> TrimAsync(string prefix)
    {
        var query = new ListQuery(prefix, null, Limits.PageKeys);
        for (var failures = 0; failures < Tries;)
        {
            var page = await histories.ListAsync(query, CancellationToken.None);
            if (page is null || !await TrimAsync(page))
            {
                failures++;
                continue;
            }
            if (page.Cursor is null) return true;
            query = query with { After = page.Cursor };
            failures = 0;
        }
        return false;
    }

    private async Task<bool> TrimAsync(HistoryPage page)
    {
        foreach (var chunk in page.Keys.Where(listed => listed.History.HasHiddenPast).Chunk(Parallel))
        {
            // Reread the policies: another edit may have finished meanwhile, and what it keeps must not be trimmed.
            if (await policyReader.GetAsync(clock.Deadline) is not { } policies) return false;
            var now = storeTime.Median.Earliest;
            var ends = await Task.WhenAll(chunk.Select(listed => operations.TryStepAsync(
                listed.Key, new HistoryTrim(policies.RuleOf(listed.Key), now), clock.Deadline)));
            if (!ends.All(end => end.Result is Outcome.Committed)) return false;
        }
        return true;
    }
}
