using System.Runtime.InteropServices;
using System.Security.Cryptography;
using Medallion.Threading;
using OrleansKv.Client;

namespace OrleansKv.DistributedLock;

/// <summary>
/// A provider for the DistributedLock library, backed by OrleansKv's locks. A name refers to the same lock, with the
/// same queue of waiters, as in <see cref="LockCalls"/> and 'kv lock'.
/// </summary>
public sealed class OrleansKvLockProvider : IDistributedLockProvider
{
    private readonly IKeyValueClient _client;
    private readonly LockOptions _options;

    /// <summary>Creates a provider that takes its locks through the given client.</summary>
    /// <param name="options">The options for all locks of this provider; null for the defaults.</param>
    /// <exception cref="ArgumentException">The options are not valid; the message says why.</exception>
    public OrleansKvLockProvider(IKeyValueClient client, LockOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(client);
        (_client, _options) = (client, LockOptions.Checked(options));
    }

    /// <summary>Creates a lock object, without acquiring the lock.</summary>
    /// <param name="name">Any text. If it is not a valid lock name in the store, its hash is used.</param>
    /// <returns>A lock whose handles are of the type <see cref="OrleansKvLockHandle"/>.</returns>
    public IDistributedLock CreateLock(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        return new NamedLock(_client, _options, LockKeys.IsName(name)
            ? name
            : "sha256-" + Convert.ToHexStringLower(SHA256.HashData(MemoryMarshal.AsBytes(name.AsSpan()))));
    }

    private sealed class NamedLock(IKeyValueClient client, LockOptions options, string name) : IDistributedLock
    {
        public string Name => name;

        public ValueTask<IDistributedSynchronizationHandle?> TryAcquireAsync(
            TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
            new(TryAsync(Checked(timeout), cancellationToken));

        public ValueTask<IDistributedSynchronizationHandle> AcquireAsync(
            TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
            new(WaitAsync(Checked(timeout ?? Timeout.InfiniteTimeSpan), cancellationToken));

#pragma warning disable RS0030 // the synchronous calls of the interface block the thread
        public IDistributedSynchronizationHandle? TryAcquire(
            TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
            TryAcquireAsync(timeout, cancellationToken).AsTask().GetAwaiter().GetResult();

        public IDistributedSynchronizationHandle Acquire(
            TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
            AcquireAsync(timeout, cancellationToken).AsTask().GetAwaiter().GetResult();
#pragma warning restore RS0030

        /// <summary>Validates a timeout against the range that the library's other providers accept.</summary>
        private static TimeSpan Checked(TimeSpan timeout) =>
            timeout == Timeout.InfiniteTimeSpan || timeout.TotalMilliseconds is >= 0 and <= int.MaxValue
                ? timeout
                : throw new ArgumentOutOfRangeException(
                    nameof(timeout), timeout, "The timeout must be 0 to 24 days, or Timeout.InfiniteTimeSpan.");

        private async Task<IDistributedSynchronizationHandle?> TryAsync(TimeSpan wait, CancellationToken stop) =>
            await client.TryAcquireLockAsync(name, wait, options, stop).ConfigureAwait(false) is { } lease
                ? new OrleansKvLockHandle(lease)
                : null;

        private async Task<IDistributedSynchronizationHandle> WaitAsync(TimeSpan wait, CancellationToken stop) =>
            await TryAsync(wait, stop).ConfigureAwait(false)
            ?? throw new TimeoutException($"The lock '{name}' was not free within {wait.TotalSeconds:0.###} s.");
    }
}

/// <summary>A lock that this process holds, until the handle is disposed.</summary>
public sealed class OrleansKvLockHandle : IDistributedSynchronizationHandle
{
    private readonly LockLease _lease;

    /// <summary>
    /// Signals that the lock was lost. A normal release does not cancel it, as in the library's other providers.
    /// </summary>
    private readonly CancellationTokenSource _lost = new();
    private readonly CancellationTokenRegistration _link;
    private volatile bool _isDisposed;

    internal OrleansKvLockHandle(LockLease lease) => (_lease, _link) = (lease, lease.Lost.Register(_lost.Cancel));

    /// <inheritdoc cref="LockLease.Token"/>
    public long FencingToken => _lease.Token;

    /// <summary>
    /// A token that signals the loss of the lock. It is canceled before the store can let the lock expire, and as soon
    /// as the lock's key is found deleted.
    /// </summary>
    /// <exception cref="ObjectDisposedException">The handle is disposed.</exception>
    public CancellationToken HandleLostToken
    {
        get
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            if (_lease.Lost.IsCancellationRequested) _ = _lost.CancelAsync();
            return _lost.Token;
        }
    }

    /// <summary>Releases the lock.</summary>
    public ValueTask DisposeAsync()
    {
        _isDisposed = true;
        _link.Unregister();
        return _lease.DisposeAsync();
    }

    /// <summary>Releases the lock, and blocks the thread until the store has answered.</summary>
#pragma warning disable RS0030 // the interface is synchronous
    public void Dispose() => DisposeAsync().AsTask().GetAwaiter().GetResult();
#pragma warning restore RS0030
}
