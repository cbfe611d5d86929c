namespace OrleansKv.Client.Retrying;

/// <summary>How one attempt at one node ended.</summary>
internal abstract record Attempt<TReply>
{
    private Attempt()
    {
    }

    /// <summary>A final answer.</summary>
    /// <param name="Succeeded">
    /// False for a refusal, which concerns only this attempt: the outcome of earlier attempts stays open.
    /// </param>
    public sealed record Answered(TReply Reply, bool Succeeded) : Attempt<TReply>;

    /// <summary>No node received the request: there was no connection, or only a read was sent.</summary>
    public sealed record Refused(string Reason) : Attempt<TReply>
    {
        /// <summary>Something answered that is not a node.</summary>
        public bool IsByStranger { get; init; }
    }

    /// <summary>The node answered that it did nothing, and that a retry may succeed.</summary>
    public sealed record Busy(string Reason, TimeSpan? RetryAfter) : Attempt<TReply>;

    /// <summary>Sent, with no answer or the answer "outcome unknown": a change may have taken effect.</summary>
    /// <param name="RetryAfter">How long to wait before the next round; null: as usual.</param>
    public sealed record Lost(string Reason, TimeSpan? RetryAfter = null) : Attempt<TReply>
    {
        /// <summary>When the node received it, for the repeats; null if it did not say.</summary>
        public string? Received { get; init; }

        /// <inheritdoc cref="Refused.IsByStranger"/>
        public bool IsByStranger { get; init; }
    }
}

/// <summary>How an operation ended, after all its attempts.</summary>
internal abstract record Ending<TReply>
{
    private Ending()
    {
    }

    /// <summary>The error for spans and metrics; null if there is an answer.</summary>
    public string? Error => this switch
    {
        Answered => null,
        Unavailable => "unavailable",
        _ => "unknown",
    };

    /// <summary>Why there is no answer; empty if there is one.</summary>
    public string WhyNot => this switch
    {
        Unavailable(var reasons, _, _) => reasons,
        Unknown(var reason) => reason,
        _ => "",
    };

    /// <param name="Lost">How the answer to an earlier attempt of the change was lost; null: none was.</param>
    public sealed record Answered(TReply Reply, string? Lost = null) : Ending<TReply>;

    /// <summary>No node served it: a change was definitely not applied.</summary>
    /// <param name="Reasons">The last reason of each node.</param>
    /// <param name="Unreached">Whether nothing answered at all.</param>
    /// <param name="OutOfTime">Whether the deadline ended it.</param>
    public sealed record Unavailable(string Reasons, bool Unreached, bool OutOfTime) : Ending<TReply>;

    /// <summary>A change may have taken effect, or may still.</summary>
    public sealed record Unknown(string Reason) : Ending<TReply>;
}
