namespace OrleansKv.TestKit.Memory;

/// <summary>The state of restores of a <see cref="MemoryStore"/>.</summary>
internal sealed class MemoryRestores : IRestoreStore
{
    private readonly Lock _lock = new();

    public Guid? ClusterId { get; } = Guid.NewGuid();

    public RestoreState Known { get; private set; } = RestoreState.Empty;

    /// <summary>While it is set, reads fail, and edits end with what it returns or throws.</summary>
    public Func<Outcome>? Outage { get; set; }

    public ValueTask<RestoreState?> ReadAsync(CancellationToken cancellationToken) =>
        new(Outage?.Invoke() is null ? Known : null);

    public Task<Outcome> EditAsync(Func<RestoreState, RestoreState> edit, CancellationToken cancellationToken)
    {
        if (Outage is { } outage) return Task.FromResult(outage());
        lock (_lock) Known = RestoreState.Read(edit(Known).ToBytes());
        return Task.FromResult<Outcome>(new Outcome.Committed(1, false));
    }
}
