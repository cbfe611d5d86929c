using System.Collections.Concurrent;

namespace OrleansKv.Client.Retrying;

/// <summary>
/// Runs an operation to its end: waits for its turn, tries the next node, pauses, retries after a lost answer, and
/// reports an unknown outcome as unknown.
/// </summary>
internal sealed class RetryLoop<TTarget>(RetryPolicy policy, TimeProvider time, Random random)
    where TTarget : notnull
{
    /// <summary>The most windows that are kept. In containers, addresses keep changing.</summary>
    private const int MaxWindows = 512;

    /// <summary>
    /// How many refusals of one operation show that its target refuses most. A quiet client never fills its window.
    /// </summary>
    private const int PersistentOverloads = 3;

    /// <summary>The value of <see cref="_failingSince"/> while the store answers.</summary>
    private const long NotFailing = long.MaxValue;

    private const string Unsent = "the call was not sent, because too many other calls of this client were waiting";

    /// <summary>
    /// The least time before the deadline at which a retry still starts. With less, it would time out while connecting,
    /// and it would be unknown whether it was sent.
    /// </summary>
    private static readonly TimeSpan MinAttemptTime = TimeSpan.FromMilliseconds(20);

    private readonly SuspectedTargets<TTarget> _suspected = new(time);

    /// <summary>
    /// Each target has a window for each kind of call. A node that hangs cannot hold up the calls to others, and a get
    /// does not wait behind transactions on a contended key, or a put behind slow listings.
    /// </summary>
    private readonly ConcurrentDictionary<WindowKey, SendWindow> _windows = new();

    /// <summary>The timestamp since which all attempts have failed, for other reasons than overload.</summary>
    private long _failingSince = NotFailing;

    /// <summary>The most attempts in flight in one window. Over HTTP, each needs a connection.</summary>
    public int MaxInFlight { get; init; } = 256;

    /// <summary>Applies to the calls that are not urgent and have no deadline of their own; null for none.</summary>
    public BusyDeadline? WhileBusy { get; init; }

    /// <summary>The transport's name in spans and metrics, "http" or "orleans"; null turns telemetry off.</summary>
    public string? Transport { get; init; }

    /// <summary>Called after a final answer, with the list of targets and the one that answered.</summary>
    public Action<IReadOnlyList<TTarget>, TTarget>? Answered { get; init; }

    /// <summary>Called with the operation, the node and the reason when an attempt did not complete it.</summary>
    public Action<string, TTarget, string, FailureCause>? Failed { get; init; }

    /// <summary>Called when a target refuses so many attempts for overload that another should be preferred.</summary>
    public Action<TTarget>? RefusesMost { get; init; }

    /// <summary>Returns a task that completes when a new target is discovered, which ends the pause early.</summary>
    public Func<Task>? Found { get; init; }

    /// <summary>
    /// Returns a target's health, so that unhealthy targets are tried last. If null, only recent failures affect the
    /// order.
    /// </summary>
    public Func<TTarget, TargetHealth>? Health { get; init; }

    public RetryPolicy Policy => policy;

    /// <param name="targets">In the order in which they are tried, those suspected last.</param>
    /// <param name="attempt">Makes one attempt, within the given time.</param>
    /// <param name="later">
    /// Returns the targets for each round after the first. If null, the targets stay the same.
    /// </param>
    public Task<RetryResult<TReply>> RunAsync<TReply>(
        Operation operation, IReadOnlyList<TTarget> targets,
        Func<TTarget, TimeSpan, CancellationToken, Task<Attempt<TReply>>> attempt,
        CancellationToken cancellation, Func<IReadOnlyList<TTarget>>? later = null) =>
        Transport is not null && ClientTelemetry.IsObserved
            ? MeasureAsync(operation, Transport, targets, later, attempt, cancellation)
            : RepeatAsync(operation, targets, later, attempt, cancellation);

    private async Task<RetryResult<TReply>> MeasureAsync<TReply>(
        Operation operation, string transport, IReadOnlyList<TTarget> targets, Func<IReadOnlyList<TTarget>>? later,
        Func<TTarget, TimeSpan, CancellationToken, Task<Attempt<TReply>>> attempt,
        CancellationToken cancellation)
    {
        var (name, start) = (operation.Name, time.GetTimestamp());
        using var span = ClientTelemetry.Start(name, transport);
        try
        {
            var ended = await RepeatAsync(operation, targets, later, attempt, cancellation).ConfigureAwait(false);
            var took = time.GetElapsedTime(start);
            ClientTelemetry.Ended(span, name, transport, ended.Error, took);
            return ended;
        }
        catch (Exception e)
        {
            ClientTelemetry.Ended(
                span, name, transport, e.GetType().FullName, time.GetElapsedTime(start));
            throw;
        }
    }

    private async Task<RetryResult<TReply>> RepeatAsync<TReply>(
        Operation operation, IReadOnlyList<TTarget> targets, Func<IReadOnlyList<TTarget>>? later,
        Func<TTarget, TimeSpan, CancellationToken, Task<Attempt<TReply>>> attempt,
        CancellationToken cancellation)
    {
        var busyLimit = operation is { Deadline: null, IsUrgent: false, Wait.Ticks: 0 } ? WhileBusy?.Limit : null;
        var run = new OperationState<TReply>(operation, policy, time.GetTimestamp(), busyLimit);
        for (var round = 0; ; round++)
        {
            var isOverloaded = false;
            foreach (var target in InOrder(targets))
            {
                // If this node is congested too, asking it immediately would only add to the work of the cluster.
                var window = WindowOf(target, operation);
                if (isOverloaded && window.IsCongested
                    && await PauseAsync(run, round, null, cancellation).ConfigureAwait(false) is { } late)
                    return late;
                isOverloaded = false;
                var name = target.ToString()!;
                var left = LeftOf(run);
                if (left < (run.IsBegun ? MinAttemptTime : TimeSpan.Zero)) return run.GiveUp(outOfTime: true);
                if (run.IsTooLateFor(name, left)) continue;
                var places = window.TryEnter(operation.Bytes);
                if (places == 0)
                {
                    (places, left) = await WaitAsync(run, window, target, targets, cancellation).ConfigureAwait(false);
                    if (left == TimeSpan.Zero) return run.GiveUp(outOfTime: true);
                    if (places == 0) continue;
                }
                var wait = operation.WaitAfter(time.GetElapsedTime(run.Start));
                var maxWait = left - wait < policy.AttemptTimeout ? left : policy.AttemptTimeout + wait;
                var began = time.GetTimestamp();
                Attempt<TReply>? end = null;
                try
                {
                    end = await attempt(target, maxWait, cancellation).ConfigureAwait(false);
                    // A node that was only overloaded has not failed, so the client stays there.
                    Note(operation, run.Overloads > 0 ? [target] : targets, target, end, window);
                    if (WhileBusy is not null && !operation.IsUrgent) NoteOutage(operation, end, began);
                }
                catch (RequestRefusedException e) when (run.AfterLoss(e.Message) is { } unknown)
                {
                    return unknown;
                }
                finally
                {
                    var isPassedOver = end?.Failure is not null && targets.Min(HealthOf) < HealthOf(target);
                    window.Leave(places, end, time.GetElapsedTime(began), HorizonOf(operation), isPassedOver);
                }
                if (run.EndAttempt(name, end, isCut: maxWait == left) is { } ended) return ended;
                run.NoteDuration(name, time.GetElapsedTime(began));
                isOverloaded = end.Cause == FailureCause.Overloaded && !operation.IsUrgent;
                if (isOverloaded && run.Overloads >= PersistentOverloads) RefusesMost?.Invoke(target);
            }
            // Skip the pause if a new target was discovered: the failures of this round say nothing about it.
            var found = Found?.Invoke();
            if (found is not null && later?.Invoke().Except(targets).Any() == true) run.BeginRound();
            else if (await PauseAsync(run, round, found, cancellation).ConfigureAwait(false) is { } over) return over;
            targets = later?.Invoke() ?? targets;
        }
    }

    /// <summary>Waits for room in the full window of a target.</summary>
    /// <returns>
    /// The places for the attempt, or 0 if it is not made; and the time that is left, or zero if that is too little.
    /// </returns>
    private async Task<(int Places, TimeSpan Left)> WaitAsync<TReply>(
        OperationState<TReply> run, SendWindow window, TTarget target, IReadOnlyList<TTarget> targets,
        CancellationToken cancellation)
    {
        var healthBefore = HealthOf(target);
        var reserve = run.IsInDoubt ? MinAttemptTime : RetryPolicy.ReserveOf(run.Deadline);
        var places = await window.WaitAsync(run.Bytes, LeftOf(run), reserve, run.IsInDoubt, cancellation)
            .ConfigureAwait(false);

        // A busy process may resume the call long after it got its turn, and an outage may have begun or ended.
        var left = LeftOf(run);
        var isInTime = left >= reserve && !cancellation.IsCancellationRequested;

        // The turn may have come only because the attempts ahead have failed.
        var health = HealthOf(target);
        var hasFailed = health > healthBefore && targets.Min(HealthOf) < health;
        if (places > 0 && isInTime && !hasFailed) return (places, left);
        if (places > 0) window.Return(places);
        cancellation.ThrowIfCancellationRequested();
        run.NoteUnsent(target.ToString()!, window.LastFailure is { } why ? $"{Unsent} ({why.TrimEnd('.')})" : Unsent);
        return (0, isInTime ? left : TimeSpan.Zero);
    }

    /// <summary>The time until an operation's deadline, as far as it is known now.</summary>
    private TimeSpan LeftOf<TReply>(OperationState<TReply> run)
    {
        var left = run.Deadline - time.GetElapsedTime(run.Start);
        if (!run.WaitsWhileBusy) return left;
        var since = WhileBusy!.IsRevoked() ? run.Start : Math.Max(run.Start, Volatile.Read(ref _failingSince));
        if (since == NotFailing) return left;
        var inOutage = policy.Deadline - time.GetElapsedTime(since);
        return inOutage < left ? inOutage : left;
    }

    /// <summary>
    /// The time against which the window measures an attempt. A long deadline must not let the window grow until the
    /// attempts time out.
    /// </summary>
    private TimeSpan HorizonOf(Operation operation) =>
        TimeSpan.FromTicks(Math.Min((operation.Deadline ?? policy.Deadline).Ticks, 2 * policy.AttemptTimeout.Ticks));

    /// <summary>
    /// Tracks whether the store is down. A refusal for overload says nothing, because an outage causes those too.
    /// Neither does the success of a local read, which needs no majority.
    /// </summary>
    private void NoteOutage<TReply>(Operation operation, Attempt<TReply> attempt, long began)
    {
        if (attempt.Cause == FailureCause.Overloaded || (operation.IsLocal && attempt.Failure is null)) return;
        if (attempt.Failure is null || attempt.Cause == FailureCause.Stalled)
        {
            Volatile.Write(ref _failingSince, NotFailing);
            return;
        }

        // An attempt that has outlasted its timeout was held up by this process, which is no fault of the store.
        var earliest = time.GetTimestamp() - (long)(policy.AttemptTimeout.TotalSeconds * time.TimestampFrequency);
        Interlocked.CompareExchange(ref _failingSince, Math.Max(began, earliest), NotFailing);
    }

    private SendWindow WindowOf(TTarget target, Operation operation)
    {
        var waits = operation.Wait > TimeSpan.Zero;
        var key = new WindowKey(target, operation.IsUrgent, operation.IsChange, operation.IsForOneKey, waits);
        if (_windows.TryGetValue(key, out var window)) return window;
        if (_windows.Count >= MaxWindows) _windows.Clear();

        // The duration of a call that waits says nothing about the load, and only the node limits their number.
        var places = waits ? Limits.DefaultWatchers : MaxInFlight;
        return _windows.GetOrAdd(key, new SendWindow(places, isFixed: operation.IsUrgent || waits, time));
    }

    private IEnumerable<TTarget> InOrder(IReadOnlyList<TTarget> targets) =>
        Health is null || targets.Count == 1 ? _suspected.Order(targets) : HealthiestFirst(targets);

    /// <summary>
    /// Yields the targets, healthiest first. Health is checked again before each, because waiting for one node may
    /// reveal that others hang.
    /// </summary>
    private IEnumerable<TTarget> HealthiestFirst(IReadOnlyList<TTarget> targets)
    {
        while (targets.Count > 0)
        {
            var next = HealthOf(targets[0]) == TargetHealth.Good ? targets[0] : targets.MinBy(HealthOf)!;
            yield return next;
            targets = [.. targets.Except([next])];
        }
    }

    private TargetHealth HealthOf(TTarget target)
    {
        var known = Health?.Invoke(target) ?? TargetHealth.Good;
        return known < TargetHealth.Suspected && _suspected.IsSuspect(target) ? TargetHealth.Suspected : known;
    }

    private void Note<TReply>(
        Operation operation, IReadOnlyList<TTarget> targets, TTarget target, Attempt<TReply> attempt, SendWindow window)
    {
        if (attempt.Failure is { } reason)
        {
            // A node may be overloaded alone, for example if slow clients have used up its memory.
            var refusesMost = attempt.Cause == FailureCause.Overloaded && window.IsMostlyRefused;
            if (refusesMost) RefusesMost?.Invoke(target);
            if (refusesMost || attempt is not Attempt<TReply>.Busy) _suspected.Add(target);
            Failed?.Invoke(operation.Name, target, reason, attempt.Cause);
            return;
        }
        if (!window.IsMostlyRefused) _suspected.Clear(target);
        Answered?.Invoke(targets, target);
    }

    /// <summary>Backs off before the next round of attempts.</summary>
    /// <returns>
    /// The final result if the pause would exceed the deadline or all nodes have refused connections for too long;
    /// otherwise null.
    /// </returns>
    private async Task<RetryResult<TReply>?> PauseAsync<TReply>(
        OperationState<TReply> run, int round, Task? found, CancellationToken cancellation)
    {
        var elapsed = time.GetElapsedTime(run.Start);
        if (run.OnlyRefused && elapsed >= policy.RefusedPatience) return run.GiveUp(outOfTime: false);
        var (pause, left) = (policy.Pause(round, random), LeftOf(run));
        if (run.RetryAfter > pause) pause = RetryPolicy.WithJitter(run.RetryAfter, left, random);
        if (pause >= left) return run.GiveUp(outOfTime: true);
        run.BeginRound();
        var delay = Task.Delay(pause, time, cancellation);
        var first = found is null ? delay : await Task.WhenAny(delay, found).ConfigureAwait(false);
        await first.ConfigureAwait(false);
        return null;
    }

    private readonly record struct WindowKey(
        TTarget Target, bool IsUrgent, bool IsChange, bool IsForOneKey, bool Waits);
}

/// <summary>
/// Remembers the nodes that have just failed, so that they are tried last. A dead or hung node then delays one
/// operation instead of every one.
/// </summary>
internal sealed class SuspectedTargets<TTarget>(TimeProvider time) where TTarget : notnull
{
    private static readonly TimeSpan Memory = TimeSpan.FromSeconds(3);
    private readonly ConcurrentDictionary<TTarget, long> _since = new();

    public void Add(TTarget target) => _since[target] = time.GetTimestamp();

    public void Clear(TTarget target) => _since.TryRemove(target, out _);

    public IReadOnlyList<TTarget> Order(IReadOnlyList<TTarget> targets) =>
        targets.Count == 1 || _since.IsEmpty ? targets : [.. targets.OrderBy(IsSuspect)];

    public bool IsSuspect(TTarget target) =>
        _since.TryGetValue(target, out var since) && time.GetElapsedTime(since) < Memory;
}
