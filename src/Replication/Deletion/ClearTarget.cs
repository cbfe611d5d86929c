using OrleansKv.Consensus;

namespace OrleansKv.Replication.Deletion;

/// <summary>The value of <see cref="ControlKeys.ClearTarget"/>: a clear epoch, as decimal text (rule R166).</summary>
internal static class ClearTarget
{
    /// <summary>Creates the change that raises the target. It fails if the target is already that high.</summary>
    public static Change Raise(OperationId id, long epoch) =>
        Change.Set(id, IntegerValue.Of(epoch, Value.Json), Condition.AtMost(epoch - 1));

    /// <summary>The clear epoch that a value of the key asks for; 0: none.</summary>
    public static long Of(Value? value) => value is not null && IntegerValue.TryRead(value, out var epoch) ? epoch : 0;
}
