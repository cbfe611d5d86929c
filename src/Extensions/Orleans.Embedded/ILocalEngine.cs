using OrleansKv.Engine;

namespace OrleansKv.Embedded;

/// <summary>The node in this process, as <see cref="LocalClient"/> uses it.</summary>
internal interface ILocalEngine
{
    /// <exception cref="InvalidOperationException">The node has not started.</exception>
    StoreEngine Engine { get; }

    ClusterStatus Status { get; }

    /// <summary>
    /// Whether the stopping silo has given up on the store, for lack of a majority or of time. Requests then fail
    /// immediately.
    /// </summary>
    bool IsStranded { get; }

    /// <summary>
    /// Whether the node's timers have lately been late, as behind a long queue in the thread pool. Its operations may
    /// then time out or be refused, although the store works.
    /// </summary>
    bool IsStalled => false;

    /// <summary>Whether the node has stopped, or is about to.</summary>
    bool IsClosed => false;
}
