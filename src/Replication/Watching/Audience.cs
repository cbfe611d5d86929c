namespace OrleansKv.Replication.Watching;

/// <summary>
/// A group of watches with the same prefix and filter (<see cref="Watching.Interest"/>). Those that have delivered
/// everything sleep here until a change concerns them (rule R153). Guarded by the lock of the <see cref="ChangeFeed"/>.
/// </summary>
/// <param name="feedEnd">
/// The feed's current change number. The audience knows nothing about the changes up to it.
/// </param>
internal sealed class Audience(Interest interest, long feedEnd, WatcherTurns turns, DeliveredValues? values)
{
    /// <summary>
    /// The most changes that may wait for the shared read that filters out skipped puts. Beyond that, the watchers are
    /// woken to examine them.
    /// </summary>
    private const int MaxUnscreened = 4096;

    private readonly LinkedList<Sleeper> _sleepers = new();

    /// <summary>
    /// Changes whose keys must be read to decide which watchers to wake, oldest first. That is called screening.
    /// </summary>
    private readonly Queue<Changed> _unscreened = new();
    private bool _isScreening;

    public Interest Interest => interest;

    /// <summary>The values that these watches have delivered; null unless they skip renewals.</summary>
    public DeliveredValues? Values => values;

    public int Members { get; set; }

    /// <summary>
    /// The number of the last change that may concern these watches. No later one does, up to <see cref="EndWithin"/>.
    /// </summary>
    public long LastChange { get; private set; } = feedEnd;

    /// <summary>
    /// The change number up to which these watches may advance: the feed's end, or just before the first change that
    /// has yet to be filtered.
    /// </summary>
    public long EndWithin(long end) => _unscreened.TryPeek(out var next) ? next.Change - 1 : end;

    public Sleeper Sleep(Subscription subscription, long position)
    {
        var sleeper = new Sleeper(subscription, position);
        _sleepers.AddLast(sleeper.Node);
        return sleeper;
    }

    /// <summary>
    /// Adds a change of a watched key. It wakes the watchers, or is queued for filtering if they skip puts.
    /// </summary>
    /// <returns>Whether the caller must start the task that filters the queued changes.</returns>
    public bool Add(Changed changed)
    {
        _unscreened.Enqueue(changed);
        if (interest.Skipped == SkippedPuts.None || _unscreened.Count > MaxUnscreened)
        {
            Publish(_unscreened.Peek(), put: null);
            return false;
        }
        var wasIdle = !_isScreening;
        _isScreening = true;
        return wasIdle;
    }

    /// <returns>The oldest changes that wait to be filtered. If there are none, the filtering task must end.</returns>
    public Changed[] NextToScreen(int limit)
    {
        _isScreening = _unscreened.Count > 0 && Members > 0;
        return _isScreening ? [.. _unscreened.Take(limit)] : [];
    }

    /// <summary>Releases the oldest queued change, and wakes the watchers that must deliver it.</summary>
    /// <param name="put">The key's value, from a read after the change; null if it has none or is unknown.</param>
    public void Publish(Changed changed, ScreenedPut? put)
    {
        // The change may have been published without a value while its key was being read.
        if (changed.Change <= LastChange) return;
        LastChange = _unscreened.Dequeue().Change;
        if (put is not { } proven)
        {
            WakeAll(changed.Change - 1);
            return;
        }
        if (values?.Screen(changed.Key, proven) is not { } mustDeliver) return;
        var lacking = _sleepers.Where(sleeper => mustDeliver[sleeper.Subscription.Seat]);
        foreach (var sleeper in lacking.ToList()) Wake(sleeper, changed.Change - 1);
    }

    /// <summary>
    /// Wakes all watchers to examine a range of change numbers themselves, because the feed may lack a change in it.
    /// </summary>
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

    /// <param name="quietUpTo">
    /// The change number to which a woken watcher may skip, because no published change up to it concerns that watcher.
    /// </param>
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

/// <summary>One watch's membership in the group of watches with the same prefix and filter.</summary>
/// <param name="Seat">The watch's index in the group's <see cref="DeliveredValues"/>; 0 if it has none.</param>
internal sealed record Subscription(Audience Audience, int Seat);
