namespace OrleansKv;

/// <summary>The consistency level of a read.</summary>
public enum Consistency
{
    /// <summary>The read sees every change that was committed before it began. The default.</summary>
    Linearizable,

    /// <summary>
    /// The read uses only this node's replica. The value may be stale, or may never have been committed. Do not
    /// use its revision as a condition: another value may have the same one.
    /// </summary>
    Local,

    /// <summary>
    /// A linearizable read that also decides the key's earlier changes with an unknown outcome. A change that has not
    /// taken effect by then never will, unless its request is still on its way to a node. This read may write to disk,
    /// and needs write permission for the key.
    /// </summary>
    Settled,

    /// <summary>
    /// For listings and counts: all pages show what was committed at one instant during the first request, with whole
    /// transactions. While clients write, the first page may take about a second. Request each further page within
    /// 30 s, or it fails with a <c>RequestRefusedException</c> of the type "no-snapshot".
    /// </summary>
    Snapshot,
}
