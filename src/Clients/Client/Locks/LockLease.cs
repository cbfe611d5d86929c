using System.Runtime.CompilerServices;
using System.Text.Json.Serialization.Metadata;

namespace OrleansKv.Client;

/// <summary>A lock that this process holds. It is renewed in the background until it is disposed or lost.</summary>
public sealed class LockLease : IAsyncDisposable
{
    /// <summary>
    /// The most leases in a process that watch their holder key. Each counts toward a node's limit on watches.
    /// Further leases notice a deletion at their next renewal.
    /// </summary>
    private const int MaxWatching = 100;

    /// <summary>
    /// How long a lease waits before it watches its key. Most locks are released sooner, and need no watch.
    /// </summary>
    private static readonly TimeSpan WatchAfter = TimeSpan.FromMilliseconds(250);

    private static readonly TimeSpan LongestPeriod = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan MinAttemptTime = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan TimerResolution = TimeSpan.FromMilliseconds(1);
    private static int _watching;

    private readonly IKeyValueClient _client;
    private readonly LockKeys _keys;
    private readonly LockClaim _claim;
    private readonly LockOptions _options;
    private readonly Task _leavingQueue;
    private readonly ITimer _timer;
    private readonly DeadlineAlarm? _alarm;

    // Neither token source is disposed: they have no timer, and Lost must stay readable.
    private readonly CancellationTokenSource _lost = new();

    /// <summary>Stops the renewals. It is separate from <see cref="Lost"/>, whose callbacks may be slow.</summary>
    private readonly CancellationTokenSource _ended = new();
    private int _isDisposed;
    private volatile bool _wasReleased;

