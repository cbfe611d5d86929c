using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Replication.Reads;

namespace OrleansKv.Replication.Proposing;

/// <summary>An operation on its way to the proposer of its key, with the task that its caller awaits.</summary>
internal sealed class ProposerCall(KeyCommand? command, Deadline deadline) : Proposal(command, deadline.Milliseconds)
{
    private readonly TaskCompletionSource<Proposed> _done = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private OpenSpan? _span;
    private int _isBegun;

    public Task<Proposed> Task => _done.Task;

    /// <summary>The span that the operation's rounds belong to; null without a sampled trace.</summary>
    internal TraceParent? Trace { get; private set; } = NodeTraces.Current;

    internal bool IsBegun => Volatile.Read(ref _isBegun) != 0;

    internal int ValueBytes => ((Change?.Value ?? (Command as LockStep.Release)?.Write?.Value)?.Bytes.Length ?? 0)
        + (Change?.Options.SavedHistory.Length ?? 0);

    /// <summary>
    /// Takes the right to submit this call. True only once: a grain that gets the call after the node has taken it back
    /// ignores it.
    /// </summary>
    internal bool TryBegin() => Interlocked.Exchange(ref _isBegun, 1) == 0;

    internal void EnterGrain(NodeId node)
    {
        _span = NodeTraces.BeginGrain(Trace, node);
        Trace = _span?.Context ?? Trace;
    }

    internal void Complete(Outcome result, Entry? chosen = null)
    {
        _span?.Answered();
        _done.TrySetResult(new(result, chosen));
    }

    internal void Fail(Exception bug) => _done.TrySetException(bug);
}

/// <summary>The result of an operation at a proposer.</summary>
/// <param name="Entry">The chosen entry that the proposer saw; null if no entry was proven chosen.</param>
internal readonly record struct Proposed(Outcome Result, Entry? Entry)
{
    internal ProvenEntry? Proven => Entry is null ? null : new(Entry);
}
