namespace OrleansKv.Engine;

/// <summary>
/// Pushes values onto sequences. Pushes that wait for the same sequence share a transaction, in the order of their
/// arrival.
/// </summary>
/// <remarks>Nothing is canceled when a client leaves: every call of the store ends by its own deadline.</remarks>
internal sealed class SequenceWriter(StoreEngine engine)
{
    private static readonly Outcome Starved =
        new Outcome.NotApplied("The push timed out while waiting for earlier pushes to the same sequence.");

    /// <summary>The waiting pushes, by the stored prefix.</summary>
    private readonly Lanes<Key, Push> _lanes = new(SequenceTransaction.HasRoom);

    /// <summary>Validates a sequence's prefix for this caller, and returns it as a key.</summary>
    public Result<Key> KeyOf(Caller caller, string prefix) =>
        SequenceKeys.ProblemOf(prefix) is { } problem ? new Refusal.Invalid(problem)
        : engine.KeyOf(caller, SequenceKeys.KeyAt(prefix, 1), mustExist: false).Refusal is { } refusal ? refusal
        : Key.From(prefix);

    /// <summary>Stores a value at the next position of a sequence.</summary>
    /// <param name="prefix">The sequence's prefix, from <see cref="KeyOf"/>.</param>
    /// <param name="put">
    /// The value and its expiry. If it has an id, a retry gets the position of the first attempt.
    /// </param>
    /// <returns>The result. If it is Committed, its number is the new position.</returns>
    public Task<Result<Outcome>> PushAsync(Caller caller, Key prefix, Change put)
    {
        var invalid = RefusalOf(prefix, put);
        var refusal = engine.RefusalOf(caller, prefix, put) ?? KeyOf(caller, prefix.Text).Refusal ?? invalid;
        if (refusal is not null && (invalid is not null || !engine.MayHaveBeenApplied(caller, prefix, put)))
            return Task.FromResult<Result<Outcome>>(refusal);
        var push = new Push(caller, put, engine.Time) { RefusalIfNew = refusal };
        var stored = StoreEngine.Stored(caller, prefix);
        if (_lanes.WaitingIn(stored) >= Limits.ProposerQueue) push.SetResult(new Refusal.Overloaded());
        else if (_lanes.Add(stored, push)) _ = _lanes.RunAsync(stored, group => CommitAsync(prefix, group));
        return push.Task;
    }

    /// <summary>Checks the parts of a push that no limit of a node affects.</summary>
    public static Refusal.Invalid? RefusalOf(Key prefix, Change put) => put switch
    {
        { Kind: not ChangeKind.Write } or { Value: null } => new("A push needs a value."),
        { Condition.Kind: not ConditionKind.Always } => new("A push takes no condition: its key is always new."),
        { Delay.Ticks: not 0 }
            when (QueueLimits.ProblemOfDelay(put.Delay) ?? JobKey.ProblemOfQueue(prefix.Text)) is { } problem =>
            new(problem),
        _ => null,
    };

    private async Task CommitAsync(Key prefix, List<Push> group)
    {
        group.RemoveAll(push => push.Waited > EngineLimits.EditTimeout && push.TrySetResult(Starved));
        if (group.Count == 0) return;
        var results = await new SequenceTransaction(engine, prefix, group).RunAsync();
        engine.Claims.Wake(group[0].Caller, prefix.Text);
        foreach (var push in group) engine.Admission.Measured(push.Since, push.Put.Value!.Bytes.Length);
        var unnoted = new List<Push>();
        foreach (var (push, result) in group.Zip(results))
            if (group.Count > 1 && result.Value is Outcome.NotApplied { Cause: Cause.RetryLogIsFull })
                unnoted.Add(push);
            else
                push.SetResult(result);
        if (unnoted.Count > 0) await CommitApartAsync(prefix, unnoted);
    }

    /// <summary>
    /// Commits a group's first attempts together and its retries one by one, so that a retry that finds the retry log
    /// full does not fail the others (rule R104).
    /// </summary>
    private async Task CommitApartAsync(Key prefix, List<Push> group)
    {
        var firstAttempts = group.FindAll(push => push.Put.RepeatAge == TimeSpan.Zero);
        if (firstAttempts.Count < group.Count) await CommitAsync(prefix, firstAttempts);
        foreach (var push in group.Where(push => !push.Task.IsCompleted)) await CommitAsync(prefix, [push]);
    }
}

/// <summary>A queued request to append a value to a sequence.</summary>
internal sealed class Push(Caller caller, Change put, TimeProvider time)
    : TaskCompletionSource<Result<Outcome>>(TaskCreationOptions.RunContinuationsAsynchronously), IWaiter
{
    /// <summary>When the push was queued, as a timestamp.</summary>
    public long Since { get; } = time.GetTimestamp();

    public Caller Caller => caller;

    public Change Put => put;

    /// <summary>The error to return unless an earlier attempt has committed; null if there is none.</summary>
    public Refusal? RefusalIfNew { get; init; }

    public bool HasId => put.Id != default;

    public TimeSpan Waited => time.GetElapsedTime(Since);
}
