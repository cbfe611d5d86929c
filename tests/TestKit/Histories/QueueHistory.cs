namespace OrleansKv.TestKit.Histories;

/// <summary>
/// What the producers and workers of one queue saw until it was drained, and the judge of it. It uses no code of the
/// product. All times come from one clock that never repeats a value.
/// </summary>
/// <param name="Takes">All takes except those that were reported as not applied.</param>
public sealed record QueueHistory(IReadOnlyList<QueueHistory.Push> Pushes, IReadOnlyList<QueueHistory.Take> Takes)
{
    /// <summary>Describes each broken promise; empty if the history is correct.</summary>
    public IEnumerable<string> Violations() => [.. OfKeys(), .. OfTakes(), .. OfLosses(), .. OfEmptyAnswers()];

    private IEnumerable<Push> Acknowledged => Pushes.Where(push => push.Outcome == CallOutcome.Committed);

    private IEnumerable<Take> Deliveries => Takes.Where(take => take is { IsUnknown: false, Item: not null });

    /// <summary>Each push gets its own key, above those of all pushes that had ended before it was sent.</summary>
    private IEnumerable<string> OfKeys()
    {
        Push? previous = null;
        Push? lastSent = null;
        foreach (var push in Acknowledged.OrderBy(push => push.Key, StringComparer.Ordinal))
        {
            if (push.Key == previous?.Key) yield return $"two pushes got one key: {previous} and {push}";
            if (push.Ended < lastSent?.Sent) yield return $"keys are out of order: {push}, then {lastSent}";
            if (lastSent is null || push.Sent > lastSent.Sent) lastSent = push;
            previous = push;
        }
    }

    private IEnumerable<string> OfTakes()
    {
        var pushes = Pushes.ToDictionary(push => push.Item);
        foreach (var take in Takes)
        {
            if (take.Item is not { } item) continue;
            if (!pushes.TryGetValue(item, out var push) || push.Sent > take.Ended)
                yield return $"an item was never pushed: {take}";
            else if (push.Outcome == CallOutcome.NotApplied)
                yield return $"a rejected push was applied: {push} and {take}";
            else if (push.Outcome == CallOutcome.Committed && push.Key != take.Key)
                yield return $"an item has another key: {push} and {take}";
        }
        foreach (var same in Deliveries.GroupBy(take => take.Item).Where(same => same.Count() > 1))
            yield return $"an item was taken twice: {string.Join(" and ", same)}";
    }

    /// <summary>A take with an unknown outcome explains the item that it names, or else any one item.</summary>
    private IEnumerable<string> OfLosses()
    {
        var seen = Takes.Select(take => take.Item).ToHashSet();
        var missing = Acknowledged.Where(push => !seen.Contains(push.Item)).ToList();
        var explained = Takes.Count(take => take is { IsUnknown: true, Item: null });
        if (missing.Count > explained)
            yield return $"items were lost: {missing.Count} are missing, such as {missing[0]}, and unknown takes "
                + $"explain {explained}";
    }

    /// <summary>The queue is not empty from the end of a push to the start of the take that gets its item.</summary>
    private IEnumerable<string> OfEmptyAnswers()
    {
        var stays = Acknowledged
            .Join(Deliveries, push => push.Item, take => take.Item, (push, take) => (Push: push, Until: take.Sent))
            .ToList();
        return from empty in Takes
               where empty is { IsUnknown: false, Item: null }
               from stay in stays.Where(stay => stay.Push.Ended < empty.Sent && empty.Ended < stay.Until).Take(1)
               select $"a take missed an item: {empty} and {stay.Push}";
    }

    /// <param name="Item">The value, which no other push has.</param>
    /// <param name="Key">The key that the store gave it; null unless it was committed.</param>
    public sealed record Push(long Item, long Sent, long Ended, CallOutcome Outcome, string? Key);

    /// <param name="Item">Null if the queue was empty, or if an unknown outcome named no entry.</param>
    /// <param name="IsUnknown">Whether the take may or may not have deleted an entry.</param>
    public sealed record Take(long Sent, long Ended, long? Item, string? Key, bool IsUnknown = false);
}
