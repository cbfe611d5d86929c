namespace OrleansKv.Consensus;

/// <summary>The answer of an acceptor. It is sent only after the state it describes is on disk (rule R5).</summary>
internal abstract record Reply
{
    private Reply()
    {
    }

    /// <summary>Grants a prepare, and reports what the replica has accepted for the key.</summary>
    /// <param name="Accepted">None when the register is absent, only promised, or of an older epoch.</param>
    /// <param name="Revision">The highest revision this replica knows for the key: its entry's or its floor's.</param>
    public sealed record Promise(Ballot Accepted, Entry? Entry, long Revision) : Reply
    {
        /// <inheritdoc cref="ReplicaState.Reconciled"/>
        public Ballot Reconciled { get; init; }
    }

    public sealed record Acceptance : Reply
    {
        public static readonly Acceptance Instance = new();
    }

    public sealed record Confirmed : Reply
    {
        public static readonly Confirmed Instance = new();
    }

    /// <summary>Refuses a request, usually because the replica has promised a higher ballot.</summary>
    public sealed record Rejected(Ballot Promised) : Reply;

    /// <summary>The clear epoch of the request is older than the replica's.</summary>
    /// <param name="Epoch">The clear epoch of the replica.</param>
    public sealed record StaleEpoch(long Epoch) : Reply;

    /// <summary>Reports what the replica has accepted for a key, without promising anything.</summary>
    /// <param name="Accepted">None when absent, only promised, or of an older epoch.</param>
    /// <param name="Entry">Null when there is none, or when the reader already has it.</param>
    public sealed record ReadAnswer(Ballot Accepted, Entry? Entry) : Reply
    {
        /// <summary>The highest ballot that the replica has promised for the key; null unless the read asks.</summary>
        public Ballot? Promised { get; init; }
    }

    public sealed record CurrentEpoch(long Epoch) : Reply;

    /// <summary>No reply will arrive.</summary>
    public sealed record Unreachable(string Reason) : Reply
    {
        /// <summary>Whether the request may have reached the acceptor. Not sent between nodes.</summary>
        public bool WasSent { get; init; } = true;

        /// <summary>Whether this node's replica refused a value for lack of space. Not sent between nodes.</summary>
        public bool IsDiskFull { get; init; }
    }
}
