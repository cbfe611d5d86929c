using Orleans.Placement;

namespace OrleansKv.GrainState;

public interface ITally : IGrainWithIntegerKey
{
    /// <returns>The round that was stored when it was activated, so a call may be repeated.</returns>
    Task<long> SetAsync(long round);
}

/// <summary>Keeps its change in memory, and writes it only when it is deactivated.</summary>
[PreferLocalPlacement]
public sealed class Tally([PersistentState("tally")] IPersistentState<CounterState> stored) : Grain, ITally
{
    private long? _stored;

    public Task<long> SetAsync(long round)
    {
        (_stored, stored.State.Count) = (_stored ?? stored.State.Count, round);
        return Task.FromResult(_stored.Value);
    }

    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken) =>
        _stored is not null ? stored.WriteStateAsync(cancellationToken) : Task.CompletedTask;
}
