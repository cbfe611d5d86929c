namespace OrleansKv.Consensus;

/// <summary>
/// One replica's entry of a key, as a prepare or a backup compares it with those of other replicas (rules R6 and R191).
/// </summary>
/// <param name="Accepted">The ballot of the entry; none if the replica has no entry.</param>
/// <param name="Reconciled">The replica's <see cref="ReplicaState.Reconciled"/>, read no later than the entry.</param>
internal readonly record struct ReportedEntry(Ballot Accepted, Ballot Reconciled)
{
    /// <summary>
    /// Whether another replica's entry is not needed, although its ballot is higher. Below its reconciled ballot, this
    /// replica has everything that is or will ever be chosen, so the other entry is a failed write.
    /// </summary>
    /// <remarks>
    /// A replica that is reconciled as far has replaced its failed writes (rule R192). If it has an entry that this one
    /// lacks, this disk has lost a row, and must not take the good copies with it.
    /// </remarks>
    public bool RulesOut(ReportedEntry other) =>
        Accepted < other.Accepted && other.Accepted < Reconciled && other.Reconciled < Reconciled;

    /// <summary>
    /// Whether to continue from this entry instead of the other one. Whichever is preferred builds on every chosen
    /// entry that the other builds on, so the order of comparisons cannot lose a write.
    /// </summary>
    public bool IsPreferredTo(ReportedEntry other)
    {
        if (Accepted == other.Accepted) return Reconciled > other.Reconciled; // the same entry, with more evidence
        return Accepted > other.Accepted ? !other.RulesOut(this) : RulesOut(other);
    }
}
