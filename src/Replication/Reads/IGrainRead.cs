using OrleansKv.Consensus;
using OrleansKv.Replication.Diagnostics;

namespace OrleansKv.Replication.Reads;

/// <summary>A get as the key's grain sees it (rule R123). Members run on any thread, and must not block.</summary>
internal interface IGrainRead
{
    long Epoch { get; }

    long ConfigurationEpoch { get; }

    internal TraceParent? Trace { get; }

    /// <summary>Receives what this node's replica has accepted, before the grain waits for anything.</summary>
    /// <returns>Whether the grain must also supply the entry that was last chosen in its term.</returns>
    internal bool NeedsTerm(Reply.ReadAnswer seen);

    /// <summary>Receives the grain's answer, once.</summary>
    /// <param name="seen">The answer of this node's replica.</param>
    /// <param name="chosen">The entry last chosen in the grain's term; null if not needed, or without a term.</param>
    internal void Take(Reply seen, ChosenEntry? chosen);
}
