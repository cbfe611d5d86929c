using Orleans.Placement;

namespace OrleansKv.GrainState;

public interface ITally : IGrainWithIntegerKey
{
    /// <returns>The round that it had before.</returns>
    Task<long> SetAsync(long round);
}

/// <summary>Keeps its change in memory, and writes it only when it is deactivated.</summary>
[PreferLocalPlacement]
public sealed class Tally([PersistentState("tally")] IPersistentState<CounterState> stored) : Grain, ITally
{
    private bool _isChanged;

    public Task<long> SetAsync(long round)
    {
        var before = stored.State.Count;
        (stored.State.Count, _isChanged) = (round, round != before);
        return Task.FromResult(before);
    }

    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken) =>
        _isChanged ? stored.WriteStateAsync(cancellationToken) : Task.CompletedTask;
}
