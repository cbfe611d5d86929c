namespace OrleansKv.Simulation.Shells;

/// <summary>The requests of clients; their answers are recorded in the history.</summary>
internal sealed class ShellRequests(ShellWorld world)
{
    /// <summary>Rounds an operation may still be busy with after its time.</summary>
    private const long Slack = 400;

    /// <summary>After it, no node works on an operation any more.</summary>
    public long Limit => world.Plan.Timing.Operation + world.Plan.Timing.Round + Slack;

    /// <summary>When its node received the change that was answered last; 0 if there was no answer.</summary>
    public long Received { get; private set; }

    /// <param name="then">True: the client knows how it ended.</param>
    public void Change(ShellNode node, Key key, Change change, Action<Outcome> then)
    {
        var received = 0L;
        var attempt = world.History.Begin(key, change);
        world.Witness.Asked(change);
        var isRouted = IsRouted(key);
        var call = new ShellCall<Outcome>(
            world, attempt, result => End(result, received), () => End(new Outcome.Unknown("No answer."), 0));
        call.Send(node, Patience(), isRouted ? null : Limit, host =>
        {
            received = host.StoreTime.Median.Earliest;
            return isRouted
                ? host.Store.ChangeAsync(key, change, CancellationToken.None).AsTask()
                : host.Operations.Keys.ChangeAsync(key, host.Services.RetryDates.WithSentAfter(change, host.Arrive()),
                    host.Clock.Deadline);
        });

        void End(Outcome result, long at)
        {
            Received = at;
            // Another request has used the id before: this one did nothing.
            var told = result is Outcome.IdempotencyMismatch && world.IsShared(change.Id)
                ? new Outcome.NotApplied("Another request.")
                : result;
            world.History.End(attempt, told);
            if (told is not (Outcome.Committed or Outcome.Unknown)) world.Witness.Refused(key, change, told);
            then(told);
        }
    }

    /// <summary>Sends changes in bulk. One without an outcome must never take effect.</summary>
    public void ChangeMany(ShellNode node, (Key Key, Change Change)[] all, Action then)
    {
        var attempts = Array.ConvertAll(all, one => world.History.Begin(one.Key, one.Change));
        foreach (var (_, change) in all) world.Witness.Asked(change);
        var call = new ShellCall<Outcome?[]>(
            world, attempts[0], End, () => End([.. all.Select(_ => new Outcome.Unknown("No answer."))]));
        call.Send(node, Patience(), null, host => host.Store.ChangeManyAsync(all, host.Arrive()).AsTask());

        void End(Outcome?[] outcomes)
        {
            foreach (var (attempt, (key, change), outcome) in attempts.Zip(all, outcomes))
            {
                var told = outcome ?? new Outcome.NotApplied("It is left to a proposer.");
                world.History.End(attempt, told);
                if (told is Outcome.Committed) world.BulkCommits++;
                else if (told is not Outcome.Unknown) world.Witness.Refused(key, change, told);
            }
            then();
        }
    }

    /// <param name="floor">Every revision after the clear is above it; 0: not raised.</param>
    public void Clear(ShellNode node, long floor, Action<Outcome> then)
    {
        var attempt = world.History.BeginClear();
        var call = new ShellCall<Outcome>(
            world, attempt, End, () => End(new Outcome.Unknown("No answer.")));
        call.Send(node, Patience(), Limit, host => host.Store.ClearAsync(floor, CancellationToken.None).AsTask());

        void End(Outcome result)
        {
            world.History.End(attempt, result);
            if (result is Outcome.Committed cleared) world.Witness.Cleared(cleared.Revision, floor);
            then(result);
        }
    }

    public void Get(ShellNode node, Key key, Action<ReadResult> then)
    {
        var attempt = world.History.BeginGet(key);
        var isRouted = IsRouted(key);
        var call = new ShellCall<ReadResult>(
            world, attempt, End, () => End(new ReadResult.Unavailable("No answer.")));
        call.Send(node, Patience(), isRouted ? null : Limit, host => isRouted
            ? host.Store.GetAsync(key, Consistency.Linearizable, CancellationToken.None).AsTask()
            : host.Operations.Keys.GetAsync(key, host.Clock.Deadline));

        void End(ReadResult result)
        {
            world.History.End(attempt, result);
            then(result);
        }
    }

    /// <summary>What belongs to the store never goes through grains.</summary>
    private bool IsRouted(Key key) => world.Dice.Chance(world.Plan.Routed) && !key.IsSystem;

    /// <summary>A listing reads every key: also one that it does not name. It never names one of the store.</summary>
    public void List(ShellNode node, Action then)
    {
        var attempts = world.Keys.Where(key => !key.IsSystem).ToDictionary(key => key, world.History.BeginGet);
        var omissions = attempts.Keys.ToDictionary(key => key, world.Witness.Listing);
        var query = world.Plan.ActsLarge
            ? new("", null, world.Dice.Pick(1, 2, 100)) { Descending = world.Dice.Chance(0.5) }
            : new ListQuery("", null, 100);
        var call = new ShellCall<ListResult>(
            world, attempts.Values.First(), End, () => End(new([], null, "No answer.")));
        call.Send(node, Patience(), null, host => host.Store.ListAsync(query, CancellationToken.None).AsTask());

        void End(ListResult list)
        {
            if (list.Keys.Any(listed => listed.Key.IsSystem))
                world.Fail(new(null, "a client is shown a system key"));
            var found = list.Keys.ToDictionary(listed => listed.Key, listed => listed.Entry);
            foreach (var (key, attempt) in attempts)
            {
                var read = Read(query, list, found, key);
                if (read is ReadResult.Absent && world.Plan.ActsLarge) omissions[key]();
                world.History.End(attempt, read);
            }
            then();
        }
    }

    private static ReadResult Read(ListQuery query, ListResult list, Dictionary<Key, ReadResult.Found> found, Key key)
    {
        if (list.Error is not null) return new ReadResult.Unavailable(list.Error);
        if (found.TryGetValue(key, out var entry)) return entry;
        var isBeyond = list.Cursor is { } end && (query with { After = end }).Includes(key.Text);
        return isBeyond ? new ReadResult.Unavailable("The page ended.") : new ReadResult.Absent();
    }

    private long Patience() =>
        world.IsCalm ? 20_000 : world.Dice.Between(world.Plan.Patience / 2, world.Plan.Patience);
}
