using OrleansKv.Engine;

namespace OrleansKv.Embedded;

/// <summary>The node in this process, as <see cref="LocalClient"/> uses it.</summary>
internal interface ILocalEngine
{
    /// <exception cref="InvalidOperationException">The node has not started.</exception>
    StoreEngine Engine { get; }

    ClusterStatus Status { get; }

    /// <summary>The silo is stopping, and no majority or no time is left: a request would only delay it.</summary>
    bool IsStranded { get; }

    /// <summary>The node has stopped, or is about to.</summary>
    bool IsClosed => false;
}
