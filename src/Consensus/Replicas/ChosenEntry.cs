namespace OrleansKv.Consensus;

/// <summary>The latest entry that a majority has accepted under a proposer's current term (rule R123).</summary>
/// <param name="Ballot">The ballot under which a majority accepted it.</param>
/// <param name="Entry">The entry; omitted if the reader already gets it from a replica.</param>
internal sealed record ChosenEntry(Ballot Ballot, Entry? Entry);

/// <summary>A read that asks a proposer for its <see cref="ChosenEntry"/>.</summary>
/// <param name="epoch">The clear epoch in which the reader counts replies.</param>
/// <param name="configurationEpoch">The epoch of the voter configuration in which it counts them.</param>
internal abstract class ChosenQuery(long epoch, long configurationEpoch)
{
    public long Epoch => epoch;

    public long ConfigurationEpoch => configurationEpoch;

    /// <summary>Receives the proposer's answer.</summary>
    /// <param name="chosen">Null if the proposer has no chosen entry to report.</param>
    public abstract void Take(ChosenEntry? chosen);
}
