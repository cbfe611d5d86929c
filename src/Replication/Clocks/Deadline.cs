namespace OrleansKv.Replication.Clocks;

/// <summary>When an operation must end. Valid in this process only; peers are sent a time of day instead.</summary>
/// <param name="Milliseconds">The time on the clock of <see cref="OperationClock.Now"/>.</param>
internal readonly record struct Deadline(long Milliseconds)
{
    public Deadline NotBefore(Deadline other) => Milliseconds >= other.Milliseconds ? this : other;

    public Deadline NotAfter(Deadline other) => Milliseconds <= other.Milliseconds ? this : other;
}
