namespace OrleansKv.Client.Retrying;

/// <summary>How one attempt at one node ended.</summary>
internal abstract record Attempt<TReply>
{
    private Attempt()
    {
    }

    public FailureCause Cause { get; init; }

    /// <summary>A final answer.</summary>
    /// <param name="Succeeded">
    /// False for a refusal, which concerns only this attempt: the outcome of earlier attempts stays open.
    /// </param>
    public sealed record Answered(TReply Reply, bool Succeeded) : Attempt<TReply>
    {
        public bool FailedCondition { get; init; } = Reply is WriteResult.ConditionFailed;
    }

    /// <summary>No node received the request: there was no connection, or only a read was sent.</summary>
    public sealed record Refused(string Reason) : Attempt<TReply>;

    /// <summary>The node answered that it did nothing, and that a retry may succeed.</summary>
    public sealed record Busy(string Reason, TimeSpan? RetryAfter) : Attempt<TReply>
    {
        /// <summary>The answer, where the caller needs more than its reason.</summary>
        public TReply? Reply { get; init; }
    }

    /// <summary>Sent, with no answer or the answer "outcome unknown": a change may have taken effect.</summary>
    /// <param name="RetryAfter">How long to wait before the next round; null: as usual.</param>
    public sealed record Lost(string Reason, TimeSpan? RetryAfter = null) : Attempt<TReply>
    {
        /// <summary>When the node received it, for the retries; null if it did not say.</summary>
        public string? Received { get; init; }

        /// <summary>
        /// Orleans found no way to a node. It does not say whether it sent anything, and fails like this once for each
        /// gateway that has closed: together these count as one lost answer.
        /// </summary>
        public bool IsOfGateway { get; init; }
    }
}

/// <summary>Why an attempt failed, where a program acts on it. The reason of an attempt is only for people.</summary>
internal enum FailureCause
{
    Other,

    /// <summary>Nothing listens at the address.</summary>
    ConnectionRefused,

    /// <summary>The node answered that it cannot serve.</summary>
    NotServing,

    /// <summary>Something answered that is not a node.</summary>
    ForeignServer,

    /// <summary>A proxy answered in place of the node, which it may reach later.</summary>
    Proxy,

    /// <summary>The lookup of the host name has failed.</summary>
    UnresolvedName,

    /// <summary>The lookup of the host name is still running.</summary>
    SlowDns,

    /// <summary>The node was passed over, because the cluster calls it slow.</summary>
    SlowNode,
}

/// <summary>What a client knows about a target before an attempt, in the order of preference.</summary>
internal enum TargetHealth
{
    Good,

    /// <summary>The node serves, but much more slowly than the others.</summary>
    Slow,

    /// <summary>An attempt at the node has failed a moment ago.</summary>
    Suspected,

    /// <summary>The node does not answer.</summary>
    Silent,
}

/// <summary>What the retry loop must know about an operation.</summary>
/// <param name="Name">For logs and metrics: "get", "set" and so on.</param>
/// <param name="Deadline">From the first attempt to the end; null: the policy's.</param>
internal readonly record struct Operation(string Name, Repetition Repetition, TimeSpan? Deadline = null)
{
    public bool IsChange => Repetition != Repetition.Read;

    /// <summary>A change of one key that carries an idempotency key.</summary>
    public static Repetition OfChange(Condition condition) =>
        condition.Kind == ConditionKind.Revision ? Repetition.AtRevision : Repetition.InWindow;
}

/// <summary>What retrying an operation can do after its answer was lost (docs/internals/protocol/retries.md).</summary>
internal enum Repetition
{
    /// <summary>Harmless: the operation changes nothing.</summary>
    Read,

    /// <summary>Harmless: its condition can be true at most once.</summary>
    AtRevision,

    /// <summary>Harmless with its age: the store recognizes its idempotency key, or refuses it.</summary>
    InWindow,

    /// <summary>Harmful: it is never sent again once it may have been applied.</summary>
    Never,
}

/// <summary>
/// How old a change is when it is retried after a lost answer. The store then knows whether the key may have forgotten
/// the first attempt, and does not apply it twice.
/// </summary>
internal sealed class RepeatAge(TimeProvider time)
{
    private long? _sent;

    /// <summary>
    /// When a node received the first attempt whose outcome is unknown. The time of a later attempt says nothing about
    /// the first.
    /// </summary>
    public string? Received { get; private set; }

    public int LostAnswers { get; private set; }

    /// <param name="attempt">Gets the age; null while no answer was lost.</param>
    public async Task<Attempt<TReply>> TryAsync<TReply>(Func<TimeSpan?, Task<Attempt<TReply>>> attempt)
    {
        var start = time.GetTimestamp();
        var end = await attempt(_sent is { } sent ? time.GetElapsedTime(sent) : null).ConfigureAwait(false);
        if (end is Attempt<TReply>.Lost lost && _sent is null) (_sent, Received) = (start, lost.Received);
        if (end is Attempt<TReply>.Lost) LostAnswers++;
        return end;
    }
}
