namespace OrleansKv.Replication.Watching;

/// <summary>
/// Finds the audiences (groups of watches) whose prefix matches a key. That takes one lookup for each distinct prefix
/// length, however many watches there are. Not thread-safe.
/// </summary>
internal sealed class AudienceIndex(WatcherTurns turns)
{
    private readonly Dictionary<string, List<Audience>> _byPrefix = new(StringComparer.Ordinal);

    /// <summary>The number of groups of watches for each prefix length.</summary>
    private readonly SortedList<int, int> _lengths = [];
    private readonly DeliveredValues.Budget _budget = new();

    public IEnumerable<Audience> All => _byPrefix.Values.SelectMany(audiences => audiences);

    public Audience Join(Interest interest, long feedEnd)
    {
        if (!_byPrefix.TryGetValue(interest.Prefix, out var audiences)) _byPrefix[interest.Prefix] = audiences = [];
        var audience = audiences.Find(other => other.Interest == interest);
        if (audience is null)
        {
            var values = interest.Skipped switch
            {
                SkippedPuts.Renewals => new DeliveredValues(_budget, allowsGaps: true),
                SkippedPuts.ConsecutiveRenewals => new DeliveredValues(_budget, allowsGaps: false),
                _ => null,
            };
            audience = new(interest, feedEnd, turns, values);
            audiences.Add(audience);
            _lengths[interest.Prefix.Length] = _lengths.GetValueOrDefault(interest.Prefix.Length) + 1;
        }
        audience.Members++;
        return audience;
    }

    public void Leave(Audience audience)
    {
        if (--audience.Members > 0) return;
        var prefix = audience.Interest.Prefix;
        _byPrefix[prefix].Remove(audience);
        if (_byPrefix[prefix].Count == 0) _byPrefix.Remove(prefix);
        if (--_lengths[prefix.Length] == 0) _lengths.Remove(prefix.Length);
    }

    /// <summary>Passes a change to every group of watches that covers its key.</summary>
    /// <param name="toScreen">Receives the groups for which the caller must start filtering changes.</param>
    public void Announce(Changed changed, List<Audience> toScreen)
    {
        var key = changed.Key.Text;
        var lookup = _byPrefix.GetAlternateLookup<ReadOnlySpan<char>>();
        for (var i = 0; i < _lengths.Count && _lengths.GetKeyAtIndex(i) <= key.Length; i++)
        {
            if (!lookup.TryGetValue(key.AsSpan(0, _lengths.GetKeyAtIndex(i)), out var audiences)) continue;
            foreach (var audience in audiences)
                if (audience.Interest.Covers(changed.Key) && audience.Add(changed))
                    toScreen.Add(audience);
        }
    }
}
