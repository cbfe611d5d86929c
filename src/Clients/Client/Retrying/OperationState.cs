namespace OrleansKv.Client.Retrying;

/// <summary>What is known about one operation between its attempts.</summary>
/// <param name="busyLimit">See <see cref="BusyDeadline.Limit"/>; null if the operation has no such deadline.</param>
internal sealed class OperationState<TReply>(
    Operation operation, RetryPolicy policy, long start, TimeSpan? busyLimit = null)
{
    private string? _lost;
    private int _losses;
    private bool _hasLostGateway;
    private bool _metForeignServer;
    private bool _metConnectTimeout;

    /// <summary>Whether no attempt has reached a node so far.</summary>
    private bool _isUnreached = true;

    public long Start { get; } = start;

    /// <inheritdoc cref="Operation.Bytes"/>
    public long Bytes => operation.Bytes;

    public TimeSpan Deadline { get; } = Longer(busyLimit ?? operation.Deadline ?? policy.Deadline, operation.Wait);

    /// <summary>Whether <see cref="Deadline"/> is a <see cref="BusyDeadline"/>, which an outage cuts short.</summary>
    public bool WaitsWhileBusy => busyLimit is not null;

    /// <summary>Whether at least one attempt has ended.</summary>
    public bool IsBegun { get; private set; }

    /// <summary>
    /// Whether every attempt so far was turned away, as at a wrong address. A connection that times out is no such
    /// sign: the first TLS handshake of a busy process can take that long. A caller without any patience still
    /// gets one round only.
    /// </summary>
    public bool OnlyRefused => _isUnreached && (!_metConnectTimeout || policy.RefusedPatience == TimeSpan.Zero);

    /// <summary>Whether this is a change whose outcome stays unknown unless a retry is answered.</summary>
    public bool IsInDoubt => _lost is not null;

    /// <summary>How many attempts were refused for overload.</summary>
    public int Overloads { get; private set; }

    /// <summary>The longest Retry-After of this round.</summary>
    public TimeSpan RetryAfter { get; private set; }

    /// <summary>Why each target failed. Allocated on first use, because most operations have no failures.</summary>
    private Dictionary<string, string> Reasons => field ??= [];

    /// <summary>The duration of the slowest failed attempt at each target.</summary>
    private Dictionary<string, TimeSpan> Slowest => field ??= [];

    public void BeginRound() => RetryAfter = TimeSpan.Zero;

    /// <summary>Records how long an attempt took that did not end the operation.</summary>
    public void NoteDuration(string target, TimeSpan took)
    {
        if (took > Slowest.GetValueOrDefault(target)) Slowest[target] = took;
    }

    /// <summary>Records that the operation waited for its turn at a target, and was not sent there.</summary>
    public void NoteUnsent(string target, string reason)
    {
        _isUnreached = false;
        Reasons.TryAdd(target, reason);
    }

    /// <summary>Whether the deadline might cut off another attempt, and so turn "not applied" into "unknown".</summary>
    public bool IsTooLateFor(string target, TimeSpan left)
    {
        // A read has nothing to lose, and neither has a change whose outcome is unknown already.
        if (!IsBegun || !operation.IsChange || _lost is not null) return false;
        var needed = Slowest.GetValueOrDefault(target) + RetryPolicy.ReserveOf(Deadline);
        return left < needed && left < policy.AttemptTimeout;
    }

    /// <summary>Records how an attempt ended, and decides whether the operation is finished.</summary>
    /// <param name="isCut">
    /// Whether the deadline shortened the attempt's timeout. If so, a missing answer says little about the node, and
    /// does not replace its earlier failure reason.
    /// </param>
    /// <returns>The operation's result, or null if another attempt is needed.</returns>
    public RetryResult<TReply>? EndAttempt(string target, Attempt<TReply> attempt, bool isCut)
    {
        IsBegun = true;
        var isForeign = attempt.Cause == FailureCause.ForeignServer;
        _metForeignServer |= isForeign;
        switch (attempt)
        {
            case Attempt<TReply>.Answered answered:
                return Check(answered);
            case Attempt<TReply>.Refused refused:
                // A lookup that is still running is no sign of a wrong address, so it gets the whole deadline.
                _isUnreached &= refused.Cause != FailureCause.SlowDns;
                _metConnectTimeout |= refused.Cause == FailureCause.ConnectTimeout;
                Reasons[target] = refused.Reason;
                return null;
            case Attempt<TReply>.Busy busy:
                _isUnreached = false;
                if (busy.Cause == FailureCause.Overloaded) Overloads++;
                Reasons[target] = busy.Reason;
                WaitFor(busy.RetryAfter);
                return null;
            case Attempt<TReply>.Lost lost:
                // A read that the deadline cut off after earlier connect timeouts was most likely still connecting.
                _isUnreached &= isForeign || (isCut && _metConnectTimeout && !operation.IsChange);
                WaitFor(lost.RetryAfter);
                return NoteLoss(target, lost, isCut);
            default:
                throw new InvalidOperationException($"Attempt {attempt} is unknown.");
        }
    }

    public RetryResult<TReply> GiveUp(bool outOfTime) => _lost is not null
        ? new RetryResult<TReply>.Unknown(_lost)
        : new RetryResult<TReply>.Unavailable(
            string.Join("; ", Reasons.Select(r => NodeMessage.WithName(r.Key, r.Value.TrimEnd('.')))),
            _isUnreached && !_metForeignServer, outOfTime);

    private static TimeSpan Longer(TimeSpan time, TimeSpan by) => time < TimeSpan.MaxValue - by ? time + by : time;

    private void WaitFor(TimeSpan? pause)
    {
        if (pause > RetryAfter) RetryAfter = pause.Value;
    }

    /// <summary>
    /// Turns a refused retry into an unknown outcome if an earlier response was lost, because that earlier attempt may
    /// have been applied.
    /// </summary>
    /// <returns>Null if no answer was lost.</returns>
    public RetryResult<TReply>.Unknown? AfterLoss(string refusal) =>
        _lost is null ? null : new($"{_lost}; the retry was refused: {refusal}");

    private RetryResult<TReply> Check(Attempt<TReply>.Answered answered) =>
        !answered.Succeeded && AfterLoss($"{answered.Reply}") is { } unknown
            ? unknown with { RetryFailedCondition = answered.FailedCondition }
            : new RetryResult<TReply>.Answered(answered.Reply, _lost);

    private RetryResult<TReply>.Unknown? NoteLoss(string target, Attempt<TReply>.Lost lost, bool isCut)
    {
        if (!isCut || !Reasons.ContainsKey(target)) Reasons[target] = lost.Reason;
        if (!operation.IsChange) return null;
        _lost = NodeMessage.WithName(target, lost.Reason);
        if (lost.Cause != FailureCause.Stalled && !(lost.IsOfGateway && _hasLostGateway)) _losses++;
        _hasLostGateway |= lost.IsOfGateway;
        return MayRepeat() ? null : new(_lost);
    }

    private bool MayRepeat() => operation.Repetition switch
    {
        Repetition.Never => false,
        Repetition.InWindow => _losses <= policy.LostAnswerRetries,
        _ => true,
    };
}

/// <summary>Formats a node's message so that it names the node only once. Many messages begin with the name.</summary>
internal static class NodeMessage
{
    /// <summary>Prefixes the node's name unless the text begins with it, as in "A: connection refused".</summary>
    public static string WithName(string node, string text) => IsNamed(node, text) ? text : $"{node}: {text}";

    /// <summary>
    /// Removes the node's name, for use in a sentence that already has it: "A reaches no majority" becomes "it reaches
    /// no majority".
    /// </summary>
    public static string WithoutName(string node, string text) =>
        IsNamed(node, text) ? "it" + text[node.Length..]
        : text.StartsWith($"{node}: ", StringComparison.Ordinal) ? text[(node.Length + 2)..]
        : text;

    private static bool IsNamed(string node, string text) =>
        text.StartsWith(node + " ", StringComparison.Ordinal);
}
