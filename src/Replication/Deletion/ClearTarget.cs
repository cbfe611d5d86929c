using OrleansKv.Consensus;

namespace OrleansKv.Replication.Deletion;

/// <summary>The value of <see cref="ControlKeys.ClearTarget"/>: a clear epoch, as decimal text (rule R166).</summary>
internal static class ClearTarget
{
    /// <summary>
    /// The time to live of a target, in milliseconds; only releases up to 0.8 honor it. They never carry out the clear,
    /// so without an expiry a target could outlast a rollback, and clear the store at the next upgrade.
    /// </summary>
    private const long LifeInOlderReleases = 10_000;

    /// <summary>Creates the change that raises the target. It fails if the target is already that high.</summary>
    /// <param name="now">A lower bound for the store's time, in Unix milliseconds.</param>
    public static Change Raise(OperationId id, long epoch, long now) => Change.Set(
        id, IntegerValue.Of(epoch, Value.Json), Condition.AtMost(epoch - 1), Math.Max(0, now) + LifeInOlderReleases);

    /// <summary>The clear epoch that a value of the key asks for; 0: none.</summary>
    public static long Of(Value? value) => value is not null && IntegerValue.TryRead(value, out var epoch) ? epoch : 0;
}
