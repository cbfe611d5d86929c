using OrleansKv.Replication.CatchUp;
using OrleansKv.Replication.Replicas;
using OrleansKv.Replication.Routing;

namespace OrleansKv.Replication;

/// <inheritdoc cref="IAvailability"/>
internal sealed class Availability(CommitMonitor commits, CatchUpService catchUp) : IAvailability
{
    private volatile bool _isStopping;

    public bool IsStopping => _isStopping;

    public bool IsYielding => _isStopping || commits.HangsFor is not null;

    public bool IsFilling => catchUp.IsFilling;

    public void BeginStop() => _isStopping = true;
}
