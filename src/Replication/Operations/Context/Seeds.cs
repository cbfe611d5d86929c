namespace OrleansKv.Replication.Operations.Context;

/// <summary>The random numbers of a node, such as back-offs, so that one seed repeats it. Thread-safe.</summary>
public sealed class Seeds(int seed) : Random(seed)
{
    private readonly Lock _gate = new();

    public override int Next()
    {
        lock (_gate) return base.Next();
    }

    public override long NextInt64(long minValue, long maxValue) => minValue + (Next() % (maxValue - minValue));
}
