using System.Runtime.CompilerServices;
using System.Text.Json;

namespace OrleansKv.Client.Tests.Locks;

/// <summary>What happens to a request, in seconds. An answer after the deadline is an unknown outcome.</summary>
internal readonly record struct Trip(double There = 0.001, double Back = 0.001)
{
    public const double Never = 1e6;

    public static readonly Trip Quick = new(0.001);
}

/// <summary>
/// A process with a client. Its watches are as weak as the contract allows: they start late, and show only the state
/// that a key has every 50 ms.
/// </summary>
internal sealed class Participant : IKeyValueClient
{
    private readonly LockWorld _world;

    public Participant(LockWorld world, string name, TimeSpan timeToLive)
    {
        (_world, Clock) = (world, new(world));
        Options = new() { Value = name, TimeToLive = timeToLive, TimeProvider = Clock };
    }

    public ProcessClock Clock { get; }

    public LockOptions Options { get; }

    /// <summary>Gets the request, such as "set locks/job/holder".</summary>
    public Func<string, Trip> Network { get; set; } = _ => Trip.Quick;

    /// <summary>Seconds until a watch is established.</summary>
    public double WatchDelay { get; set; } = 0.005;

    public JsonSerializerOptions Json => throw new NotSupportedException();

    public Task<LockLease> AcquireAsync(CancellationToken stop = default) =>
        this.AcquireLockAsync("job", Options, stop);

    public Task<LockLease?> TryAcquireAsync(double wait = 0) =>
        this.TryAcquireLockAsync("job", LockWorld.Seconds(wait), Options);

    /// <summary>The next such request takes this trip.</summary>
    public void Once(string request, Trip trip) => Network = sent =>
    {
        if (sent != request) return Trip.Quick;
        Network = _ => Trip.Quick;
        return trip;
    };

    public Task<ReadResult> TryGetAsync(
        string key, ReadOptions? options = null, CancellationToken cancellationToken = default) =>
        SendAsync(
            $"get {key}", () => _world.Read(key), new ReadResult.Unavailable("no answer"), options?.Deadline,
            cancellationToken);

    public Task<WriteResult> TrySetAsync(
        string key, Value value, WriteOptions? options = null, CancellationToken cancellationToken = default) =>
        ChangeAsync("set", key, value, options, cancellationToken);

    public Task<WriteResult> TryDeleteAsync(
        string key, WriteOptions? options = null, CancellationToken cancellationToken = default) =>
        ChangeAsync("delete", key, null, options, cancellationToken);

    public async IAsyncEnumerable<KeyEntry> ListAsync(
        string prefix = "", bool values = false, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        var keys = await SendAsync($"list {prefix}", () => _world.List(prefix), null, null, cancellationToken);
        foreach (var (key, entry) in keys ?? throw new StoreUnavailableException("no answer"))
            yield return new(key.Text, entry.Revision, entry.Value, entry.ExpiresAt);
    }

    /// <summary>Watches only the key that equals the prefix.</summary>
    public async IAsyncEnumerable<StoreEvent> WatchAsync(
        string prefix = "", WatchOptions? options = null,
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        _world.Requests++;
        await Clock.PassAsync(WatchDelay);
        var (known, epoch) = (_world.Read(prefix), _world.Store.Epoch);
        for (StoreEvent? next = new StoreEvent.Ready(null); !cancellationToken.IsCancellationRequested;)
        {
            if (next is not null) yield return next;
            await Clock.PassAsync(0.05);
            var now = _world.Read(prefix);
            next = epoch != _world.Store.Epoch ? new StoreEvent.Cleared(++epoch, null)
                : now == known ? null
                : now is ReadResult.Found found ? new StoreEvent.Put(prefix, found.Value, found.Revision, null, null)
                : new StoreEvent.Deleted(prefix, 0, null);
            known = next is StoreEvent.Cleared ? new ReadResult.Absent() : now;
        }
    }

    public Task<WriteResult> TryIncrementAsync(
        string key, long by = 1, WriteOptions? options = null, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException();

    public Task<WriteResult> TryTouchAsync(
        string key, TimeSpan? timeToLive, WriteOptions? options = null,
        CancellationToken cancellationToken = default) => throw new NotSupportedException();

    public Task<WriteResult> TryClearAsync(CancellationToken cancellationToken = default) =>
        throw new NotSupportedException();

    public Task<IReadOnlyList<BatchResult>> BatchAsync(
        IReadOnlyList<BatchOperation> operations, TimeSpan? deadline = null,
        CancellationToken cancellationToken = default) => throw new NotSupportedException();

    public Task<ClusterStatus> GetStatusAsync(CancellationToken cancellationToken = default) =>
        throw new NotSupportedException();

    private Task<WriteResult> ChangeAsync(
        string verb, string key, Value? value, WriteOptions? options, CancellationToken stop) =>
        SendAsync(
            $"{verb} {key}", () => _world.Apply(key, value, options, this), new WriteResult.Unknown("no answer"),
            options?.Deadline, stop);

    private Task<T> SendAsync<T>(
        string request, Func<T> apply, T unanswered, TimeSpan? deadline, CancellationToken stop)
    {
        _world.Requests++;
        var (trip, answer) = (Network(request), new TaskCompletionSource<T>());
        _world.After(LockWorld.Seconds(trip.There), () =>
        {
            var result = apply();
            Clock.After(LockWorld.Seconds(trip.Back), () => answer.TrySetResult(result));
        });
        Clock.After(deadline ?? LockWorld.Seconds(10), () => answer.TrySetResult(unanswered));
        return answer.Task.WaitAsync(stop);
    }
}
