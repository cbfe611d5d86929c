namespace OrleansKv.Replication.Operations.Context;

/// <summary>A node's source of random numbers, as for back-offs. One seed reproduces them all. Thread-safe.</summary>
public sealed class Seeds(int seed) : Random(seed)
{
    private readonly Lock _gate = new();

    public override int Next()
    {
        lock (_gate) return base.Next();
    }

    public override long NextInt64(long minValue, long maxValue) => minValue + (Next() % (maxValue - minValue));
}
