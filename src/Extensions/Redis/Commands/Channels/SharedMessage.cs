using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis.Commands;

/// <summary>
/// The memory of a published message. All subscribers send the same bytes, so those are charged once, until the last
/// holder releases them. Each holder adds only its place in a queue.
/// </summary>
internal sealed class SharedMessage(ByteBudget budget)
{
    private int _holders;
    private long _bytes;

    /// <summary>Charges bytes that the holders share. The caller must be a holder.</summary>
    public void Add(long bytes)
    {
        _bytes += bytes;
        budget.Take(bytes);
    }

    public void Hold()
    {
        Interlocked.Increment(ref _holders);
        budget.Take(RedisLimits.SlotBytes);
    }

    public void Release() =>
        budget.Return(RedisLimits.SlotBytes + (Interlocked.Decrement(ref _holders) == 0 ? _bytes : 0));
}
