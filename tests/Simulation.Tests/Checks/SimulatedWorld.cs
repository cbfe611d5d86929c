namespace OrleansKv.Simulation;

/// <summary>
/// What both simulations have, that of the protocol and that of whole hosts: dice, keys, the history of the clients, a
/// trace, and a network that can be cut.
/// </summary>
internal abstract class SimulatedWorld
{
    /// <summary>Unix milliseconds when it begins, by a clock that is right.</summary>
    public const long Start = 1_000_000;

    private readonly bool[,] _cut = new bool[NodeId.Last + 1, NodeId.Last + 1];
    private readonly int _voters;
    private long _stamp;
    private ulong _ids;
    private int _puts;

    protected SimulatedWorld(int seed, int voters, int keys, bool hasSystemKey, Trace? trace)
    {
        (Dice, _voters, Trace, History) = (new(seed), voters, trace, new(this));
        Keys = KeysOf(keys, hasSystemKey);
    }

    /// <summary>Null: nothing is written down, which is most of the speed.</summary>
    public Trace? Trace { get; }

    public Dice Dice { get; }
    public IReadOnlyList<Key> Keys { get; }
    public History History { get; }
    public int Quorum => (_voters / 2) + 1;

    /// <summary>Voters or not.</summary>
    public virtual int NodeCount => _voters;

    /// <summary>No trouble is made any more.</summary>
    public bool IsCalm { get; set; }

    /// <summary>Milliseconds since the start.</summary>
    public abstract long Now { get; }

    /// <summary>A node that is cut off from all others, whichever partitions begin and heal meanwhile.</summary>
    public NodeId? Isolated { get; set; }

    /// <summary>Milliseconds that are added to every clock.</summary>
    protected virtual long Era => 0;

    /// <param name="withSystemKey">One key more, which belongs to the store.</param>
    public static IReadOnlyList<Key> KeysOf(int count, bool withSystemKey)
    {
        var keys = Enumerable.Range(0, count).Select(i => Key.From($"k{i}"));
        return withSystemKey && Key.TryCreateAny("_/membership/k", out var own, out _) ? [.. keys, own] : [.. keys];
    }

    public abstract void After(long delay, Action action);

    /// <summary>A client was told that its change is committed at this revision.</summary>
    public abstract void Acknowledged(Key key, Change change, long revision);

    /// <summary>A client was shown this.</summary>
    public abstract void Shown(Key key, long revision, Value value);

    /// <summary>Where the change took effect: once, or never, or again after its window.</summary>
    public abstract IReadOnlyList<long> Revisions(Key key, Change change);

    /// <summary>The time of the history: microseconds since the start, and never the same twice.</summary>
    public long Stamp() => _stamp = Math.Max(_stamp + 1, Now * ClockBounds.Millisecond);

    /// <summary>The time to live of a change, as the model takes it; null if it has none.</summary>
    public abstract TimeToLive? TimeToLiveOf(Change change);

    /// <summary>Converts the expiry that a read shows to the time of the history.</summary>
    /// <param name="unixMilliseconds">Null or 0: never.</param>
    public long TimeOf(long? unixMilliseconds) =>
        unixMilliseconds is { } time and not 0 ? (time - Start - Era) * ClockBounds.Millisecond : Expiry.Never;

    public void Note(Key? key, FormattableString what) => Trace?.Add(Now, _stamp, key, what);

    public OperationId NewId() => new(1UL << 63, ++_ids);

    /// <summary>A put of a value that no client writes.</summary>
    public Change NewPut() => Change.Set(NewId(), Attempt.ValueOf(100_000 + ++_puts));

    /// <summary>Makes trouble at random times, until the world is calm.</summary>
    /// <param name="every">The mean time between two of them; 0: never.</param>
    public void Repeat(long every, Action trouble)
    {
        if (every == 0) return;
        After(Dice.Around(every), () =>
        {
            if (IsCalm) return;
            trouble();
            Repeat(every, trouble);
        });
    }

    /// <summary>Cuts a node off from most others, in one direction or in both.</summary>
    /// <param name="duration">The mean time after which all cuts heal.</param>
    public void Partition(NodeId node, long duration)
    {
        var direction = Dice.Pick(1, 2, 3);
        Note(null, $"{node} is cut off, direction {direction}");
        for (byte number = 1; number <= NodeCount; number++)
        {
            if (number == node.Number || Dice.Chance(0.3)) continue;
            if (direction != 1) _cut[node.Number, number] = true;
            if (direction != 2) _cut[number, node.Number] = true;
        }
        After(Dice.Around(duration), Heal);
    }

    public void Cut(NodeId a, NodeId b) => _cut[a.Number, b.Number] = _cut[b.Number, a.Number] = true;

    public bool IsCut(NodeId from, NodeId to) => _cut[from.Number, to.Number] || from == Isolated || to == Isolated;

    public void Heal() => Array.Clear(_cut);

    /// <summary>Ends all trouble, and heals the network.</summary>
    public void Calm(FormattableString why)
    {
        Note(null, why);
        IsCalm = true;
        Isolated = null;
        Heal();
    }
}

/// <summary>Every random decision of a run, in one order, from one seed.</summary>
internal sealed class Dice(int seed)
{
    /// <summary>For what takes a <see cref="System.Random"/> itself.</summary>
    public int Seed => seed;

    public Random Random { get; } = new(seed);

    public bool Chance(double share) => share > 0 && Random.NextDouble() < share;

    /// <summary>From the first to the last, both included.</summary>
    public long Between(long first, long last) => Random.NextInt64(first, last + 1);

    public T Pick<T>(params ReadOnlySpan<T> choices) => choices[Random.Next(choices.Length)];

    /// <summary>A random time around the mean, now and then a long one.</summary>
    public long Around(long mean) => 1 + (long)(-Math.Log(1 - Random.NextDouble()) * mean);
}
