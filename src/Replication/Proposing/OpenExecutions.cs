using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using OrleansKv.Consensus;
using OrleansKv.Consensus.Slots;

namespace OrleansKv.Replication.Proposing;

/// <summary>Tracks this node's running executions (tries at committing transactions), and counts outcomes.</summary>
internal sealed class OpenExecutions
{
    private readonly ConcurrentDictionary<SlotExecution, Action> _wounds = new();
    private readonly long[] _ends = new long[Enum.GetValues<ExecutionEnd>().Length];
    private long _waits;

    /// <summary>The number of operations that have waited for a lock at a proposer of this node.</summary>
    public long Waits => Volatile.Read(ref _waits);

    /// <summary>The operations that wait to learn whether a transaction, of any node, has committed.</summary>
    public Lanes<SlotExecution, SlotReader> Readers { get; } = new();

    /// <summary>Registers an execution, so that an older transaction can ask it to abort.</summary>
    /// <param name="wound">Aborts the execution, unless it already holds all its locks.</param>
    public void Begin(SlotExecution execution, Action wound) => _wounds[execution] = wound;

    public void End(SlotExecution execution, ExecutionEnd end)
    {
        _wounds.TryRemove(execution, out _);
        Interlocked.Increment(ref _ends[(int)end]);
    }

    public void Wound(SlotExecution execution) => _wounds.GetValueOrDefault(execution)?.Invoke();

    public void CountWait() => Interlocked.Increment(ref _waits);

    public IEnumerable<Measurement<long>> ReadEnds() =>
        Enum.GetValues<ExecutionEnd>().Select(end => new Measurement<long>(
        Volatile.Read(ref _ends[(int)end]),
        new KeyValuePair<string, object?>("orleanskv.outcome", end.ToString().ToLowerInvariant())));
}

/// <summary>
/// An operation that waits for a transaction's commit record. It gets null if no majority answered in time.
/// </summary>
internal sealed class SlotReader()
    : TaskCompletionSource<SlotState?>(TaskCreationOptions.RunContinuationsAsynchronously), IWaiter;

/// <summary>How an execution of a transaction ended.</summary>
internal enum ExecutionEnd
{
    /// <summary>The execution could not get its locks, or was aborted by another operation or a clear.</summary>
    Aborted,

    /// <summary>The execution gave way to an older transaction.</summary>
    Conflict,

    Committed,

    /// <summary>The execution had nothing to write.</summary>
    Unchanged,

    Unknown,
}
