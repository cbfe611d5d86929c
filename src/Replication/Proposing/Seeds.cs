namespace OrleansKv.Replication.Proposing;

/// <summary>A node's thread-safe source of random numbers, such as back-offs, reproducible from one seed.</summary>
internal sealed class Seeds(int seed) : Random(seed)
{
    private readonly Lock _gate = new();

    public override int Next()
    {
        lock (_gate) return base.Next();
    }

    public override long NextInt64(long minValue, long maxValue) => minValue + (Next() % (maxValue - minValue));
}
