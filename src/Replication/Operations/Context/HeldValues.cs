namespace OrleansKv.Replication.Operations.Context;

/// <summary>
/// One read's share of <see cref="ClusterContext.LargeReads"/>. The size of its values was not known when the read was
/// admitted. Not thread-safe.
/// </summary>
internal sealed class HeldValues(WaitingOperations budget) : IDisposable
{
    /// <summary>The size up to which values need no budget, because the number of requests bounds them.</summary>
    public const int SmallBytes = 16 * 1024;

    /// <summary>The most that one read is charged, so that it fits into the smallest budget.</summary>
    private const int MaxBytes = 8 * Limits.ValueBytes;

    private int _charged;

    /// <summary>Charges the values to the budget, unless this read has been charged already.</summary>
    /// <returns>False if they do not fit, and the read must be refused.</returns>
    public bool TryHold(long bytes)
    {
        if (_charged > 0 || bytes <= SmallBytes) return true;
        var charge = (int)Math.Min(bytes, MaxBytes);
        if (!budget.TryEnter(charge)) return false;
        _charged = charge;
        return true;
    }

    public void Dispose()
    {
        if (_charged > 0) budget.Leave(_charged);
        _charged = 0;
    }
}
