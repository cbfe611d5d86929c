using System.Runtime.CompilerServices;

namespace OrleansKv.Client;

/// <summary>
/// Distributed locks and leader elections. An election's leader is the holder of the lock with its name.
/// </summary>
/// <remarks>
/// A name is any text of 1 to 512 bytes of UTF-8; its keys begin with "locks/NAME/". Locks are not reentrant. An
/// invalid name or option is an <see cref="ArgumentException"/>, and a request that a node rejects is a
/// <see cref="RequestRefusedException"/>.
/// </remarks>
public static class LockCalls
{
    /// <summary>
    /// How long to wait before retrying an election or a read of the leader while the store is unavailable.
    /// </summary>
    private static readonly TimeSpan OutagePause = TimeSpan.FromSeconds(1);

    /// <summary>How often WatchLeaderAsync reads the leader even without an event, in case its watch hangs.</summary>
    private static readonly TimeSpan ObserverPeriod = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Waits for the lock and acquires it. Waiters are served in order of arrival, and keep waiting through outages of
    /// the store.
    /// </summary>
    /// <returns>The lease, which is renewed until it is disposed.</returns>
    /// <exception cref="StoreUnavailableException">No node answered the first request.</exception>
    public static async Task<LockLease> AcquireLockAsync(
        this IKeyValueClient client, string name, LockOptions? options = null,
        CancellationToken cancellationToken = default) =>
        (await client.TryAcquireLockAsync(name, Timeout.InfiniteTimeSpan, options, cancellationToken)
            .ConfigureAwait(false))!;

    /// <inheritdoc cref="AcquireLockAsync(IKeyValueClient, string, LockOptions?, CancellationToken)"/>
    [OverloadResolutionPriority(-1)] // new() and default mean options
    public static Task<LockLease> AcquireLockAsync(
        this IKeyValueClient client, string name, CancellationToken cancellationToken) =>
        client.AcquireLockAsync(name, options: null, cancellationToken);

    /// <summary>Takes the lock if it is free and has no waiters.</summary>
    /// <returns>The lease, which is renewed until it is disposed; null if the lock is held or has waiters.</returns>
    /// <exception cref="KeyValueException">The store did not answer: the caller does not hold the lock.</exception>
    [OverloadResolutionPriority(1)] // new() means options
    public static Task<LockLease?> TryAcquireLockAsync(
        this IKeyValueClient client, string name, LockOptions? options = null,
        CancellationToken cancellationToken = default) =>
        client.TryAcquireLockAsync(name, TimeSpan.Zero, options, cancellationToken);

    /// <inheritdoc cref="TryAcquireLockAsync(IKeyValueClient, string, LockOptions?, CancellationToken)"/>
    [OverloadResolutionPriority(-1)] // new() and default mean options
    public static Task<LockLease?> TryAcquireLockAsync(
        this IKeyValueClient client, string name, CancellationToken cancellationToken) =>
        client.TryAcquireLockAsync(name, options: null, cancellationToken);

    /// <summary>Waits for the lock for a limited time, in order of arrival.</summary>
    /// <param name="wait">
    /// How long to wait: zero or more, or <see cref="Timeout.InfiniteTimeSpan"/>. The first attempt runs to completion
    /// even if it takes longer.
    /// </param>
    /// <returns>The lease, which is renewed until it is disposed; null if the time ran out.</returns>
    /// <exception cref="StoreUnavailableException">No node answered the first request.</exception>
    public static Task<LockLease?> TryAcquireLockAsync(
        this IKeyValueClient client, string name, TimeSpan wait, LockOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        if (wait < TimeSpan.Zero && wait != Timeout.InfiniteTimeSpan)
            throw new ArgumentOutOfRangeException(
                nameof(wait), wait, "The wait must be 0 or more, or Timeout.InfiniteTimeSpan.");
        return new LockWaiter(client, new(name), LockOptions.Checked(options)).AcquireAsync(wait, cancellationToken);
    }

    /// <inheritdoc cref="TryAcquireLockAsync(IKeyValueClient, string, TimeSpan, LockOptions?, CancellationToken)"/>
    [OverloadResolutionPriority(-1)] // new() and default mean options
    public static Task<LockLease?> TryAcquireLockAsync(
        this IKeyValueClient client, string name, TimeSpan wait, CancellationToken cancellationToken) =>
        client.TryAcquireLockAsync(name, wait, options: null, cancellationToken);

