namespace OrleansKv.Client;

/// <param name="Revision">From the ETag.</param>
internal sealed record KvReply(
    Server Server, int Status, ReadOnlyMemory<byte> Body, string? ContentType, long? Revision,
    TimeSpan? RetryAfter)
{
    public DateTimeOffset? ExpiresAt { get; init; }

    /// <summary>Whether it has a header that only nodes send.</summary>
    public bool IsMarked { get; init; }

    /// <inheritdoc cref="KvRequest.Received"/>
    public string? Received { get; init; }

    /// <summary>The node closes the connection after it, as it does while it stops.</summary>
    public bool IsLast { get; init; }

    /// <summary>The time by which keys expire, which a node sends with its status and with an expiry.</summary>
    public DateTimeOffset? StoreTime { get; init; }

    /// <summary>Where a redirect leads.</summary>
    public Uri? Location { get; init; }

    /// <summary>
    /// How the answer to an earlier attempt was lost; null: none was. What this reply refuses, that attempt may have
    /// done.
    /// </summary>
    public string? Lost { get; init; }

    public bool Succeeded => Status is >= 200 and < 300;

    /// <summary>The text of a refusal, for messages.</summary>
    public override string ToString() => ProblemText.Describe(this);
}
