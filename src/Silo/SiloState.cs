namespace OrleansKv.Silo;

/// <summary>Whether a node's requests go through grains.</summary>
internal enum SiloState
{
    /// <summary>Never: the cluster file has no membership.</summary>
    None,

    /// <summary>The silo has not started yet: the node serves without it.</summary>
    Starting,

    Up,

    /// <summary>Not now: the node serves without a silo, and retries.</summary>
    Down,
}
