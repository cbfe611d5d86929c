namespace OrleansKv.Engine;

/// <summary>
/// Runs the pushes and acknowledgments of one client's transaction. Their keys depend on other keys: a push writes the
/// position after its sequence's head, and an extension may have moved a job. So they are locked in a second round.
/// </summary>
/// <param name="indexes">The keys of the transaction's first round, with their indexes.</param>
internal sealed class QueueSteps(
    StoreEngine engine, Caller caller, TransactionRequest request, OrderedDictionary<Key, int> indexes)
{
    /// <summary>A write that leaves a tombstone with the transaction's id, even if the key has no value.</summary>
    private static readonly Change Erase = new(default, null, Condition.Always);

    private readonly Dictionary<Key, SequenceHead> _heads = request.Operations
        .Where(step => step.Queue == QueueStep.Push).Select(step => step.Key).Distinct()
        .ToDictionary(prefix => prefix, prefix => new SequenceHead(engine, caller.Unrestricted(), prefix.Text));

    /// <summary>The number of pushes to each sequence in the decision that is being made.</summary>
    private readonly Dictionary<Key, int> _pushed = [];

    private IReadOnlyList<KeyState> _found = [];
    private List<Key> _further = [];

    /// <summary>
    /// The sequence whose head was missing or behind in the latest decision, which then wrote nothing; otherwise null.
    /// </summary>
    public SequenceHead? Behind { get; private set; }

    /// <summary>The number of sequences that the transaction may push to.</summary>
    public int Sequences => _heads.Count;

    /// <summary>Checks a push or an acknowledgment, and the caller's permission for it.</summary>
    public static Refusal? RefusalOf(StoreEngine engine, Caller caller, KeyOperation step) => step switch
    {
        { Queue: QueueStep.Push, Change: { } put } => engine.RefusalOf(caller, step.Key, put)
            ?? engine.Sequences.KeyOf(caller, step.Key.Text).Refusal ?? SequenceWriter.RefusalOf(step.Key, put),
        { Queue: QueueStep.Ack, Change: not null } when JobKey.Parse(step.Key.Text) is { } job =>
            caller.Lacks(Role.Write, job.Queue),
        _ => new Refusal.Invalid(JobKey.BadReceipt),
    };

    /// <summary>Checks that the keys of both rounds fit into a transaction that has a second round.</summary>
    public static Refusal? RefusalOfSize(TransactionRequest request)
    {
        const int Limit = Limits.SmallTransactionKeys - 1; // one more may hold the receipt of the request
        var further = request.Operations.Count(step => step.Queue != QueueStep.None);
        if (further == 0) return null;
        var first = request.If.Select(test => test.Key).Concat(request.Operations.SelectMany(KeysOf));
        return first.Distinct().Count() + further <= Limit ? null : new Refusal.Invalid(
            $"A transaction with a push or an ack may use at most {Limit} keys. Each push uses one, each sequence one "
            + "more, and each ack three. Split the transaction; nothing was changed.");
    }

    /// <summary>The keys that an operation locks in the first round. A change writes at least the first.</summary>
    public static Key[] KeysOf(KeyOperation step) => step.Queue switch
    {
        QueueStep.Push => [Key.From(SequenceKeys.HeadOf(step.Key.Text))],
        QueueStep.Ack => [step.Key, JobKey.Parse(step.Key.Text)!.ExtensionKey],
        _ => [step.Key],
    };

    /// <returns>The failure; null on success.</returns>
    public async ValueTask<Outcome?> PrepareAsync()
    {
        foreach (var head in _heads.Values)
            if (await head.PrepareAsync(request.Operations.Any(step => step.Change?.Delay.Ticks > 0)) is { } failure)
                return failure;
        return null;
    }

    /// <summary>The keys of the second round, for both branches.</summary>
    public List<Key> FurtherKeys(IReadOnlyList<KeyState> found) =>
        [.. Further(request.Then, found).Concat(Further(request.Else, found)).Except(indexes.Keys)];

    /// <summary>Begins a decision on the states of the keys of both rounds.</summary>
    public void Begin(IReadOnlyList<KeyState> found)
    {
        _found = found;
        _further = FurtherKeys(found);
        _pushed.Clear();
        Behind = null;
    }

    /// <summary>Applies a push or an acknowledgment to the transaction's working state.</summary>
    public Outcome Apply(KeyStates keys, KeyOperation step) =>
        step.Queue == QueueStep.Push ? Push(keys, step.Key, step.Change!) : Ack(keys, JobKey.Parse(step.Key.Text)!);

    /// <summary>Wakes the workers that wait at this node for the pushed jobs.</summary>
    public void WakeWorkers()
    {
        foreach (var prefix in _heads.Keys) engine.Claims.Wake(caller, prefix.Text);
    }

    private IEnumerable<Key> Further(IReadOnlyList<KeyOperation> branch, IReadOnlyList<KeyState> found)
    {
        foreach (var pushes in branch.Where(step => step.Queue == QueueStep.Push).GroupBy(step => step.Key))
            if (_heads[pushes.Key] is var head && head.LastIn(found[indexes[head.Key]]) is { } last)
                foreach (var (i, push) in pushes.Index())
                    yield return head.KeyAt(last + 1 + i, push.Change!);
        foreach (var ack in branch.Where(step => step.Queue == QueueStep.Ack))
            if (Locate(JobKey.Parse(ack.Key.Text)!, found) is { } current)
                yield return current.Key;
    }

    private JobKey? Locate(JobKey job, IReadOnlyList<KeyState> found) =>
        Jobs.Locate(job, found[indexes[job.Key]], found[indexes[job.ExtensionKey]]);

    private int IndexOf(Key key) => indexes.TryGetValue(key, out var at) ? at : indexes.Count + _further.IndexOf(key);

    private Outcome Push(KeyStates keys, Key prefix, Change put)
    {
        var head = _heads[prefix];
        var stored = _found[indexes[head.Key]];
        if (head.IsMissing(stored)) return (Behind = head).Overtaken;
        if (head.LastIn(stored) is not { } last) return head.Malformed;
        var position = last + (_pushed[prefix] = _pushed.GetValueOrDefault(prefix) + 1);
        var key = head.KeyAt(position, put);
        if (indexes.ContainsKey(key))
            return new Outcome.WrongType($"The transaction names the key '{key}' that its push would create.");
        if (keys[IndexOf(key)].Value is not null)
        {
            head.NoteTaken(position);
            return (Behind = head).Overtaken;
        }
        keys.Apply(IndexOf(key), put);
        keys.Apply(indexes[head.Key], Change.Set(default, Value.FromJson(position)));
        return new Outcome.Committed(0, true, position);
    }

    private Outcome Ack(KeyStates keys, JobKey job)
    {
        if (Locate(job, _found) is not { } current || keys[IndexOf(current.Key)].Value is null)
            return new Outcome.ConditionFailed(null);
        keys.Apply(IndexOf(current.Key), Erase);
        keys.Apply(indexes[job.Key], Erase); // a retry looks for its id there
        if (keys[indexes[job.ExtensionKey]].Value is not null) keys.Apply(indexes[job.ExtensionKey], Erase);
        return new Outcome.Committed(0, false);
    }
}
