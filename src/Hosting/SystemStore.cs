using OrleansKv.Api.Security;
using OrleansKv.Replication.Operations;

namespace OrleansKv.Hosting;

/// <summary>The system keys of the replicas, for the tokens of the API.</summary>
internal sealed class SystemStore(SystemKeys keys) : ISystemStore
{
    public Task<ReadResult> GetAsync(string name, CancellationToken cancellationToken) =>
        keys.GetAsync(name, cancellationToken);

    public Task<WriteResult> CompareAndSetAsync(
        string name, Value value, long? revision, CancellationToken cancellationToken) =>
        keys.CompareAndSetAsync(name, value, revision, cancellationToken);
}
