using Microsoft.Extensions.DependencyInjection;
using Orleans.Placement;
using Orleans.Storage;

namespace OrleansKv.GrainState;

public interface ICounter : IGrainWithStringKey
{
    Task AddAsync();
}

[GenerateSerializer]
public sealed class CounterState
{
    [Id(0)] public long Count { get; set; }

    [Id(1)] public string Text { get; set; } = new('x', 100);
}

/// <summary>
/// Writes its state to the provider that its key begins with. It lives at its caller's silo, so that the storage is
/// measured and not the messaging.
/// </summary>
[PreferLocalPlacement]
public sealed class Counter : Grain, ICounter
{
    private const string Name = "counter";

    private readonly GrainState<CounterState> _state = new(new());
    private IGrainStorage _storage = null!;

    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        _storage = ServiceProvider.GetRequiredKeyedService<IGrainStorage>(this.GetPrimaryKeyString().Split('/')[0]);
        return _storage.ReadStateAsync(Name, this.GetGrainId(), _state, cancellationToken);
    }

    public Task AddAsync()
    {
        _state.State!.Count++;
        return _storage.WriteStateAsync(Name, this.GetGrainId(), _state, CancellationToken.None);
    }
}
