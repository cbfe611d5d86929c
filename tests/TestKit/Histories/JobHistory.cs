namespace OrleansKv.TestKit.Histories;

/// <summary>
/// The calls on one reliable queue, as its clients saw them, and the rules that they must keep. It uses no product
/// code. A job is identified by its value, a number; times are stamps of one counter.
/// </summary>
/// <param name="Dead">The dead letters, once the queue has no other job.</param>
public sealed record JobHistory(
    IReadOnlyList<JobHistory.Push> Pushes, IReadOnlyList<JobHistory.Claim> Claims, IReadOnlyList<JobHistory.Use> Uses,
    IReadOnlyList<JobHistory.Letter> Dead, int MaxAttempts)
{
    /// <returns>A message for each broken rule.</returns>
    public IEnumerable<string> Violations()
    {
        var claims = Claims.ToLookup(claim => claim.Job);
        var uses = Uses.ToLookup(use => use.Job);
        var dead = Dead.ToLookup(letter => letter.Job);
        return
            from push in Pushes
            from violation in ViolationsOf(push, [.. claims[push.Job]], [.. uses[push.Job]], [.. dead[push.Job]])
            select $"job {push.Job} {violation}";
    }

    private IEnumerable<string> ViolationsOf(Push push, Claim[] claims, Use[] uses, Letter[] dead)
    {
        var acks = uses.Where(use => use.IsAck).ToList();
        if (push.Outcome == CallOutcome.NotApplied && claims.Length + dead.Length > 0)
            yield return "was delivered although its push was rejected";
        if ((push.Outcome == CallOutcome.Committed || claims.Length > 0) && dead.Length == 0
            && acks.TrueForAll(ack => ack.Outcome == CallOutcome.NotApplied))
            yield return "is lost: it is neither acknowledged nor dead";
        if (dead.Length + acks.Count(ack => ack.Outcome == CallOutcome.Committed) > 1)
            yield return "has ended twice";
        if (dead.Any(letter => letter.Attempts != MaxAttempts) || claims.Any(claim => claim.Attempt > MaxAttempts))
            yield return $"did not get exactly {MaxAttempts} attempts before it died";
        if (claims.DistinctBy(claim => claim.Attempt).Count() < claims.Length)
            yield return "went to two workers in one attempt";
        foreach (var use in uses.Where(use => use.Outcome == CallOutcome.Committed))
            if (claims.Any(claim => claim.Attempt > use.Attempt && (use.IsAck || claim.Answered < use.Sent)))
                yield return $"accepted the receipt of attempt {use.Attempt} despite a later claim";
    }

    public sealed record Push(long Job, CallOutcome Outcome);

    public sealed record Claim(long Job, int Attempt, long Answered);

    /// <summary>An ack, a nack or an extension with the receipt of an attempt.</summary>
    public sealed record Use(long Job, int Attempt, bool IsAck, long Sent, CallOutcome Outcome);

    public sealed record Letter(long Job, int Attempts);
}
