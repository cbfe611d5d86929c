namespace OrleansKv;

/// <summary>The result of reading a key: found, absent or unavailable.</summary>
public abstract record ReadResult
{
    /// <summary>The result of a get for whose value the node has no memory at present.</summary>
    internal static readonly ReadResult Overloaded =
        new Unavailable("Too many large values are being read: read fewer at a time.") { IsOverloaded = true };

    private ReadResult()
    {
    }

    /// <summary>The key has a value.</summary>
    /// <param name="Value">The value with its media type.</param>
    /// <param name="Revision">The current revision, for a compare and set.</param>
    /// <param name="ExpiresAt">When the key expires; null: never.</param>
    /// <param name="Confirmed">False for a local read: the value may be stale, or never committed.</param>
    public sealed record Found(Value Value, long Revision, DateTimeOffset? ExpiresAt, bool Confirmed = true)
        : ReadResult
    {
        /// <summary>
        /// The time of the read by the clocks of the nodes, to compare with <see cref="ExpiresAt"/>. Null if the key
        /// never expires, or the node does not say.
        /// </summary>
        internal DateTimeOffset? StoreTime { get; init; }

        /// <summary>Compares two results, ignoring when they were read.</summary>
        public bool Equals(Found? other) => other is not null && Value == other.Value && Revision == other.Revision
            && ExpiresAt == other.ExpiresAt && Confirmed == other.Confirmed;

        /// <inheritdoc/>
        public override int GetHashCode() => HashCode.Combine(Value, Revision, ExpiresAt, Confirmed);

        /// <summary>
        /// Returns this result with <see cref="StoreTime"/> set to now, if the key has an expiry and the cluster's time
        /// is known.
        /// </summary>
        /// <param name="store">
        /// The cluster's clock. Shows 1970 until the node has measured the clocks of a majority.
        /// </param>
        internal Found Dated(TimeProvider store) =>
            ExpiresAt is not null && store.GetUtcNow() is var now && now > DateTimeOffset.UnixEpoch
                ? this with { StoreTime = now }
                : this;
    }

    /// <summary>There is no such key.</summary>
    public sealed record Absent : ReadResult;

    /// <summary>No majority answered in time.</summary>
    public sealed record Unavailable(string Reason) : ReadResult
    {
        /// <summary>Whether the node is short of memory, so that its client should slow down.</summary>
        internal bool IsOverloaded { get; init; }
    }
}
