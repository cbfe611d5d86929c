namespace OrleansKv.Client.Retrying;

/// <summary>How one attempt at one node ended.</summary>
internal abstract record Attempt<TReply>
{
    private Attempt()
    {
    }

    public FailureCause Cause { get; init; }

    /// <summary>Why the attempt did not end its operation; null if it was answered.</summary>
    public string? Failure => this switch
    {
        Refused refused => refused.Reason,
        Busy busy => busy.Reason,
        Lost lost => lost.Reason,
        _ => null,
    };

    /// <summary>The size of the values in the answer.</summary>
    public long Bytes { get; init; }

    /// <summary>The node answered that it did nothing, and that a retry may succeed.</summary>
    public static Attempt<TReply> NotServed(string reason, bool isOverloaded) =>
        new Busy(reason, null) { Cause = isOverloaded ? FailureCause.Overloaded : FailureCause.Other };

    /// <summary>The node gave a final answer, so the operation is not retried.</summary>
    /// <param name="Succeeded">
    /// False for a refusal, which concerns only this attempt: the outcome of earlier attempts stays open.
    /// </param>
    public sealed record Answered(TReply Reply, bool Succeeded) : Attempt<TReply>
    {
        public bool FailedCondition { get; init; } = Reply is WriteResult.ConditionFailed;
    }

    /// <summary>
    /// No node served the request: either there was no connection, or a read was answered by something other than a
    /// node.
    /// </summary>
    public sealed record Refused(string Reason) : Attempt<TReply>;

    /// <summary>The node answered that it did nothing, and that a retry may succeed.</summary>
    public sealed record Busy(string Reason, TimeSpan? RetryAfter) : Attempt<TReply>
    {
        /// <summary>The node's reply, for callers that need more than the reason text.</summary>
        public TReply? Reply { get; init; }
    }

    /// <summary>Sent, with no answer or the answer "outcome unknown": a change may have taken effect.</summary>
    /// <param name="RetryAfter">How long to wait before the next round; null: as usual.</param>
    public sealed record Lost(string Reason, TimeSpan? RetryAfter = null) : Attempt<TReply>
    {
        /// <summary>
        /// When the node received the request, which retries send back; null if the node did not report it.
        /// </summary>
        public string? Received { get; init; }

        /// <summary>
        /// Whether the attempt failed because an Orleans gateway was lost. Orleans does not say whether it sent the
        /// call, and fails once for each closed gateway, so all such failures count as one toward the retry limit.
        /// </summary>
        public bool IsOfGateway { get; init; }
    }
}

/// <summary>Why an attempt failed, in a form that code can act on. The reason text is only for people.</summary>
internal enum FailureCause
{
    Other,

    /// <summary>Nothing listens at the address.</summary>
    ConnectionRefused,

    /// <summary>No connection was established in time. The node may be gone, or either side may be busy.</summary>
    ConnectTimeout,

    /// <summary>The node answered that it cannot serve.</summary>
    NotServing,

    /// <summary>The node answered that it has too much work. It has not failed.</summary>
    Overloaded,

    /// <summary>The node is in this process, which has lately been too busy to run its timers.</summary>
    Stalled,

    /// <summary>Something answered that is not a node.</summary>
    ForeignServer,

    /// <summary>A proxy answered in place of the node, which it may reach later.</summary>
    Proxy,

    /// <summary>The lookup of the host name has failed.</summary>
    UnresolvedName,

    /// <summary>The lookup of the host name is still running.</summary>
    SlowDns,

