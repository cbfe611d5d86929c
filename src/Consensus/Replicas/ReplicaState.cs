namespace OrleansKv.Consensus;

/// <summary>A replica's durable state besides its registers.</summary>
/// <param name="Epoch">The clear epoch; never decreases.</param>
internal readonly record struct ReplicaState(long Epoch, Floor Floor)
{
    private readonly SharePromises? _shares;

    public SharePromises Shares
    {
        get => _shares ?? SharePromises.None;
        init => _shares = value.Terms.IsEmpty ? null : value;
    }

    /// <summary>A ballot promised for every key, to end older terms (rules R74, R78, R190); none at first.</summary>
    public Ballot Seal { get; init; }

    /// <summary>
    /// The ballot below which this replica lacks nothing: it has every entry that is or will be chosen under a lower
    /// ballot, or a later entry of the same key (rule R190). None at first.
    /// </summary>
    public Ballot Reconciled { get; init; }

    public static readonly ReplicaState Initial = new(1, default);
}

/// <summary>
/// The highest ballot and revision of all erased rows: an absent key counts as promised at the ballot, so that
/// erasing forgets no promise and no revision (rules R2 and R27). A clear may raise the revision further (rule R42).
/// </summary>
internal readonly record struct Floor(Ballot Ballot, long Revision);
