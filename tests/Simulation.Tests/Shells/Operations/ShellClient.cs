namespace OrleansKv.Simulation.Shells;

/// <summary>
/// One client: an operation after the other, at whichever node, with retries under the same id.
/// </summary>
internal sealed class ShellClient(ShellWorld world, int number)
{
    /// <summary>
    /// What an increment adds: far above all that is put, so a sum tells how many were applied, and above every time of
    /// a run, so that no sum looks like an expiry.
    /// </summary>
    private const int Step = 2_000_000;

    /// <summary>Milliseconds to live that outlast a run. The expiry stays below <see cref="Step"/>.</summary>
    private const int LongLife = 500_000;

    private readonly ShellRequests _ask = new(world);
    private readonly Dictionary<Key, long> _seen = [];
    private int _left = world.Plan.OperationsPerClient;
    private int _value = number * 1000;

    public bool IsDone { get; private set; }

    public void Start() => world.Loop.After(world.Dice.Around(world.Plan.ThinkTime), Next);

    private void Next()
    {
        if (_left-- == 0)
        {
            IsDone = true;
            return;
        }
        var key = world.Dice.Pick([.. world.Keys]);
        if (world.Dice.Chance(world.Plan.Clear)) _ask.Clear(Anyone(), NewFloor(), _ => Start());
        else if (world.Dice.Chance(world.Plan.List)) _ask.List(Anyone(), Start);
        else if (world.Dice.Chance(world.Plan.Read)) Get(key);
        else if (world.Dice.Chance(world.Plan.Bulk)) ChangeMany();
        else Try(key, NewChange(key), 3, world.Loop.Now);
    }

    private void ChangeMany()
    {
        var keys = world.Keys.Where(key => !key.IsSystem).OrderBy(_ => world.Dice.Random.Next()).Take(5);
        _ask.ChangeMany(Anyone(), [.. keys.Select(key => (key, NewChange(key)))], Start);
    }

    private void Get(Key key) => _ask.Get(Anyone(), key, result =>
    {
        if (result is ReadResult.Found found) _seen[key] = found.Revision;
        Start();
    });

    /// <param name="since">When the first attempt was sent.</param>
    private void Try(Key key, Change change, int attempts, long since)
    {
        if (attempts > 1 && world.Dice.Chance(world.Plan.Hedge)) Again(key, change);
        if (attempts > 1 && world.Dice.Chance(world.Plan.Impostor)) Again(key, Impostor(change));
        _ask.Change(Anyone(), key, change, result =>
        {
            if (result is Outcome.Committed committed) _seen[key] = committed.Revision;
            if (result is not Outcome.Unknown { IsForgotten: false } || attempts == 1
                || !world.Dice.Chance(world.Plan.Retry))
            {
                Start();
                return;
            }
            if (!world.Plan.RetriesHaveAges) world.Witness.Retried(change);
            else if (change.RepeatAge == TimeSpan.Zero) change = change with { FirstReceived = new(_ask.Received) };
            // Until no node works on it any more: what arrives late is the other way round.
            var pause = world.Plan.RetriesHaveAges ? _ask.Limit : 0;
            world.Loop.After(pause + world.Dice.Around(world.Plan.ThinkTime), () =>
            {
                var again = world.Plan.RetriesHaveAges ? change.RetriedAfter(world.Loop.Now - since) : change;
                Try(key, again, attempts - 1, since);
            });
        });
    }

    /// <summary>Sends a change again under the same id, beside the first attempt or after it.</summary>
    private void Again(Key key, Change change)
    {
        world.Witness.Retried(change);
        world.Loop.After(world.Dice.Around(world.Plan.ThinkTime) - 1, () =>
            _ask.Change(Anyone(), key, change, _ => { }));
    }

    /// <summary>
    /// A client's mistake, which must not pass for a retry: another request, the same id. Two of them differ.
    /// </summary>
    private Change Impostor(Change change)
    {
        world.Share(change.Id);
        var value = Attempt.ValueOf(++_value);
        return change with { Value = value, Fingerprint = (uint)_value, Condition = Condition.Always };
    }

    /// <summary>Mostly a voter: nodes outside the cluster refuse everything.</summary>
    private ShellNode Anyone()
    {
        if (world.Plan.Changes > 0 && world.Dice.Chance(0.8))
            return world.Node(world.Dice.Pick(world.Voters.ToArray()));
        return world.Dice.Pick([.. world.Nodes, .. world.Plan.UsesOldDisks ? world.Copies : []]);
    }

    private long NewFloor() => world.Plan.Floors ? world.Dice.Between(1, 5000) : 0;

    private Change NewChange(Key key)
    {
        var condition = world.Dice.Chance(world.Plan.Conditional) ? NewCondition(key) : Condition.Always;
        var id = world.NewId();
        if (world.Plan.IsOnValues)
        {
            var drawn = world.History.Values.Next(key, id, ++_value, condition);
            return drawn.IsDelete ? drawn : Expiring(drawn, NewTtl());
        }
        if (world.Dice.Chance(world.Plan.Delete))
        {
            long? revision = condition.Kind == ConditionKind.Revision ? condition.Revision : null;
            return Change.Delete(id, revision) with { Fingerprint = 7 };
        }
        var ttl = NewTtl();
        var change = world.Dice.Chance(world.Plan.Building)
            ? Build(id, condition)
            : Change.Set(id, Attempt.ValueOf(++_value), condition);
        var options = _value % 2 == 0 ? ChangeOptions.Bulk : ChangeOptions.None;
        return Expiring(change, ttl) with { Fingerprint = 7, Options = options };
    }

    private long NewTtl()
    {
        if (!world.Dice.Chance(world.Plan.Expiring)) return 0;
        return world.Dice.Chance(world.Plan.LongLived) ? LongLife : world.Dice.Around(400);
    }

    private Change Expiring(Change change, long ttl) => ttl > 0 && world.Dice.Chance(world.Plan.AbsoluteExpiry)
        ? change with { Expiry = new(world.LatestClock + ttl) }
        : change.Lasting(ttl);

    private Change Build(OperationId id, Condition condition) => world.Dice.Chance(world.Plan.Touching)
        ? Change.Touch(id, 0, condition.Kind == ConditionKind.Revision ? condition.Revision : null)
        : Change.Increment(id, Step, condition);

    private Condition NewCondition(Key key)
    {
        if (_seen.TryGetValue(key, out var revision) && world.Dice.Chance(0.6)) return Condition.At(revision);
        return world.Dice.Pick(Condition.Absent, Condition.Exists);
    }
}
