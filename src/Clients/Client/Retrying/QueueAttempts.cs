namespace OrleansKv.Client.Retrying;

/// <summary>How claims and changes of jobs are retried, on every transport.</summary>
internal static class QueueAttempts
{
    /// <summary>Describes a claim for the retry loop. Its attempts exclude each other, so any number is safe.</summary>
    public static Operation AsOperation(this ClaimRequest request) =>
        new("claim", Repetition.AtRevision) { Wait = request.Wait };

    /// <summary>Describes a change of a job for the retry loop. Once applied, it cannot apply again.</summary>
    public static Operation AsOperation(this JobChange change) => new(
        change.Action switch
        {
            JobAction.Ack => "ack",
            JobAction.Nack => "nack",
            JobAction.Extend => "extend",
            JobAction.RetryDead => "retry",
            _ => "delete",
        },
        Repetition.AtRevision)
    {
        IsForOneKey = true,
    };

    /// <summary>Returns a claim for its next attempt, which waits only for the rest of the claim's time.</summary>
    /// <param name="elapsed">The time since the call began.</param>
    /// <param name="age">The time since an attempt whose answer was lost; null if there was none.</param>
    public static ClaimRequest After(this ClaimRequest request, TimeSpan elapsed, TimeSpan? age) => request with
    {
        Wait = request.AsOperation().WaitAfter(elapsed),
        MayBeRetry = request.MayBeRetry || age is not null,
    };
}
