namespace OrleansKv.Engine;

/// <summary>
/// Pushes values onto sequences. Those that wait for one sequence share a transaction, in the order of their arrival.
/// </summary>
/// <remarks>Nothing is canceled when a client leaves: every call of the store ends by its own deadline.</remarks>
public sealed class SequenceWriter(StoreEngine engine)
{
    private static readonly WriteResult Starved =
        new WriteResult.NotApplied("The pushes before it have taken too long.");

    /// <summary>The waiting pushes, by the stored prefix.</summary>
    private readonly Lanes<Key, Push> _lanes = new(SequenceTransaction.HasRoom);

    /// <summary>The prefix as a key, if the caller can have a sequence with it.</summary>
    public Result<Key> KeyOf(Caller caller, string prefix) =>
        SequenceKeys.ProblemOf(prefix) is { } problem ? new Refusal.Invalid(problem)
        : engine.KeyOf(caller, SequenceKeys.KeyAt(prefix, 1), mustExist: false).Refusal is { } refusal ? refusal
        : Key.From(prefix);

    /// <param name="prefix">From <see cref="KeyOf"/>.</param>
    /// <param name="put">The value and its expiry. If it has an id, a retry gets the position of the first.</param>
    /// <returns>If committed, its number is the position.</returns>
    public Task<Result<WriteResult>> PushAsync(Caller caller, Key prefix, Change put)
    {
        if ((engine.RefusalOf(caller, prefix, put) ?? RefusalOf(put)) is { } refusal)
            return Task.FromResult<Result<WriteResult>>(refusal);
        var (push, stored) = (new Push(caller, put, engine.Time), StoreEngine.Stored(caller, prefix));
        if (_lanes.WaitingIn(stored) >= Limits.ProposerQueue) push.SetResult(new Refusal.Overloaded());
        else if (_lanes.Add(stored, push)) _ = _lanes.RunAsync(stored, group => CommitAsync(prefix, group));
        return push.Task;
    }

    private static Refusal.Invalid? RefusalOf(Change put) => put switch
    {
        { Kind: not ChangeKind.Write } or { Value: null } => new("A push needs a value."),
        { Condition.Kind: not ConditionKind.Always } => new("A push takes no condition: its key is always new."),
        _ => null,
    };

    private async Task CommitAsync(Key prefix, List<Push> group)
    {
        group.RemoveAll(push => push.Waited > EngineLimits.EditTimeout && push.TrySetResult(Starved));
        if (group.Count == 0) return;
        var results = await new SequenceTransaction(engine, prefix, group).RunAsync();
        var unnoted = new List<Push>();
        foreach (var (push, result) in group.Zip(results))
            if (group.Count > 1 && result.Value is WriteResult.NotApplied { Cause: Cause.RetryLogIsFull })
                unnoted.Add(push);
            else
                push.SetResult(result);
        if (unnoted.Count > 0) await CommitApartAsync(prefix, unnoted);
    }

    /// <summary>A retry that finds no room in the retry log fails alone, and not with its group (rule R104).</summary>
    private async Task CommitApartAsync(Key prefix, List<Push> group)
    {
        var firstAttempts = group.FindAll(push => push.Put.RepeatAge == TimeSpan.Zero);
        if (firstAttempts.Count < group.Count) await CommitAsync(prefix, firstAttempts);
        foreach (var push in group.Where(push => !push.Task.IsCompleted)) await CommitAsync(prefix, [push]);
    }
}

/// <summary>A value that waits for its position.</summary>
internal sealed class Push(Caller caller, Change put, TimeProvider time)
    : TaskCompletionSource<Result<WriteResult>>(TaskCreationOptions.RunContinuationsAsynchronously), IWaiter
{
    private readonly long _since = time.GetTimestamp();

    public Caller Caller => caller;

    public Change Put => put;

    public bool HasId => put.Id != default;

    /// <summary>The put, with the age that a retry has by now.</summary>
    public Change Aged => put.After(Waited);

    public TimeSpan Waited => time.GetElapsedTime(_since);
}
