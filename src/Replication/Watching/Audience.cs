namespace OrleansKv.Replication.Watching;

/// <summary>
/// The watches that have one <see cref="Watching.Interest"/>. Those that have delivered everything sleep here until a
/// change concerns them (rule R153). Guarded by the lock of the <see cref="ChangeFeed"/>.
/// </summary>
/// <param name="feedEnd">The end of the feed now. Nothing is known about the changes up to there.</param>
internal sealed class Audience(Interest interest, long feedEnd, WatcherTurns turns, DeliveredValues? values)
{
    /// <summary>Changes that may wait to be screened. Beyond that, the watchers examine them themselves.</summary>
    private const int MaxUnscreened = 4096;

    private readonly LinkedList<Sleeper> _sleepers = new();

    /// <summary>Changes whose keys must be read before it is known whom they concern, oldest first.</summary>
    private readonly Queue<Changed> _unscreened = new();
    private bool _isScreening;

    public Interest Interest => interest;

    /// <summary>Null unless its watches skip renewals.</summary>
    public DeliveredValues? Values => values;

    public int Members { get; set; }

    /// <summary>No change after this one, and up to <see cref="EndWithin"/>, concerns the audience.</summary>
    public long LastChange { get; private set; } = feedEnd;

    /// <summary>The end of the feed for this audience: no position passes a change before it is screened.</summary>
    public long EndWithin(long end) => _unscreened.TryPeek(out var next) ? next.Change - 1 : end;

    public Sleeper Sleep(Subscription subscription, long position)
    {
        var sleeper = new Sleeper(subscription, position);
        _sleepers.AddLast(sleeper.Node);
        return sleeper;
    }

    /// <summary>Takes the feed's next change of a key that the interest covers.</summary>
    /// <returns>Whether the caller must start screening.</returns>
    public bool Add(Changed changed)
    {
        _unscreened.Enqueue(changed);
        if (interest.Skipped == SkippedPuts.None || _unscreened.Count > MaxUnscreened)
        {
            Publish(_unscreened.Peek(), value: null);
            return false;
        }
        var wasIdle = !_isScreening;
        _isScreening = true;
        return wasIdle;
    }

    /// <returns>The oldest changes to screen. If there are none, the screening ends.</returns>
    public Changed[] NextToScreen(int limit)
    {
        _isScreening = _unscreened.Count > 0 && Members > 0;
        return _isScreening ? [.. _unscreened.Take(limit)] : [];
    }

    /// <summary>Shows the oldest unscreened change to the audience, and wakes those that it concerns.</summary>
    /// <param name="value">The key's value, proven by a read after the change; null: none, or not known.</param>
    public void Publish(Changed changed, ValuePrint? value)
    {
        // The change may have been published without a value while its key was being read.
        if (changed.Change <= LastChange) return;
        LastChange = _unscreened.Dequeue().Change;
        if (value is not { } proven)
        {
            WakeAll(changed.Change - 1);
            return;
        }
        if (values is null || values.IsHeldByAll(changed.Key, proven)) return;
        var lacking = _sleepers.Where(sleeper => !values.IsHeldBy(sleeper.Subscription.Seat, changed.Key, proven));
        foreach (var sleeper in lacking.ToList()) Wake(sleeper, changed.Change - 1);
    }

    /// <summary>The feed may lack a change between these two numbers, so no watcher may skip them.</summary>
    public void Doubt(long from, long to)
    {
        WakeAll(from);
        _unscreened.Clear();
        LastChange = to;
    }

    /// <inheritdoc cref="Wake" path="/param"/>
    public void WakeAll(long quietUpTo)
    {
        while (_sleepers.First is { } first) Wake(first.Value, quietUpTo);
    }

    /// <param name="quietUpTo">No published change up to this number has concerned a watcher that sleeps.</param>
    public void Wake(Sleeper sleeper, long quietUpTo)
    {
        if (sleeper.Node.List is null) return;
        _sleepers.Remove(sleeper.Node);
        sleeper.Position = Math.Max(sleeper.Position, Math.Min(quietUpTo, EndWithin(quietUpTo)));
        turns.Enqueue(sleeper);
    }

    /// <summary>A watcher that waits for a change.</summary>
    internal sealed class Sleeper(Subscription subscription, long position) : WatcherTurns.Turn
    {
        public Subscription Subscription => subscription;

        /// <summary>Where the watcher continues once it is woken.</summary>
        public long Position { get; set; } = position;

        public LinkedListNode<Sleeper> Node => field ??= new(this);
    }
}

/// <summary>One watch's membership of an audience.</summary>
/// <param name="Seat">Its number in the audience's <see cref="DeliveredValues"/>, if there are any.</param>
internal sealed record Subscription(Audience Audience, int Seat);
