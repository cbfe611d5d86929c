namespace OrleansKv.Client;

/// <summary>An HTTP response, with its body and the headers that the client uses.</summary>
/// <param name="Revision">The revision in the ETag, if there is one.</param>
internal sealed record KvReply(
    Server Server, int Status, ReadOnlyMemory<byte> Body, string? ContentType, long? Revision,
    TimeSpan? RetryAfter)
{
    public DateTimeOffset? ExpiresAt { get; init; }

    /// <summary>Whether the response has a header that only OrleansKv nodes send.</summary>
    public bool IsMarked { get; init; }

    /// <summary>When the node received the request, which retries send back; null if it did not say.</summary>
    public string? Received { get; init; }

    /// <summary>Whether the node closes the connection after this response, as it does while shutting down.</summary>
    public bool IsLast { get; init; }

    /// <summary>
    /// The current time on the clock by which keys expire. A node sends it with its status or an expiry.
    /// </summary>
    public DateTimeOffset? StoreTime { get; init; }

    /// <summary>Where a redirect leads.</summary>
    public Uri? Location { get; init; }

    /// <summary>
    /// How the response to an earlier attempt was lost, or null if none was. That attempt may have applied a change
    /// that this reply refuses.
    /// </summary>
    public string? Lost { get; init; }

    public bool Succeeded => Status is >= 200 and < 300;

    /// <summary>The text of a refusal, for messages.</summary>
    public override string ToString() => ProblemText.Describe(this);
}
