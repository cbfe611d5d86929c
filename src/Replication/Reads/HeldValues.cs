namespace OrleansKv.Replication.Reads;

/// <summary>
/// The part of the memory budget for large reads that one get or transaction holds. It is
/// charged as values arrive, because their sizes are unknown when the read is admitted.
/// </summary>
internal sealed class HeldValues(WaitingOperations budget, int keys) : IDisposable
{
    /// <summary>The size up to which values need no budget, because the number of requests bounds them.</summary>
    private const int SmallBytes = 16 * 1024;

    /// <summary>The most that one read is charged, so that it fits into the smallest budget.</summary>
    private const int MaxBytes = 8 * Limits.ValueBytes;

    private readonly Lock _gate = new();
    private long _seen;
    private int _charged;

    /// <summary>Whether a value did not fit, so that the read must be refused.</summary>
    public bool IsRefused { get; private set; }

    /// <summary>
    /// Accounts for a value. Once the values are no longer small, the read is charged as if every key had the largest
    /// value. If reads were charged key by key, each could hold part of the budget and none could finish.
    /// </summary>
    public bool TryHold(Value? value)
    {
        var bytes = value?.Bytes.Length ?? 0;
        lock (_gate)
        {
            _seen += bytes;
            var charge = (int)Math.Min((long)bytes * keys, MaxBytes);
            if (IsRefused || charge <= _charged || _seen <= SmallBytes) return !IsRefused;
            if (_charged > 0) budget.Leave(_charged);
            IsRefused = !budget.TryEnter(charge);
            _charged = IsRefused ? 0 : charge;
            return !IsRefused;
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            if (_charged > 0) budget.Leave(_charged);
            _charged = 0;
            IsRefused = true; // a late answer must not be charged, since nothing would release it
        }
    }
}
