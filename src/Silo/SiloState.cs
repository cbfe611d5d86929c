namespace OrleansKv.Silo;

/// <summary>The state of a node's silo. Requests go through grains only while it is up.</summary>
internal enum SiloState
{
    /// <summary>The node is configured to run without a silo.</summary>
    None,

    /// <summary>The silo has not started yet: the node serves without it.</summary>
    Starting,

    Up,

    /// <summary>The silo has ended or failed to start. The node serves without it, and retries.</summary>
    Down,
}
