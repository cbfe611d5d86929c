using OrleansKv.Simulation.Shells;

namespace OrleansKv.Simulation.Aging;

/// <summary>
/// Clients that keep creating keys, however slow the cluster is: sessions that expire, jobs that are deleted, and
/// settings that stay.
/// </summary>
/// <param name="nodes">The nodes that the clients use.</param>
internal sealed class SteadyLoad(ShellWorld world, ShellNode[] nodes)
{
    /// <summary>Mean milliseconds between two new keys.</summary>
    private const int KeyEvery = 25;

    private readonly ShellRequests _ask = new(world);

    public string Prefix { get; init; } = "k";

    /// <summary>The keys so far, and when each was first written.</summary>
    public Dictionary<Key, long> CreatedAt { get; } = [];

    /// <summary>The keys that are written once, and never touched again.</summary>
    public List<Key> Settings { get; } = [];

    /// <summary>The keys that have had a second put.</summary>
    public HashSet<Key> Rewritten { get; } = [];

    /// <summary>
    /// Milliseconds within which each change that begins now must end with a known outcome; null: none.
    /// </summary>
    public long? MaxLatency { get; set; }

    private Dice Dice => world.Dice;

    /// <param name="until">The time of the last new key.</param>
    public void Start(long until)
    {
        if (world.Now >= until) return;
        var key = Key.From($"{Prefix}{CreatedAt.Count}");
        CreatedAt[key] = world.Now;
        Dice.Pick<Action<Key>>(Session, Session, Session, Job, Job, Setting)(key);
        world.Loop.After(Dice.Around(KeyEvery), () => Start(until));
    }

    private void Setting(Key key)
    {
        Settings.Add(key);
        Send(key, world.NewPut());
    }

    /// <summary>Some are renewed, and some are read when they have just expired, which deletes them.</summary>
    private void Session(Key key)
    {
        var ttl = Dice.Between(500, 8000);
        Send(key, world.NewPut().Lasting(ttl));
        if (Dice.Chance(0.2)) world.Loop.After(ttl / 2, () => Rewrite(key, world.NewPut().Lasting(ttl)));
        else if (Dice.Chance(0.2)) world.Loop.After(ttl + 300, () => _ask.Get(Dice.Pick(nodes), key, _ => { }));
    }

    /// <summary>Half of them are deleted just when the eraser reaches their values.</summary>
    private void Job(Key key)
    {
        Send(key, world.NewPut());
        var life = Dice.Pick(300, world.Plan.Timing.Grace) + Dice.Between(0, 2000);
        world.Loop.After(life, () =>
        {
            var delete = Change.Delete(world.NewId());
            Send(key, delete);
            if (Dice.Chance(0.2)) PutAndRetry(key, delete);
        });
    }

    /// <summary>The retry of a delete must leave the next value alone.</summary>
    private void PutAndRetry(Key key, Change delete)
    {
        const int Age = 2000;
        world.Loop.After(Age / 2, () => Rewrite(key, world.NewPut()));
        world.Loop.After(Age, () => _ask.Change(Dice.Pick(nodes), key, delete.RetriedAfter(Age), _ => { }));
    }

    private void Rewrite(Key key, Change put)
    {
        Rewritten.Add(key);
        Send(key, put);
    }

    private void Send(Key key, Change change)
    {
        var sentAt = world.Now;
        var limit = MaxLatency;
        _ask.Change(Dice.Pick(nodes), key, change, result =>
        {
            var isServed = result is Outcome.Committed or Outcome.ConditionFailed;
            if (limit is not null && (!isServed || world.Now - sentAt > limit))
                world.Fail(new(key, $"a change of {key} ends as {result} after {world.Now - sentAt} ms"));
        });
    }
}
