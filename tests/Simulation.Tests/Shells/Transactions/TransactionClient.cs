using OrleansKv.Replication;
using static OrleansKv.Simulation.Shells.TransactionHistory;

namespace OrleansKv.Simulation.Shells;

/// <summary>One client that mixes transactions with gets, changes of one key, counts and clears.</summary>
internal sealed class TransactionClient(ShellWorld world, int number)
{
    private readonly Dictionary<Key, string?> _seen = [];
    private int _left = world.Plan.OperationsPerClient;
    private int _value = number * 1000;

    public bool IsDone { get; private set; }

    private TransactionHistory History => world.Transactions;

    public void Start() => world.Loop.After(world.Dice.Around(world.Plan.ThinkTime), Next);

    /// <summary>Reads all keys at one instant, and runs the world until that has succeeded or taken too long.</summary>
    public bool TryReadAll()
    {
        for (var (end, isRead) = (world.Now + 30_000, false); world.Now < end;)
        {
            var isOver = false;
            Transact(new(world.Keys, new HashSet<int>()), [], null, result =>
                (isOver, isRead) = (true, result is Outcome.Committed));
            world.Loop.Run(30_000, () => isOver);
            if (isRead) return true;
        }
        return false;
    }

    private void Next()
    {
        var (dice, plan) = (world.Dice, world.Plan);
        var keys = world.Keys.OrderBy(_ => dice.Random.Next()).Take((int)dice.Between(2, 3)).ToList();
        if (_left-- == 0) IsDone = true;
        else if (dice.Chance(plan.Clear)) Clear();
        else if (dice.Chance(plan.List)) Count(keys[0]);
        else if (dice.Chance(plan.Read)) Get(keys[0]);
        else if (dice.Chance(plan.Read)) Transact(new(keys, new HashSet<int>()), [], null, _ => Start());
        else if (dice.Chance(0.25)) ChangeOne(keys[0]);
        else Try(new(keys, Enumerable.Range(0, keys.Count).Where(i => i == 0 || dice.Chance(0.6)).ToHashSet()), [], 0);
    }

    /// <summary>A repeat comes once no node works on the request before any more.</summary>
    /// <param name="sent">The earlier requests with this id.</param>
    /// <param name="since">When the first one was sent.</param>
    private void Try(Shape shape, List<Transcribed> sent, long since, OperationId? id = null)
    {
        if (id is null) (id, since) = (world.NewId(), world.Now);
        var identity = new Change(id.Value, null, default)
        {
            Fingerprint = 7,
            RepeatAge = TimeSpan.FromMilliseconds(
            world.Now - since)
        };
        Transact(shape, sent, identity, result =>
        {
            if (result is Outcome.Unknown { IsForgotten: false } && sent.Count < 3
                && world.Dice.Chance(world.Plan.Retry))
                world.Loop.After(2 * new ShellRequests(world).Limit, () => Try(shape, sent, since, id));
            else Start();
        });
    }

    private void Transact(Shape shape, List<Transcribed> sent, Change? identity, Action<Outcome> then)
    {
        var (request, receipt, states) = (History.Begin(), (byte)sent.Count, (IReadOnlyList<KeyState>)[]);
        sent.Add(request);
        Ask(host => host.Store.TransactAsync(Varied(PlanFor(host)), host.Arrive(), default).AsTask(), Ended, then);

        TransactionPlan PlanFor(ReplicaHost host) => new(shape.Keys, shape.MayWrite, async (found, now) =>
        {
            var updates = Decide(shape, request, states = found, now);
            if (world.Dice.Chance(0.1)) await host.Clock.PauseAsync((int)world.Dice.Around(50), default);
            return new(updates, new[] { receipt });
        })
        {
            Identity = identity ?? new(world.NewId(), null, default),
        };

        void Ended(Outcome result)
        {
            if (result is not Outcome.Committed { Value: null })
            {
                if (result is not Outcome.Unknown) History.Drop(request);
                if (result is Outcome.Committed { Value: { } first }) History.End(sent[first.Bytes.Span[0]]);
                return;
            }
            History.End(request);
            if (request.Writes.Count > 1) History.Commits++;
            foreach (var (key, state) in shape.Keys.Zip(states))
            {
                if (state.Value is not null) History.Saw(key, state.Revision, _seen[key] = TextOf(state.Value));
                if (request.Writes.TryGetValue(key.Text, out var value)) History.Saw(key, state.Revision + 1, value);
            }
        }
    }

    /// <summary>
    /// Some give way, as a Redis pipeline does; some seem outdated; some lock their last key in a second round.
    /// </summary>
    private TransactionPlan Varied(TransactionPlan plan) =>
        world.Dice.Chance(0.1) ? plan with { Sharing = Sharing.Optional }
        : world.Dice.Chance(0.2) ? plan with { IsOutdated = _ => world.Dice.Chance(0.5) }
        : plan.MayWrite.Count == 0 || !world.Dice.Chance(0.2) ? plan
        : plan with
        {
            Keys = [.. plan.Keys.SkipLast(1)],
            MayWrite = plan.MayWrite.Where(index => index < plan.Keys.Count - 1).ToHashSet(),
            MoreKeys = _ => [plan.Keys[^1]],
        };

