namespace OrleansKv.TestKit.Memory;

/// <summary>A store in memory whose calls a test can hold back, or end otherwise.</summary>
internal sealed class HookedStore(MemoryStore inner) : IKeyValueStore
{
    public HookedStore() : this(new MemoryStore(TimeProvider.System))
    {
    }

    /// <summary>Transactions go to it directly.</summary>
    public MemoryStore Inner => inner;

    /// <summary>Stands around each change: it gets the key, the change and what applies it.</summary>
    public Func<string, Change, Func<Task<Outcome>>, Task<Outcome>> Change { get; set; } =
        (_, _, apply) => apply();

    /// <summary>Reads wait for it.</summary>
    public Task Readable { get; set; } = Task.CompletedTask;

    public async ValueTask<ReadResult> GetAsync(Key key, Consistency consistency, CancellationToken cancellationToken)
    {
        await Readable;
        return await inner.GetAsync(key, consistency, cancellationToken);
    }

    public ValueTask<Outcome> ChangeAsync(Key key, Change change, CancellationToken cancellationToken) =>
        new(Change(key.Text, change, () => inner.ChangeAsync(key, change, cancellationToken).AsTask()));

    public ValueTask<Outcome> ClearAsync(long revisionFloor, CancellationToken cancellationToken) =>
        inner.ClearAsync(revisionFloor, cancellationToken);

    public ValueTask<ListResult> ListAsync(ListQuery query, CancellationToken cancellationToken) =>
        inner.ListAsync(query, cancellationToken);
}
