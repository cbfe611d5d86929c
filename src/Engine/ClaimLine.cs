namespace OrleansKv.Engine;

/// <summary>
/// Serves the claims of one queue at this node, in the order of their arrival. Each round searches for due jobs, and
/// claims them in one transaction. While no job is due, the line sleeps until the queue changes, or a delay or a lease
/// ends.
/// </summary>
/// <param name="caller">An unrestricted caller: each claim's own permission has been checked.</param>
internal sealed class ClaimLine(StoreEngine engine, Caller caller, string queue)
{
    /// <summary>How long a line outlives its last claim, so that a worker's next claim finds its watch open.</summary>
    private static readonly TimeSpan Linger = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How long a line sleeps before it opens a watch. A watch reads every changed key, which would cost a busy queue
    /// more than this delay, and pushes at this node wake the line anyway.
    /// </summary>
    private static readonly TimeSpan WatchDelay = TimeSpan.FromMilliseconds(15);

    /// <summary>How long a line waits before it replaces a watch that has failed.</summary>
    private static readonly TimeSpan WatchPause = TimeSpan.FromSeconds(1);

    private static readonly ClaimOutcome Starved =
        new(new Outcome.NotApplied("The claim timed out while other workers kept getting the queue's jobs."));

    private readonly DueJobs _due = new(engine, caller, queue);

    /// <summary>The claims that are not in a transaction, oldest first. Also the lock for the fields below.</summary>
    private readonly LinkedList<PendingClaim> _claims = [];

    private long _arrivals;
    private TaskCompletionSource _woken = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Completes at the queue's next put. Only <see cref="RunAsync"/> uses it.</summary>
    private Task _watch = Task.CompletedTask;

    public bool IsEmpty
    {
        get
        {
            lock (_claims) return _claims.Count == 0;
        }
    }

    public void Add(PendingClaim claim)
    {
        lock (_claims)
        {
            claim.Number = ++_arrivals;
            _claims.AddLast(claim.Node);
            _woken.TrySetResult();
        }
    }

    /// <summary>Makes the line search again if it has claims.</summary>
    public void Wake()
    {
        lock (_claims)
            if (_claims.Count > 0)
                _woken.TrySetResult();
    }

    public void EndWait(PendingClaim claim)
    {
        lock (_claims)
        {
            claim.IsWaitOver = true;
            EndIfOver(claim);
        }
    }

    public void Withdraw(PendingClaim claim, CancellationToken cancellation)
    {
        lock (_claims)
        {
            claim.Cancellation = cancellation;
            EndIfOver(claim);
        }
    }

    public void FailAll(Result<ClaimOutcome> failure)
    {
        foreach (var claim in TakeAll()) claim.TrySetResult(failure);
    }

    /// <summary>Runs rounds until the line has been idle for a while.</summary>
    /// <param name="tryRetire">Removes the line from its dispatcher, unless it has a claim.</param>
    public async Task RunAsync(Func<bool> tryRetire)
    {
        using var retired = new CancellationTokenSource();
        while (true)
        {
            var (woken, wanted, arrivals) = BeginRound();
            try
            {
                if (wanted > 0) await RunRoundAsync(woken, wanted, arrivals, retired.Token);
                else if (!await SleepAsync(woken, Linger) && tryRetire()) break;
            }
            catch (Exception e)
            {
                // The callers report it. The loop must continue, since later claims join this line.
                foreach (var claim in TakeAll()) claim.TrySetException(e);
            }
        }
        await retired.CancelAsync();
    }

    private (Task Woken, int Wanted, long Arrivals) BeginRound()
    {
        lock (_claims)
        {
            if (_woken.Task.IsCompleted) _woken = new(TaskCreationOptions.RunContinuationsAsynchronously);
            return (_woken.Task, Math.Min(_claims.Count, ClaimTransaction.MaxClaims), _arrivals);
        }
    }

