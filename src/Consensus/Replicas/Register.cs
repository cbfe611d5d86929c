namespace OrleansKv.Consensus;

/// <summary>The durable state of one key on one replica.</summary>
/// <param name="Promised">Lower ballots are rejected. Never decreases.</param>
/// <param name="Accepted">The ballot of the entry; never above promised. None: the register is only promised.</param>
internal sealed record Register(Ballot Promised, Ballot Accepted, Entry? Entry)
{
    private static readonly Value Unread = new(ReadOnlyMemory<byte>.Empty, Value.Binary);

    /// <summary>Whether the entry was accepted under this ballot and clear epoch.</summary>
    public bool Holds(Ballot accepted, long epoch) => Accepted == accepted && Entry?.Epoch == epoch;

    /// <summary>
    /// Whether the register has a value, and nothing was promised since it was accepted. The next accept of the same
    /// term can then be decided without reading the row (rule R67).
    /// </summary>
    public bool IsOverwritable => Promised == Accepted && Entry is { IsTombstone: false };

    /// <summary>
    /// Whether this is a placeholder from <see cref="StandIn"/>, which must never be stored or shown.
    /// </summary>
    public bool IsStandIn => ReferenceEquals(Entry?.Value, Unread);

    /// <summary>
    /// Creates a placeholder for an overwritable register with this ballot and clear epoch, to save a disk read.
    /// </summary>
    public static Register StandIn(Ballot accepted, long epoch) =>
        new(accepted, accepted, new(epoch, 0, Unread, 0, 0, []));
}