    /// <summary>
    /// Waits to become the leader, then runs the work. If leadership is lost, cancels the work, waits for it to end,
    /// and runs it again after the next win. The call keeps trying through outages of the store: if the work fails
    /// because of one, the failure is logged, and the work runs again after the next win.
    /// </summary>
    /// <param name="work">
    /// The leader's work. It receives the lease, and a token that is canceled when the lease is lost or this call is
    /// canceled.
    /// </param>
    /// <returns>
    /// A task that completes once the work has returned or thrown an error of its own while still the leader, and
    /// the lock has been released.
    /// </returns>
    /// <exception cref="OperationCanceledException">
    /// The call was canceled. If the work then threw an exception, that is the inner exception.
    /// </exception>
    public static async Task RunWhileLeaderAsync(
        this IKeyValueClient client, string name, Func<LockLease, CancellationToken, Task> work,
        LockOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(work);
        options = LockOptions.Checked(options);
        var caller = new CallerScheduler(options.TimeToLive);
        while (true)
        {
            var lease = await CampaignAsync(client, name, options, cancellationToken).ConfigureAwait(false);
            await using var resigning = lease.ConfigureAwait(false);
            using var stop = CancellationTokenSource.CreateLinkedTokenSource(lease.Lost, cancellationToken);
            Task? working = null; // stays null if the caller's scheduler is blocked, which is no outage
            try
            {
                working = await caller.InvokeAsync(WorkAsync, stop.Token).ConfigureAwait(false);
                await working.ConfigureAwait(false);
                if (!lease.Lost.IsCancellationRequested) return;
            }
            catch (Exception e) when (cancellationToken.IsCancellationRequested || lease.WasLost
                || (e is OperationCanceledException && lease.Lost.IsCancellationRequested))
            {
                // Libraries report a cancellation in their own ways: SqlClient as a SqlException.
                if (e is not OperationCanceledException) (client as IChangeClient)?.Logger?.StoppedWorkFailed(name, e);
                if (cancellationToken.IsCancellationRequested)
                    throw new OperationCanceledException("The election was canceled.", e, cancellationToken);
            }
            catch (KeyValueException e)
                when (working is not null && (LockClaim.IsOutage(e) || e is InsufficientStorageException))
            {
                (client as IChangeClient)?.Logger?.WorkInterrupted(name, e);
                await lease.DisposeAsync().ConfigureAwait(false);
                await Task.Delay(OutagePause, options.TimeProvider, cancellationToken).ConfigureAwait(false);
            }

            async Task WorkAsync() => await work(lease, stop.Token).ConfigureAwait(false);
        }
    }

    /// <summary>Runs the work while this process is the leader, with the default <see cref="LockOptions"/>.</summary>
    [OverloadResolutionPriority(-1)] // new() and default mean options
    public static Task RunWhileLeaderAsync(
        this IKeyValueClient client, string name, Func<LockLease, CancellationToken, Task> work,
        CancellationToken cancellationToken) =>
        client.RunWhileLeaderAsync(name, work, options: null, cancellationToken);

    /// <summary>Reads the leader of an election, or the holder of a lock, linearizably.</summary>
    /// <returns>Null if there is no leader or holder.</returns>
    /// <exception cref="StoreUnavailableException">No majority answered in time.</exception>
    public static async Task<LockHolder?> GetLeaderAsync(
        this IKeyValueClient client, string name, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        var read = await client.TryGetAsync(new LockKeys(name).Holder, null, cancellationToken).ConfigureAwait(false);
        return read.OrThrow() is { } found ? LeaderIn(found.Value, found.Revision) : null;
    }

    /// <summary>
    /// Yields the current leader, and then each change of leader, until canceled; null while there is none. A short
    /// leadership or vacancy may be skipped, but never the latest state. Yields nothing while the store is unavailable.
    /// </summary>
    public static IAsyncEnumerable<LockHolder?> WatchLeaderAsync(
        this IKeyValueClient client, string name, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        return LeadersAsync(client, new(name), new LockOptions().TimeProvider, cancellationToken);
    }

    private static async Task<LockLease> CampaignAsync(
        IKeyValueClient client, string name, LockOptions options, CancellationToken cancellation)
    {
        while (true)
        {
            try
            {
                return await client.AcquireLockAsync(name, options, cancellation).ConfigureAwait(false);
            }
            catch (KeyValueException e) when (e is StoreUnavailableException or InsufficientStorageException)
            {
                await Task.Delay(OutagePause, options.TimeProvider, cancellation).ConfigureAwait(false);
            }
        }
    }

    /// <returns>Null while a restore has reserved the lock, because no process holds it then.</returns>
    private static LockHolder? LeaderIn(Value holder, long revision) =>
        LockRecord.Read(holder) is var record && record != LockRecord.Reservation
            ? new(record.Value, record.TokenAt(revision))
            : null;

    private static async IAsyncEnumerable<LockHolder?> LeadersAsync(
        IKeyValueClient client, LockKeys keys, TimeProvider time,
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        LockHolder? last = null;
        using var signal = new KeySignal(client, keys.Holder, put => LeaderIn(put.Value!, put.Revision) != last);
        for (var isKnown = false; ;)
        {
            var read = await client.TryGetAsync(keys.Holder, null, cancellation).ConfigureAwait(false);
            var leader = read is ReadResult.Found found ? LeaderIn(found.Value, found.Revision) : null;
            var isAnswered = read is not ReadResult.Unavailable;
            if (isAnswered && (!isKnown || leader != last))
            {
                (last, isKnown) = (leader, true);
                yield return leader;
            }
            await signal.WaitAsync(isAnswered ? ObserverPeriod : OutagePause, time, cancellation).ConfigureAwait(false);
            cancellation.ThrowIfCancellationRequested();
        }
    }
}

/// <summary>The holder of a lock, or the leader of an election.</summary>
/// <param name="Value">The holder's description of itself, from <see cref="LockOptions.Value"/>.</param>
/// <param name="Token">The holder's fencing token: see <see cref="LockLease.Token"/>.</param>
public sealed record LockHolder(string Value, long Token);
