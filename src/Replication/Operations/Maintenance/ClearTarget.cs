using OrleansKv.Consensus;

namespace OrleansKv.Replication.Operations.Maintenance;

/// <summary>The value of <see cref="ControlKeys.ClearTarget"/>: a clear epoch, as decimal text (rule R166).</summary>
internal static class ClearTarget
{
    /// <summary>
    /// Milliseconds until a target expires, which only releases up to 0.8 obey. They install no target, so without an
    /// expiry one could outlast a rollback, and clear the store at the next upgrade.
    /// </summary>
    private const long LifeInOlderReleases = 10_000;

    /// <summary>Creates the change that raises the target. Its condition fails if the target is that high.</summary>
    /// <param name="now">The earliest time of the store, in Unix milliseconds.</param>
    public static Change Raise(OperationId id, long epoch, long now) => Change.Set(
        id, IntegerValue.Of(epoch, Value.Json), Condition.AtMost(epoch - 1), Math.Max(0, now) + LifeInOlderReleases);

    /// <summary>The clear epoch that a value of the key asks for; 0: none.</summary>
    public static long Of(Value? value) => value is not null && IntegerValue.TryRead(value, out var epoch) ? epoch : 0;
}
