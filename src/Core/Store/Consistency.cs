namespace OrleansKv;

/// <summary>The consistency level of a read.</summary>
public enum Consistency
{
    /// <summary>The read sees every change that was committed before it began. The default.</summary>
    Linearizable,

    /// <summary>
    /// The read uses only this node's replica. The value may be stale, or may never have been committed.
    /// </summary>
    Local,
}
