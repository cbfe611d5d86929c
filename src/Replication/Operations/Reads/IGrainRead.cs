using OrleansKv.Consensus;
using OrleansKv.Replication.Diagnostics;

namespace OrleansKv.Replication.Operations.Reads;

/// <summary>A get as the key's grain sees it (rule R123). Any thread calls its members: they must not block.</summary>
public interface IGrainRead
{
    long Epoch { get; }

    long ConfigurationEpoch { get; }

    internal TraceParent? Trace { get; }

    /// <summary>Receives what this node's replica has accepted, before the grain waits for anything.</summary>
    /// <returns>Whether the grain is to add the entry that its term has chosen.</returns>
    internal bool NeedsTerm(Reply.ReadAnswer seen);

    /// <summary>Receives the grain's answer, once.</summary>
    /// <param name="seen">The answer of this node's replica.</param>
    /// <param name="chosen">Null if it was not needed, or the grain has no term.</param>
    internal void Take(Reply seen, ChosenEntry? chosen);
}
