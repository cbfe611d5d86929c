namespace OrleansKv.Engine;

/// <summary>
/// Keeps a <see cref="ClaimLine"/> for each queue whose workers have lately called this node. The lines only batch
/// and park claims. They hold no job, so any number of nodes may serve one queue.
/// </summary>
internal sealed class ClaimDispatcher(StoreEngine engine) : IDisposable
{
    /// <summary>The most claims that may wait for a job at one node. Each holds a connection, like a watch.</summary>
    private const int MaxWaiting = Limits.DefaultWatchers;

    /// <summary>The lines by application and prefix. Also the lock under which a line is joined or retired.</summary>
    private readonly Dictionary<(string? Application, string Queue), ClaimLine> _lines = [];

    private int _waiting;

    /// <summary>Claims the next due job of a queue, for a caller whose request and permission are checked.</summary>
    /// <param name="cancellation">Withdraws the claim, unless its transaction has begun and then gets a job.</param>
    public async Task<Result<ClaimOutcome>> ClaimAsync(
        Caller caller, ClaimRequest request, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        var waits = request.Wait > TimeSpan.Zero;
        try
        {
            if (waits && Interlocked.Increment(ref _waiting) > MaxWaiting) return new Refusal.Overloaded();
            var claim = new PendingClaim(caller, request, engine.Time.GetTimestamp()) { IsWaitOver = !waits };
            var line = Join(claim);
            using var onCancel = cancellation.Register(() => line.Withdraw(claim, cancellation));
            using var timer = waits
                ? engine.Time.CreateTimer(_ => line.EndWait(claim), null, request.Wait, Timeout.InfiniteTimeSpan)
                : null;
            return await claim.Task;
        }
        finally
        {
            if (waits) Interlocked.Decrement(ref _waiting);
        }
    }

    /// <summary>Lets the claims that wait for a queue look again, sooner than their watch would.</summary>
    public void Wake(Caller caller, string queue)
    {
        lock (_lines) _lines.GetValueOrDefault((caller.Application, queue))?.Wake();
    }

    /// <summary>Lets all waiting claims look again, as after a jump of the clock, which their timers miss.</summary>
    public void WakeAll()
    {
        lock (_lines)
            foreach (var line in _lines.Values)
                line.Wake();
    }

    /// <summary>Fails the waiting claims, which ends their lines and watches.</summary>
    public void Dispose()
    {
        lock (_lines)
            foreach (var line in _lines.Values)
                line.FailAll(new ClaimOutcome(new Outcome.NotApplied("The node is stopping: use another node.")));
    }

    private ClaimLine Join(PendingClaim claim)
    {
        var name = (claim.Caller.Application, claim.Request.Queue);
        ClaimLine? line;
        lock (_lines)
        {
            var isNew = !_lines.TryGetValue(name, out line);
            line ??= _lines[name] = new(engine, claim.Caller.Unrestricted(), name.Queue);
            line.Add(claim);
            if (!isNew) return line;
        }
        // The line outlives this request, so it must not keep the request's context.
        using (ExecutionContext.SuppressFlow()) _ = Task.Run(() => line.RunAsync(TryRetire));
        return line;

        bool TryRetire()
        {
            lock (_lines) return line.IsEmpty && _lines.Remove(name);
        }
    }
}

/// <summary>A claim that has not been answered yet. Its <see cref="ClaimLine"/> guards its properties.</summary>
/// <param name="since">When the claim arrived, as a timestamp.</param>
internal sealed class PendingClaim(Caller caller, ClaimRequest request, long since)
    : TaskCompletionSource<Result<ClaimOutcome>>(TaskCreationOptions.RunContinuationsAsynchronously)
{
    public Caller Caller => caller;

    public ClaimRequest Request => request;

    public long Since => since;

    /// <summary>The key that records the claimed job for a retry; null without an idempotency key.</summary>
    public Key? ReceiptKey { get; } = ClaimTransaction.ReceiptKeyOf(request);

    /// <summary>The claim's place in its line. It is in no list while its transaction runs.</summary>
    public LinkedListNode<PendingClaim> Node => field ??= new(this);

    /// <summary>How many claims have joined the line up to this one.</summary>
    public long Number { get; set; }

    /// <summary>Whether a search that began after the claim arrived has found no due job.</summary>
    public bool IsParked { get; set; }

    public bool IsWaitOver { get; set; }

    /// <summary>The token that has withdrawn the claim, if any.</summary>
    public CancellationToken Cancellation { get; set; }
}

/// <summary>How a claim ended.</summary>
/// <param name="Failure">Why no job was claimed, or why that is unknown; null if the claim has succeeded.</param>
/// <param name="Job">The claimed job; null if none was due.</param>
internal sealed record ClaimOutcome(Outcome? Failure = null, ClaimedJob? Job = null)
{
    public static readonly ClaimOutcome NothingDue = new();

    /// <summary>The key to which an earlier attempt has moved a job. That job is still to be read.</summary>
    public JobKey? Earlier { get; init; }
}