    private async Task RunRoundAsync(Task woken, int wanted, long arrivals, CancellationToken retired)
    {
        var found = await _due.FindAsync(wanted);
        if (found.Refusal is { } refusal)
        {
            FailAll(refusal);
            return;
        }
        if (found.Value.Count > 0)
        {
            await ClaimAsync(found.Value);
            return;
        }
        Park(arrivals);
        if (IsEmpty) return;
        if (_watch.IsCompleted)
        {
            if (await SleepAsync(woken, WatchDelay)) return;
            _watch = WatchAsync(retired);
        }
        if (woken.IsCompleted) return;
        var next = await _due.TimeToNextAsync();
        if (next.Refusal is { } unknown) FailAll(unknown);
        else await SleepAsync(Task.WhenAny(woken, _watch), next.Value);
    }

    private async Task ClaimAsync(List<ListedKey> jobs)
    {
        var group = TakeGroup(jobs.Count);
        if (group.Count == 0) return;
        try
        {
            if (!await new ClaimTransaction(engine, caller, queue, group, jobs).RunAsync()) _due.NoteContention();
        }
        finally
        {
            PutBack(group);
        }
    }

    /// <summary>Removes the oldest claims for a transaction.</summary>
    private List<PendingClaim> TakeGroup(int count)
    {
        var group = new List<PendingClaim>(count);
        lock (_claims)
            while (group.Count < count && _claims.First?.Value is { } claim)
            {
                // A retry waits for the next transaction, which finds the result of the attempt in this one.
                if (claim.ReceiptKey is { } receipt && group.Exists(other => other.ReceiptKey == receipt)) break;
                _claims.RemoveFirst();
                if (engine.Time.GetElapsedTime(claim.Since) > claim.Request.Wait + EngineLimits.EditTimeout)
                    claim.SetResult(Starved);
                else
                    group.Add(claim);
            }
        return group;
    }

    /// <summary>Returns the claims that got no result from their transaction to the front of the line.</summary>
    private void PutBack(List<PendingClaim> group)
    {
        lock (_claims)
            foreach (var claim in Enumerable.Reverse(group).Where(claim => !claim.Task.IsCompleted))
            {
                _claims.AddFirst(claim.Node);
                EndIfOver(claim);
            }
    }

    /// <summary>Parks the claims that had arrived when a search began that found nothing.</summary>
    private void Park(long arrivals)
    {
        lock (_claims)
            for (var node = _claims.Last; node is { Value: { IsParked: false } claim };)
            {
                node = node.Previous;
                if (claim.Number > arrivals) continue;
                claim.IsParked = true;
                if (!claim.IsWaitOver) claim.Caller.Reservation?.Suspend();
                EndIfOver(claim);
            }
    }

    /// <summary>Answers a claim that must not wait any longer, unless it is in a transaction. Needs the lock.</summary>
    private void EndIfOver(PendingClaim claim)
    {
        var isCanceled = claim.Cancellation.IsCancellationRequested;
        if (claim.Node.List is null || !(isCanceled || claim is { IsParked: true, IsWaitOver: true })) return;
        _claims.Remove(claim.Node);
        if (isCanceled) claim.SetCanceled(claim.Cancellation);
        else claim.SetResult(ClaimOutcome.NothingDue);
        if (_claims.Count == 0) _woken.TrySetResult();
    }

    private PendingClaim[] TakeAll()
    {
        lock (_claims)
        {
            PendingClaim[] all = [.. _claims];
            _claims.Clear();
            _woken.TrySetResult();
            return all;
        }
    }

    /// <returns>Whether the task completed before the time was over.</returns>
    private async Task<bool> SleepAsync(Task woken, TimeSpan time)
    {
        await woken.WaitAsync(time, engine.Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return woken.IsCompleted;
    }

    /// <summary>Waits until a key of the queue is written, at any node. It may also end without a write.</summary>
    private async Task WatchAsync(CancellationToken retired)
    {
        try
        {
            var opening = await engine.WatchAsync(caller, new(queue), retired);
            if (opening.Value is WatchOpening.Opened(var events))
                await foreach (var next in events.WithCancellation(retired))
                {
                    // The watch covers only what follows this event, so the line must search once more.
                    if (next.Kind == WatchKind.Ready) Wake();
                    if (next.Kind is WatchKind.Put or WatchKind.Resync) return;
                }
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The line has retired, or the node is stopping. If claims remain, their next search reports the cause.
        }
        await Task.Delay(WatchPause, engine.Time, retired).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