    /// <summary>Only the last decision of a request can take effect. Now and then its comparison fails.</summary>
    private List<KeyUpdate> Decide(Shape shape, Transcribed request, IReadOnlyList<KeyState> states, UnixTime now)
    {
        request.Writes.Clear();
        request.TimesToLive.Clear();
        foreach (var (key, state) in shape.Keys.Zip(states))
        {
            request.Reads[key.Text] = TextOf(state.Value);
            request.ExpiresAt[key.Text] = world.TimeOf(state.Expiry.Milliseconds);
        }
        if (world.Dice.Chance(world.Plan.Conditional)) return [];
        return [.. shape.MayWrite.Order().Select(index =>
        {
            var (value, ttl) = NewValue(shape.Keys[index], request);
            return new KeyUpdate(index, value, ttl == 0 ? default : new(now.Milliseconds + ttl));
        })];
    }

    private (Value? Value, long Ttl) NewValue(Key key, Transcribed request)
    {
        var value = world.Dice.Chance(world.Plan.Delete) ? null : Attempt.ValueOf(++_value);
        request.Writes[key.Text] = TextOf(value);
        if (value is null) History.Removals.Add((key, request, request.Invoked));
        if (value is null || !world.Dice.Chance(world.Plan.Expiring)) return (value, 0);
        var milliseconds = world.Dice.Around(_value % 4 == 0 ? 100_000 : 100);
        var ttl = request.TimesToLive[key.Text] = world.Plan.TimeToLiveOf(milliseconds)!;
        History.Removals.Add((key, request, ttl.Between(request.Invoked, long.MaxValue).DueAt));
        return (value, milliseconds);
    }

    private void ChangeOne(Key key)
    {
        var request = History.Begin();
        var (value, ttl) = NewValue(key, request);
        var isConditional = world.Dice.Chance(0.4);
        var expected = _seen.GetValueOrDefault(key);
        if (isConditional) request.Reads[key.Text] = expected;
        var condition = !isConditional ? Condition.Always
            : expected is null ? Condition.Absent
            : Condition.ValueEquals(expected);
        var change = new Change(world.NewId(), value, condition) { TimeToLive = TimeSpan.FromMilliseconds(ttl) };
        Ask(host => host.Store.ChangeAsync(key, change, CancellationToken.None).AsTask(), result =>
        {
            if (result is Outcome.Committed done) History.Saw(key, done.Revision, _seen[key] = TextOf(value));
            if (result is Outcome.ConditionFailed)
            {
                request.Reads.Clear();
                request.Writes.Clear();
                request.Excluded[key.Text] = expected;
            }
            End(request, result);
        }, _ => Start());
    }

    private void Clear()
    {
        var request = History.Begin();
        foreach (var key in world.Keys) request.Writes[key.Text] = null;
        History.Removals.AddRange(world.Keys.Select(key => (key, request, request.Invoked)));
        var ofOtherKeys = world.History.BeginClear();
        Ask(host => host.Store.ClearAsync(0, default).AsTask(), result =>
        {
            End(request, result);
            world.History.End(ofOtherKeys, result);
        }, _ => Start());
    }

    private void Get(Key key) =>
        Read(host => host.Store.GetAsync(key, Consistency.Linearizable, default), (request, read) =>
    {
        if (read is ReadResult.Unavailable) return false;
        request.Reads[key.Text] = _seen[key] = TextOf((read as ReadResult.Found)?.Value);
        if (read is not ReadResult.Found found) return true;
        request.ExpiresAt[key.Text] = world.TimeOf(found.ExpiresAt?.ToUnixTimeMilliseconds());
        History.Saw(key, found.Revision, _seen[key]);
        return true;
    });

    /// <summary>A count includes a value that is overdue, so it is used only where none expires.</summary>
    private void Count(Key key)
    {
        var query = new ListQuery(key.Text, null, 10);
        if (world.Plan.Expiring == 0 && world.Dice.Chance(0.5)) query = query with { Mode = ListMode.Count };
        Read(host => host.Store.ListAsync(query, default), (request, list) =>
        {
            if (list.Error is not null || list.Cursor is not null) return false;
            if (list.Count > 0) request.Excluded[key.Text] = null;
            else request.Reads[key.Text] = TextOf(list.Keys.SingleOrDefault()?.Entry.Value);
            return true;
        });
    }

    private void Read<T>(Func<ReplicaHost, ValueTask<T>> ask, Func<Transcribed, T, bool> note)
        where T : class
    {
        var request = History.Begin();
        Send(host => ask(host).AsTask(), answer =>
        {
            if (note(request, answer)) History.End(request);
            Start();
        }, Start);
    }

    private void End(Transcribed request, Outcome result)
    {
        if (result is Outcome.Committed or Outcome.ConditionFailed) History.End(request);
        else if (result is not Outcome.Unknown) History.Drop(request);
    }

    private void Ask(Func<ReplicaHost, Task<Outcome>> ask, Action<Outcome> note, Action<Outcome> then) =>
        Send(ask, note + then, () => then(new Outcome.Unknown("No answer.")));

    private void Send<T>(Func<ReplicaHost, Task<T>> ask, Action<T> answered, Action lost)
        where T : class =>
        new ShellCall<T>(world, new(world.Stamp(), OperationKind.Get, null, null), answered, lost)
            .Send(world.Dice.Pick([.. world.Nodes]), world.IsCalm ? 20_000 : world.Plan.Patience, null, ask);

    private sealed record Shape(IReadOnlyList<Key> Keys, IReadOnlySet<int> MayWrite);
}
