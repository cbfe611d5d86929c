namespace OrleansKv.Replication.Operations.Context;

/// <summary>When an operation must end. It is valid in this process only: a peer is sent a time of day.</summary>
/// <param name="Milliseconds">On <see cref="OperationClock.Now"/>.</param>
public readonly record struct Deadline(long Milliseconds)
{
    public Deadline NotBefore(Deadline other) => Milliseconds >= other.Milliseconds ? this : other;

    public Deadline NotAfter(Deadline other) => Milliseconds <= other.Milliseconds ? this : other;
}
