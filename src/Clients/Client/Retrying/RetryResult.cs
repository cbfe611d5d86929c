namespace OrleansKv.Client.Retrying;

/// <summary>How an operation ended, after all its attempts.</summary>
internal abstract record RetryResult<TReply>
{
    private RetryResult()
    {
    }

    /// <summary>The error for spans and metrics; null if there is an answer.</summary>
    public string? Error => this switch
    {
        Answered => null,
        Unavailable => "unavailable",
        _ => "unknown",
    };

    /// <summary>The write result to report if no node gave a final answer: not applied, or unknown.</summary>
    public WriteResult Unanswered => this is Unavailable
        ? new WriteResult.NotApplied(WhyNot)
        : new WriteResult.Unknown(WhyNot) { RetryFailedCondition = this is Unknown { RetryFailedCondition: true } };

    /// <summary>Why there is no answer; empty if there is one.</summary>
    public string WhyNot => this switch
    {
        Unavailable(var reasons, _, _) => reasons,
        Unknown(var reason) => reason,
        _ => "",
    };

    /// <summary>A node gave a final answer, which may be a success or a refusal.</summary>
    /// <param name="Lost">How the answer to an earlier attempt of the change was lost; null: none was.</param>
    public sealed record Answered(TReply Reply, string? Lost = null) : RetryResult<TReply>;

    /// <summary>No node served the operation. If it was a change, it was definitely not applied.</summary>
    /// <param name="Reasons">The last reason of each node.</param>
    /// <param name="Unreached">Whether nothing answered at all.</param>
    /// <param name="OutOfTime">Whether the deadline ended it.</param>
    public sealed record Unavailable(string Reasons, bool Unreached, bool OutOfTime) : RetryResult<TReply>;

    /// <summary>A change may have taken effect, or may still.</summary>
    public sealed record Unknown(string Reason) : RetryResult<TReply>
    {
        /// <inheritdoc cref="WriteResult.Unknown.RetryFailedCondition"/>
        public bool RetryFailedCondition { get; init; }
    }
}
