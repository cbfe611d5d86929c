using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;

namespace OrleansKv.Replication.Proposing;

/// <summary>Holds the term that this node has prepared for all keys that hash to it (rule R56).</summary>
internal sealed class OwnShare(ITermSource terms, OperationClock clock)
{
    /// <summary>Milliseconds between two checks whether a term is ready.</summary>
    private const int CheckPause = 25;

    /// <summary>The number of round timeouts without a wait, after one that did not end with a term.</summary>
    private const int RoundsWithoutWait = 10;

    private long _nextWait;

    /// <summary>
    /// The pause of the loop that prepares terms. It ends early if a refused accept casts doubt on the term. Erasing
    /// invalidates a term about once per grace period, and until the next one is ready, every key costs a prepare.
    /// </summary>
    public WakeablePause Pause { get; } = new(clock.Time);

    /// <summary>The share term, which saves a prepare per key; null until the node has one.</summary>
    public ShareTerm? Term
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    private bool IsReady => Term is { IsDoubted: false } term && term.IsValid(terms);

    /// <summary>
    /// Waits up to one round for a term. Bulk work does so after a clear or a restore's seal, because its prepares
    /// would otherwise keep the replicas so busy that the new term takes many seconds.
    /// </summary>
    public async ValueTask AwaitTermAsync(Deadline deadline)
    {
        if (clock.Now < Volatile.Read(ref _nextWait)) return;
        for (var end = deadline.NotAfter(clock.RoundEnd); !IsReady;)
        {
            if (clock.IsPast(end))
            {
                Volatile.Write(ref _nextWait, clock.Now + (RoundsWithoutWait * clock.Timing.Round));
                return;
            }
            Pause.Wake();
            await clock.PauseAsync(CheckPause, CancellationToken.None);
        }
    }
}
