using Orleans.Concurrency;
using Orleans.Placement;
using Orleans.Transactions.Abstractions;

namespace OrleansKv.Textbook;

[GenerateSerializer]
internal sealed class KeyState
{
    [Id(0), Immutable]
    public byte[]? Value { get; set; }
}

/// <summary>Placed by a hash of the key, like the store's grains, so that every silo has an equal share.</summary>
[HashBasedPlacement]
internal sealed class KeyGrain([PersistentState("key")] IPersistentState<KeyState> state) : Grain, IKeyGrain
{
    public Task SetAsync(Immutable<byte[]> value)
    {
        state.State.Value = value.Value;
        return state.WriteStateAsync();
    }

    public ValueTask<Immutable<byte[]?>> GetAsync() => new(new Immutable<byte[]?>(state.State.Value));
}

[HashBasedPlacement, Reentrant]
internal sealed class TransactionalKeyGrain([TransactionalState("txn")] ITransactionalState<KeyState> state)
    : Grain, ITransactionalKeyGrain
{
    public Task SetAsync(Immutable<byte[]> value) => state.PerformUpdate(current => current.Value = value.Value);
}

[StatelessWorker(1), Reentrant]
internal sealed class WriterGrain : Grain, IWriterGrain
{
    /// <remarks>The keys are locked in order, because Orleans resolves a deadlock only by a timeout.</remarks>
    public async Task SetAllAsync(Immutable<string[]> keys, Immutable<byte[]> value)
    {
        foreach (var key in keys.Value.Order(StringComparer.Ordinal))
            await GrainFactory.GetGrain<ITransactionalKeyGrain>(key).SetAsync(value);
    }
}
