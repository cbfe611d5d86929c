namespace OrleansKv;

/// <summary>What a read may show.</summary>
public enum Consistency
{
    /// <summary>The newest chosen entry; linearizable. The default.</summary>
    Linearizable,

    /// <summary>The entry of this node's replica: it may be stale, or may never have been chosen.</summary>
    Local,
}
