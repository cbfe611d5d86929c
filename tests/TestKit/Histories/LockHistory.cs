namespace OrleansKv.TestKit.Histories;

/// <summary>
/// What the holders of one lock saw, and the judge of it. It uses no code of the product. All times come from one
/// clock that never repeats a value.
/// </summary>
/// <param name="Journal">
/// The ids of the writes that took effect, in the store's order. Each write appends its id to one key, which is read at
/// the end.
/// </param>
public sealed record LockHistory(
    IReadOnlyList<LockHistory.Lease> Leases, IReadOnlyList<LockHistory.Write> Writes, IReadOnlyList<long> Journal)
{
    /// <summary>Describes each broken promise; empty if the history is correct.</summary>
    public IEnumerable<string> Violations() => [.. OfTokens(), .. OfExclusion(), .. OfOutcomes(), .. OfFencing()];

    private IEnumerable<string> OfTokens() =>
        from first in Leases.Index()
        from second in Leases.Index()
        where first.Item.Token == second.Item.Token
            ? first.Index < second.Index
            : first.Item.Token > second.Item.Token && first.Item.Granted < second.Item.Requested
        select $"a token did not increase: {first.Item}, then {second.Item}";

    /// <summary>A holder must stop trusting its lease before one with a higher token begins to trust its own.</summary>
    private IEnumerable<string> OfExclusion() =>
        from earlier in Leases
        from later in Leases
        where earlier.Token < later.Token && later.TrustedUntil is not null && earlier.TrustedUntil > later.Granted
        select $"two holders overlap or are out of order: {earlier} and {later}";

    private IEnumerable<string> OfOutcomes()
    {
        var counts = Journal.CountBy(id => id).ToDictionary();
        foreach (var write in Writes)
        {
            counts.Remove(write.Id, out var count);
            if (count > 1) yield return $"a write was applied twice: {write}";
            if (count == 0 && write.Outcome == CallOutcome.Committed) yield return $"a write was lost: {write}";
            if (count > 0 && write.Outcome == CallOutcome.NotApplied)
                yield return $"a rejected write was applied: {write}";
        }
        foreach (var id in counts.Keys) yield return $"a write was never sent: {id}";
    }

    private IEnumerable<string> OfFencing()
    {
        var writes = Writes.ToDictionary(write => write.Id);
        var highest = long.MinValue;
        foreach (var write in Journal.Where(writes.ContainsKey).Select(id => writes[id]))
        {
            if (write.Token < highest)
                yield return $"a lost lease wrote: {write} follows a write with the token {highest}";
            else if (Leases.FirstOrDefault(lease => ShowsLoss(lease, write)) is { } proof)
                yield return $"a lost lease wrote: {write} was sent after {proof}";
            highest = Math.Max(highest, write.Token);
        }
    }

    /// <summary>Whether this lease proves that the write's lease was lost before the write was sent.</summary>
    private static bool ShowsLoss(Lease lease, Write write) => lease.Token == write.Token
        ? lease.Broken < write.Sent
        : lease.Token > write.Token && lease.Granted < write.Sent;

    /// <summary>One acquisition of the lock.</summary>
    /// <param name="TrustedUntil">When the holder last saw the lease valid; null if it never did.</param>
    /// <param name="Broken">When a delete of the lock's key was acknowledged; null if there was none.</param>
    public sealed record Lease(long Token, long Requested, long Granted, long? TrustedUntil, long? Broken = null);

    /// <summary>One write through the lease with this token.</summary>
    public sealed record Write(long Id, long Token, long Sent, CallOutcome Outcome);
}
