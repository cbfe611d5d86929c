namespace OrleansKv.Consensus;

/// <summary>
/// Tracks the transaction lock for which a proposer's operations wait. Polls the holder's commit record, and asks the
/// holder to abort if an older transaction waits (wound-wait, rule R95).
/// </summary>
internal sealed class LockWait(ProposerTiming timing, Queue<Effect> effects)
{
    private KeyLock? _awaited;
    private long _since;
    private bool _hasOlderWaiter;

    /// <summary>When <see cref="Tick"/> is due; MaxValue if never.</summary>
    public long WakeAt { get; private set; } = long.MaxValue;

    /// <summary>Starts, continues or ends the wait, depending on whether a lock blocked this batch.</summary>
    public void After(Batch batch, long now)
    {
        if ((batch.HasWaiters ? batch.Entry.Lock : null) is not { } held)
        {
            End();
            return;
        }
        if (held != _awaited)
        {
            _awaited = held;
            _since = now;
            _hasOlderWaiter = false;
            WakeAt = now + timing.LockPoll;
        }
        if (_hasOlderWaiter || batch.OldestWaiter?.IsOlderThan(held) is not true) return;
        _hasOlderWaiter = true;
        effects.Enqueue(new Effect.Wound(held.Execution));
    }

    public void Tick(long now)
    {
        if (now < WakeAt) return;
        // Back off: slow nodes hold locks longer, and polling their commit records would slow them further.
        var waited = now - _since;
        var end = _since + timing.LockPatience;
        WakeAt = Math.Min(now + Math.Min(waited, 4 * timing.LockPoll), now < end ? end : long.MaxValue);
        // Repeat the abort request, because the holder ignores one that arrives between two rounds of locking.
        if (_hasOlderWaiter) effects.Enqueue(new Effect.Wound(_awaited!.Execution));
        effects.Enqueue(new Effect.Inquire(_awaited!.Execution, MustEnd: now >= end));
    }

    public void End()
    {
        _awaited = null;
        WakeAt = long.MaxValue;
    }
}
