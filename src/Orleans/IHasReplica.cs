namespace OrleansKv.Providers;

/// <summary>A client in the process of a node.</summary>
internal interface IHasReplica
{
    /// <summary>Reads that node's replica alone, which costs no message and may be out of date.</summary>
    ValueTask<ReadResult> PeekAsync(string key);
}
