namespace OrleansKv.Api.Watching;

/// <summary>
/// Accounts for the small events that one watcher has written since its last flush. While the budget is scarce, a
/// watcher flushes sooner, and only tiny values count as small.
/// </summary>
internal sealed class UnsentEvents(ByteBudget budget)
{
    private long _bytes;
    private long _charged;

    /// <summary>Whether the events must be flushed before another is added.</summary>
    public bool IsFull => _bytes > ApiLimits.EventBytes || _bytes - _charged > EngineLimits.FreeOutput;

    /// <returns>False if the event's value must be sent through <see cref="WatchMemory"/> instead.</returns>
    public bool TryAdd(WatchEvent e, bool withValues)
    {
        var value = withValues ? e.Value : null;
        if (value?.Bytes.Length > EngineLimits.SmallValue) return false;
        var valueBytes = value is null ? 0 : JsonBody.BytesOf(value);
        var bytes = ApiLimits.EventOverhead + (e.Key?.Text.Length ?? 0) + valueBytes;
        if (_bytes + bytes > EngineLimits.FreeOutput && !budget.IsScarce)
        {
            budget.Take(bytes);
            _charged += bytes;
        }
        else if (valueBytes > EngineLimits.FreeOutput) return false;
        _bytes += bytes;
        return true;
    }

    public void Clear()
    {
        if (_charged > 0) budget.Return(_charged);
        (_bytes, _charged) = (0, 0);
    }
}
