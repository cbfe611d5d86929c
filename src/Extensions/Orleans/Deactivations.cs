using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace OrleansKv.Providers;

/// <summary>
/// Tracks this silo's active and deactivating grains, to detect lost state. Orleans deactivates any number of grains
/// together, even in a running silo, and drops their states even if their final writes fail.
/// </summary>
internal sealed class Deactivations(
    IServiceProvider services, IOptions<GrainCollectionOptions> options, StopDeadline deadline)
    : IActivationWorkingSetObserver
{
    /// <summary>
    /// The request context key that marks a deactivation requested by a stopping node whose exit will leave the store
    /// without a majority.
    /// </summary>
    public const string StoreEnds = "OrleansKv.StoreEnds";

    /// <summary>
    /// A margin on the deactivation timeout. Orleans' timer uses a coarser clock, and may fire early.
    /// </summary>
    private static readonly TimeSpan TimerSlack = TimeSpan.FromMilliseconds(20);

    private readonly ConcurrentDictionary<ActivationId, (long Since, bool IsForStoreEnd)> _open = new();
    private readonly ConcurrentDictionary<IActivationWorkingSetMember, bool> _active =
        new(ReferenceEqualityComparer.Instance);

    private int _count;
    private int _forStoreEnd;

    public LostStates Lost { get; } = new();

    /// <summary>The activated grains that may have a state, and whose deactivation has not ended.</summary>
    public IEnumerable<GrainId> Active => _active.Keys.OfType<IGrainContext>().Select(grain => grain.GrainId);

    /// <summary>
    /// Whether grains are still deactivating at the request of a stopping node, which must keep its replica running
    /// until they finish.
    /// </summary>
    public bool NeedEndingStore => Volatile.Read(ref _forStoreEnd) > 0;

    /// <summary>The timestamp at which the deactivation of the calling grain began; null if it has not.</summary>
    public long? OfCaller =>
        Volatile.Read(ref _count) > 0 && Grains.GrainContext is { } grain
        && _open.TryGetValue(grain.ActivationId, out var open)
            ? open.Since
            : null;

    /// <summary>
    /// Finds the calling grain. Resolved lazily to avoid a dependency cycle through Orleans' catalog.
    /// </summary>
    private IGrainContextAccessor Grains => field ??= services.GetRequiredService<IGrainContextAccessor>();

    /// <summary>Whether a deactivation that began at this timestamp is still within Orleans' timeout.</summary>
    public bool HasTimeLeft(long since) => RealTime.Clock.GetElapsedTime(since) < options.Value.DeactivationTimeout;

    public bool IsForStoreEnd(ActivationId activation) =>
        NeedEndingStore && _open.TryGetValue(activation, out var open) && open.IsForStoreEnd;

    /// <summary>
    /// Tracks a new activation, except for the stateless grains that OrleansKv itself uses, including Orleans'
    /// management grain.
    /// </summary>
    public void OnAdded(IActivationWorkingSetMember member)
    {
        if (member is not IGrainContext { GrainInstance: IStatelessGrain or IManagementGrain }) _active[member] = true;
    }

    /// <summary>
    /// Records the start of a deactivation. Orleans calls this within the request that caused it, so that request's
    /// context is available.
    /// </summary>
    public void OnDeactivating(IActivationWorkingSetMember member)
    {
        var isForStoreEnd = RequestContext.Get(StoreEnds) is true;
        if (member is not IGrainContext grain
            || !_open.TryAdd(grain.ActivationId, (RealTime.Clock.GetTimestamp(), isForStoreEnd))) return;
        Interlocked.Increment(ref _count);
        if (isForStoreEnd) Interlocked.Increment(ref _forStoreEnd);
    }

    public void OnDeactivated(IActivationWorkingSetMember member)
    {
        if (member is not IGrainContext grain) return;
        var wasOpen = _open.TryRemove(grain.ActivationId, out var open);
        if (wasOpen && IsInTime(open.Since)) deadline.NoteProgress();
        else if (_active.ContainsKey(member)) Lost.NoteCutShort(grain.GrainId);
        _active.TryRemove(member, out _);
        if (!wasOpen) return;
        Interlocked.Decrement(ref _count);
        if (open.IsForStoreEnd) Interlocked.Decrement(ref _forStoreEnd);
    }

    private bool IsInTime(long since) => !deadline.HasPassed
        && RealTime.Clock.GetElapsedTime(since) < options.Value.DeactivationTimeout - TimerSlack;
}
