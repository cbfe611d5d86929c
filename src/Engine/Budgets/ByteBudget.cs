namespace OrleansKv.Engine;

/// <summary>A thread-safe count of the bytes in use for one purpose, with a limit.</summary>
internal sealed class ByteBudget(long limit)
{
    private long _used;

    public long Limit => limit;

    public long Used => Interlocked.Read(ref _used);

    /// <summary>Whether more than half of the budget is in use.</summary>
    public bool IsScarce => Used > limit / 2;

    public bool IsExceeded => Used > limit;

    /// <summary>Charges bytes even beyond the limit, because they are already allocated.</summary>
    public void Take(long bytes) => Interlocked.Add(ref _used, bytes);

    public void Return(long bytes) => Interlocked.Add(ref _used, -bytes);

    public bool TryTake(long bytes)
    {
        if (Interlocked.Add(ref _used, bytes) <= limit) return true;
        Return(bytes);
        return false;
    }
}
