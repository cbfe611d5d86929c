using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Replication.Proposing;

/// <summary>
/// Limits how many bytes of large entries this node's proposers write concurrently; further keys wait for their turn.
/// The other budgets count only the bytes that a client sends, but a one-byte put can rewrite a megabyte of history. A
/// batch of such puts would overflow the peer streams for every client.
/// </summary>
internal sealed class HistoryBudget(OperationClock clock, Func<PolicyTable> policies, Replica own)
{
    private static readonly Outcome Busy =
        new Outcome.NotApplied("Too many keys with large values or histories are being changed at the same time.");

    /// <summary>The total size of large entries that may be written concurrently. Further keys wait.</summary>
    private const int MaxBytes = 3 * Limits.ValueBytes;

    /// <summary>
    /// The size up to which an entry is exempt from the budget: even a large batch of such entries takes only a few
    /// megabytes.
    /// </summary>
    private const int SmallEntry = 16 * 1024;

    private readonly Lock _gate = new();
    private readonly Dictionary<Key, Turn> _turns = [];

    /// <summary>The turns that have not begun, oldest first. The engine's limits on requests bound the queue.</summary>
    private readonly Queue<Turn> _waiting = new();

    private long _bytes;

    /// <summary>
    /// Queues a call for its key's turn to write. The operations of one key share a turn, because they share accepts. A
    /// locked key is exempt: its operations are written together with the release, and must not keep the transaction
    /// from locking its other keys. An outcome lookup is exempt too.
    /// </summary>
    /// <returns>Null if the call needs no turn.</returns>
    public Turn? Join(Key key, ProposerCall call)
    {
        if (call.Command is LockStep.Release or OutcomeLookup) return null;
        var trims = call.Command is HistoryTrim or LockStep.Purge;
        if (!trims && !policies().RuleOf(key).Keeps && !IsUncounted(key, call)) return null;
        if (own.TryReadLocal(key) is not { Lock: null, Bytes: > SmallEntry } held) return null;
        lock (_gate)
        {
            if (!_turns.TryGetValue(key, out var turn))
                _waiting.Enqueue(_turns[key] = turn = new(key, held.Bytes));
            turn.Calls++;
            BeginNext();
            return turn;
        }
    }

    /// <summary>
    /// Waits for the key's turn, and proposes. The turn ends with its first result, so a busy key cannot starve the
    /// others.
    /// </summary>
    public async Task<Proposed> RunAsync(Turn turn, ProposerCall call, Func<Task<Proposed>> propose)
    {
        var hasBegun = turn.Begun.Task.IsCompleted;
        try
        {
            // Stop waiting while there is still time for a round. Starting later would risk an unknown outcome.
            hasBegun = hasBegun || await BeginsAsync(turn, new(call.Deadline - (clock.Timing.Operation / 4)));
            return hasBegun ? await propose().OffScheduler() : new(Busy, null);
        }
        finally
        {
            Leave(turn, hasBegun);
        }
    }

    /// <summary>
    /// Whether a small request, such as a lock, a touch or a delete, could load a large value that no other budget
    /// counts. Only a node with little memory checks for this, because it costs every change a read.
    /// </summary>
    private static bool IsUncounted(Key key, ProposerCall call) =>
        MemoryLimit.Share < 1 && !key.IsClusterMetadata && call.Change?.Value is not { Bytes.Length: > SmallEntry };

    private async Task<bool> BeginsAsync(Turn turn, Deadline latest)
    {
        var begins = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var limit = clock.At(latest, () => begins.TrySetResult(false));
        _ = NotifyAsync();
        return await begins.Task.OffScheduler();

        async Task NotifyAsync()
        {
            await turn.Begun.Task.OffScheduler();
            begins.TrySetResult(true);
        }
    }

    private void Leave(Turn turn, bool hasResult)
    {
        lock (_gate)
        {
            turn.Calls--;
            if ((turn.Calls > 0 && !hasResult) || _turns.GetValueOrDefault(turn.Key) != turn) return;
            _turns.Remove(turn.Key);
            if (turn.Begun.Task.IsCompleted) _bytes -= turn.Bytes;
            BeginNext();
        }
    }

    private void BeginNext()
    {
        while (_bytes < MaxBytes && _waiting.TryDequeue(out var next))
        {
            if (next.Calls == 0) continue;
            _bytes += next.Bytes;
            next.Begun.SetResult();
        }
    }

    public sealed class Turn(Key key, int bytes)
    {
        public Key Key => key;

        public int Bytes => bytes;

        public TaskCompletionSource Begun { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        /// <summary>The number of calls that currently share this turn to write. Guarded by the lock.</summary>
        public int Calls { get; set; }
    }
}