    /// <param name="leavingQueue">The running task that removes the caller from the queue of waiters.</param>
    internal LockLease(IKeyValueClient client, LockKeys keys, LockClaim claim, LockOptions options, Task leavingQueue)
    {
        (_client, _keys, _claim, _options, _leavingQueue) = (client, keys, claim, options, leavingQueue);
        _timer = Time.CreateTimer(_ => CheckDeadline(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
#pragma warning disable RS0030 // another clock may not run in real time
        if (options.TimeProvider == TimeProvider.System) _alarm = new(() => claim.Left, End);
#pragma warning restore RS0030
        CheckDeadline();
        _ = KeepAsync();
    }

    /// <summary>The name of the lock.</summary>
    public string Name => _keys.Name;

    /// <summary>
    /// The fencing token: higher than that of every earlier holder of this lock, also across clears. Send it with every
    /// write to another system, and reject lower ones there.
    /// </summary>
    public long Token => _claim.Token;

    /// <summary>
    /// A token that signals the end of the lease. It is canceled before the store can expire the lock, before the lock
    /// is released, and as soon as its key is found deleted. Reading this property checks the clock, so it is accurate
    /// immediately after a process pause. A saved copy of the token is canceled within milliseconds, even if the thread
    /// pool is starved.
    /// </summary>
    public CancellationToken Lost
    {
        get
        {
            if (_claim.Left <= TimeSpan.Zero) _ = _lost.CancelAsync();
            return _lost.Token;
        }
    }

    /// <summary>The timestamp at which the lease is lost unless it is renewed.</summary>
    internal long Deadline => _claim.Deadline;

    /// <summary>Called after each renewal.</summary>
    internal Action? Renewed { get; set; }

    /// <summary>Whether the lease ended without its holder releasing it.</summary>
    internal bool WasLost => Lost.IsCancellationRequested && !_wasReleased;

    /// <summary>
    /// Whether the lease was lost because its key was deleted or replaced, rather than because its time ran out.
    /// </summary>
    internal bool WasRemoved { get; private set; }

    /// <summary>Why the store refuses the renewals, such as a revoked token; null if it does not.</summary>
    internal string? Refusal { get; private set; }

    /// <summary>Why the last renewal failed, other than by a refusal; null if it succeeded.</summary>
    internal string? Failure { get; private set; }

    private TimeProvider Time => _claim.Time;

    private TimeSpan Period => TimeSpan.FromTicks(Math.Min(_options.Validity.Ticks / 3, LongestPeriod.Ticks));

    private TimeSpan UntilRenewal => _claim.Left - (_options.Validity - Period);

    /// <summary>
    /// Carries out a transaction only while this lease holds the lock. The store checks that at the instant of the
    /// commit, so no pause of this process lets it write after another holder has begun.
    /// </summary>
    /// <param name="transaction">
    /// The transaction. The lock's key counts toward its key limit, and its Else branch may only read.
    /// </param>
    /// <exception cref="LockLostException">The lock was lost or released; this call wrote nothing.</exception>
    /// <exception cref="KeyValueException">As for <see cref="TransactionCalls.TransactAsync"/>.</exception>
    public async Task<TransactionResult> TransactAsync(
        Transaction transaction, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(transaction);
        if (transaction.Otherwise.Any(operation => operation is not BatchOperation.Get))
            throw new ArgumentException(
                "Under a lease, Else may only read: it also runs when the lock is lost.", nameof(transaction));
        var guarded = transaction.Copy().If(_keys.Holder, Condition.ValueEquals(_claim.Renewal.Bytes.Span))
            .Else(new BatchOperation.Get(_keys.Holder));
        if (Lost.IsCancellationRequested) throw new LockLostException(Name);
        if (_claim.WasRenewed
            || await RenewForWriteAsync(transaction.Deadline, cancellationToken).ConfigureAwait(false))
        {
            var result = await _client.TransactAsync(guarded, cancellationToken).ConfigureAwait(false);
            if (result.Succeeded) return result;
            if (result.Results[^1] is BatchResult.Read(ReadResult.Found holder) && _claim.IsRenewal(holder.Value))
                return result with { Results = [.. result.Results.SkipLast(1)] };
        }
        EndAsRemoved();
        throw new LockLostException(Name);
    }

    /// <summary>
    /// Stores a value as JSON, only while this lease holds the lock. Like every set, it removes the key's expiry unless
    /// it is given a time to live.
    /// </summary>
    /// <returns>The new revision of the key.</returns>
    /// <inheritdoc cref="TransactAsync" path="/exception"/>
    public Task<long> SetAsync<T>(string key, T value, CancellationToken cancellationToken = default) =>
        SetAsync(key, value, TypedCalls.InfoOf<T>(_client), cancellationToken);

    /// <inheritdoc cref="SetAsync{T}(string, T, CancellationToken)"/>
    public Task<long> SetAsync<T>(
        string key, T value, JsonTypeInfo<T> type, CancellationToken cancellationToken = default) =>
        SetAsync(key, value, type, options: null, cancellationToken);

    /// <inheritdoc cref="SetAsync{T}(string, T, CancellationToken)"/>
    /// <param name="ifRevision">The revision that the key must have, or else the condition fails.</param>
    [OverloadResolutionPriority(-1)] // new(), null and default keep their meaning in the other overloads
    public Task<long> SetAsync<T>(
        string key, T value, long ifRevision, CancellationToken cancellationToken = default) =>
        SetAsync(key, value, WriteOptions.IfRevision(ifRevision), cancellationToken);

    /// <inheritdoc cref="SetAsync{T}(string, T, CancellationToken)"/>
    /// <param name="ifRevision">The revision that the key must have, or else the condition fails.</param>
    [OverloadResolutionPriority(-1)] // new(), null and default keep their meaning in the other overloads
    public Task<long> SetAsync<T>(
        string key, T value, JsonTypeInfo<T> type, long ifRevision, CancellationToken cancellationToken = default) =>
        SetAsync(key, value, type, WriteOptions.IfRevision(ifRevision), cancellationToken);

    /// <inheritdoc cref="SetAsync{T}(string, T, CancellationToken)"/>
    /// <param name="options">The write options. Name the type: a bare new() binds to the cancellation token.</param>
    [OverloadResolutionPriority(-1)] // new(), null and default keep their meaning in the other overloads
    public Task<long> SetAsync<T>(
        string key, T value, WriteOptions? options, CancellationToken cancellationToken = default) =>
        SetAsync(key, value, TypedCalls.InfoOf<T>(_client), options, cancellationToken);

    /// <inheritdoc cref="SetAsync{T}(string, T, WriteOptions?, CancellationToken)"/>
    [OverloadResolutionPriority(-1)] // new(), null and default keep their meaning in the other overloads
    public async Task<long> SetAsync<T>(
        string key, T value, JsonTypeInfo<T> type, WriteOptions? options,
        CancellationToken cancellationToken = default)
    {
        var given = options.Checked();
        var set = new BatchOperation.Set(
            key, TypedCalls.Encode(key, value, type), given with { IdempotencyKey = null, Deadline = null });
        var transaction = new Transaction { IdempotencyKey = given.IdempotencyKey, Deadline = given.Deadline };
        var result = await TransactAsync(transaction.Then(set), cancellationToken).ConfigureAwait(false);
        return ((BatchResult.Written)result.Results[0]).Result.OrThrow(key).Revision;
    }

    /// <summary>
    /// Cancels <see cref="Lost"/> and releases the lock. It never throws, and never removes the lock of another holder.
    /// If the store does not answer for 5 s, the lock is left to expire.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isDisposed, 1) == 1) return;
        _wasReleased = !Lost.IsCancellationRequested;
        End();
        await _claim.ReleaseAsync().ConfigureAwait(false);
        await _leavingQueue.ConfigureAwait(false);
    }

    /// <summary>
    /// Ends the lease if its deadline has passed, and otherwise schedules the next check. It runs on its own timer, so
    /// a renewal that hangs cannot delay it.
    /// </summary>
    private void CheckDeadline()
    {
        var left = _claim.Left;
        if (left <= TimeSpan.Zero) End();
        else if (!_ended.IsCancellationRequested)
            _timer.Change(left > TimerResolution ? left : TimerResolution, Timeout.InfiniteTimeSpan);
    }

    private void End()
    {
        try
        {
            _ended.Cancel();
            _timer.Dispose();
            _alarm?.Dispose();
            _lost.Cancel();
        }
        catch (AggregateException)
        {
            // A callback of the caller threw. On the thread of a timer that would end the process.
        }
    }

    private void EndAsRemoved()
    {
        WasRemoved = _claim.Left > TimeSpan.Zero;
        End();
    }

    /// <summary>
    /// Renews the lock before the first transaction under this lease. The holder key's initial value cannot guard a
    /// transaction, because a delayed request could create it again after the lock was lost.
    /// </summary>
    private async Task<bool> RenewForWriteAsync(TimeSpan? deadline, CancellationToken cancellation)
    {
        try
        {
            return await _claim.RenewAsync(deadline, cancellation).ConfigureAwait(false);
        }
        catch (KeyValueException e) when (LockClaim.IsOutage(e))
        {
            throw new ChangeNotAppliedException($"the lock could not be confirmed. {e.Message}");
        }
    }

    private async Task KeepAsync()
    {
        await KeySignal.PauseAsync(WatchAfter < UntilRenewal ? WatchAfter : UntilRenewal, Time, _ended.Token)
            .ConfigureAwait(false);
        if (_ended.IsCancellationRequested) return;
        var watches = Interlocked.Increment(ref _watching) <= MaxWatching;
        if (!watches) Interlocked.Decrement(ref _watching);
        using var signal = watches ? new KeySignal(_client, _keys.Holder, put => !_claim.IsRenewal(put.Value!)) : null;
        for (var wait = UntilRenewal; ;)
        {
            await (signal?.WaitAsync(wait, Time, _ended.Token) ?? KeySignal.PauseAsync(wait, Time, _ended.Token))
                .ConfigureAwait(false);
            if (_ended.IsCancellationRequested || _lost.IsCancellationRequested || _claim.Left <= TimeSpan.Zero) break;
            wait = await TryRenewAsync().ConfigureAwait(false) ? UntilRenewal : LockClaim.Pause;
        }
        if (watches) Interlocked.Decrement(ref _watching);
    }

    private async Task<bool> TryRenewAsync()
    {
        // A renewal that is only late must not be abandoned, since the next would be just as late. So wait until there
        // is just enough time to try another node, in case this one hangs.
        var left = _claim.Left;
        TimeSpan[] waits = [left - LockClaim.UsualWait, left / 2, 1.25 * _claim.RoundTrip, MinAttemptTime];
        var maxWait = Math.Min(waits.Max().Ticks, LongestPeriod.Ticks);
        try
        {
            if (await _claim.RenewAsync(TimeSpan.FromTicks(maxWait), _ended.Token).ConfigureAwait(false))
            {
                Refusal = Failure = null;
                Renewed?.Invoke();
                return true;
            }
            EndAsRemoved();
        }
        catch (RequestRefusedException e)
        {
            // The lock is held until its deadline, and a new access token may arrive before that.
            if (Refusal is null) (_client as IChangeClient)?.Logger?.RenewalRefused(Name, e.Message);
            Refusal = e.Message;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // Whatever the cause, keep retrying: the lease stays valid until its deadline.
            if (e is KeyValueException) Failure = e.Message;
        }
        return false;
    }
}

/// <summary>Thrown by a write through a lease whose lock was lost or released. Nothing was written.</summary>
public sealed class LockLostException(string name)
    : KeyValueException($"The lock '{name}' was lost or released; nothing was written.");
