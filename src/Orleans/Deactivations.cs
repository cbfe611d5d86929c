using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace OrleansKv.Providers;

/// <summary>
/// The grains that this silo is deactivating, and those that it has yet to deactivate. Orleans deactivates any number
/// of them together, also in a silo that keeps running, and drops their states even if their last writes fail.
/// </summary>
internal sealed class Deactivations(
    IServiceProvider services, IOptions<GrainCollectionOptions> options, StopDeadline deadline)
    : IActivationWorkingSetObserver
{
    /// <summary>
    /// A key in the request context of a silo that has grains deactivated because the store ends with it.
    /// </summary>
    public const string StoreEnds = "OrleansKv.StoreEnds";

    /// <summary>The timer with which Orleans abandons a deactivation has a coarser clock, and may fire early.</summary>
    private static readonly TimeSpan TimerSlack = TimeSpan.FromMilliseconds(20);

    private readonly ConcurrentDictionary<ActivationId, (long Since, bool IsForStoreEnd)> _open = new();
    private readonly ConcurrentDictionary<IActivationWorkingSetMember, bool> _active =
        new(ReferenceEqualityComparer.Instance);

    private int _count;
    private int _forStoreEnd;

    public LostStates Lost { get; } = new();

    /// <summary>The activated grains that may have a state, and whose deactivation has not ended.</summary>
    public IEnumerable<GrainId> Active => _active.Keys.OfType<IGrainContext>().Select(grain => grain.GrainId);

    /// <summary>Whether a stopping node must keep its replica for these grains.</summary>
    public bool NeedEndingStore => Volatile.Read(ref _forStoreEnd) > 0;

    /// <summary>The timestamp at which the deactivation of the calling grain began; null if it has not.</summary>
    public long? OfCaller =>
        Volatile.Read(ref _count) > 0 && Grains.GrainContext is { } grain
        && _open.TryGetValue(grain.ActivationId, out var open)
            ? open.Since
            : null;

    /// <summary>Resolved late: it depends on the catalog, which depends on this.</summary>
    private IGrainContextAccessor Grains => field ??= services.GetRequiredService<IGrainContextAccessor>();

    /// <summary>Whether Orleans still waits for a deactivation that began then.</summary>
    public bool HasTimeLeft(long since) => RealTime.Clock.GetElapsedTime(since) < options.Value.DeactivationTimeout;

    public bool IsForStoreEnd(ActivationId activation) =>
        NeedEndingStore && _open.TryGetValue(activation, out var open) && open.IsForStoreEnd;

    /// <summary>The providers activate grains too; a stopping node uses Orleans' management grain.</summary>
    public void OnAdded(IActivationWorkingSetMember member)
    {
        if (member is not IGrainContext { GrainInstance: IStatelessGrain or IManagementGrain }) _active[member] = true;
    }

    /// <summary>Orleans calls this within the request that causes the deactivation.</summary>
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