    /// <summary>The node was skipped, because the cluster reports it as slow.</summary>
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
/// <param name="Deadline">The time limit including retries, or null for that of the retry policy.</param>
internal readonly record struct Operation(string Name, Repetition Repetition, TimeSpan? Deadline = null)
{
    public bool IsChange => Repetition != Repetition.Read;

    /// <summary>The size of the values that each attempt sends.</summary>
    public long Bytes { get; init; }

    /// <summary>Whether the operation must not wait behind ordinary calls (<see cref="UrgentKeys"/>).</summary>
    public bool IsUrgent { get; init; }

    /// <summary>Whether the operation reads or changes a single key, unlike a listing or a transaction.</summary>
    public bool IsForOneKey { get; init; }

    /// <summary>Whether the operation reads only one node's replica, which also works during an outage.</summary>
    public bool IsLocal { get; init; }

    /// <summary>
    /// How long a node may deliberately delay its answer, as while a claim waits for a job. This time is added to the
    /// deadline, and what is left of it to the timeout of each attempt.
    /// </summary>
    public TimeSpan Wait { get; init; }

    /// <summary>What is left of <see cref="Wait"/> once the operation has run for this long.</summary>
    public TimeSpan WaitAfter(TimeSpan elapsed) => elapsed < Wait ? Wait - elapsed : TimeSpan.Zero;

    public static Operation Get(string key, TimeSpan? deadline) =>
        new("get", Repetition.Read, deadline) { IsUrgent = UrgentKeys.IsUrgent(key), IsForOneKey = true };

    /// <summary>Describes a change of one key that has an idempotency key.</summary>
    public static Operation Change(string name, string key, Change change, TimeSpan? deadline) =>
        new(name, OfChange(change.Condition), deadline)
        {
            Bytes = change.Value?.Bytes.Length ?? 0,
            IsUrgent = UrgentKeys.IsUrgent(key, creates: change.Condition.Kind == ConditionKind.Absent),
            IsForOneKey = true,
        };

    /// <summary>Returns how safely a change with this condition and an idempotency key can be retried.</summary>
    public static Repetition OfChange(Condition condition) =>
        condition.Kind == ConditionKind.Revision ? Repetition.AtRevision : Repetition.InWindow;
}

/// <summary>
/// Whether and why an operation is safe to retry after a lost response (docs/internals/protocol/retries.md).
/// </summary>
internal enum Repetition
{
    /// <summary>Safe to retry, because the operation changes nothing.</summary>
    Read,

    /// <summary>
    /// Safe to retry, because its condition, such as a revision, cannot hold again once it is applied.
    /// </summary>
    AtRevision,

    /// <summary>
    /// Safe to retry if the retry states the time since the first attempt. The store then either recognizes the
    /// idempotency key, or refuses a retry whose first attempt it may have forgotten.
    /// </summary>
    InWindow,

    /// <summary>Unsafe to retry: the operation is never sent again once it may have been applied.</summary>
    Never,
}

/// <summary>
/// Measures the time since the first attempt of a change whose response was lost. Retries carry this age, so that the
/// store can tell whether it may have forgotten that attempt, and never applies the change twice.
/// </summary>
internal sealed class RepeatAge(TimeProvider time)
{
    /// <summary>The least age of a retry. Ages are sent in milliseconds, and zero stands for a first attempt.</summary>
    private static readonly TimeSpan MinAge = TimeSpan.FromMilliseconds(1);

    private AgeClock? _sent;

    /// <summary>
    /// When a node received the first attempt whose outcome is unknown. The time of a later attempt says nothing about
    /// the first.
    /// </summary>
    public string? Received { get; private set; }

    public int LostAnswers { get; private set; }

    /// <param name="attempt">Gets the age; null while no answer was lost.</param>
    public async Task<Attempt<TReply>> TryAsync<TReply>(Func<TimeSpan?, Task<Attempt<TReply>>> attempt)
    {
        var start = new AgeClock(time);
        var age = _sent?.Elapsed;
        var end = await attempt(age < MinAge ? MinAge : age).ConfigureAwait(false);
        if (end is Attempt<TReply>.Lost lost && _sent is null) (_sent, Received) = (start, lost.Received);
        if (end is Attempt<TReply>.Lost) LostAnswers++;
        return end;
    }
}
