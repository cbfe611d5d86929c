namespace OrleansKv.Client;

/// <summary>
/// A fallback for a lease's expiry timer that does not need the thread pool. A starved pool stops both the renewals and
/// the timer, while the work under the lock continues. One thread serves all alarms, and exits when there are none.
/// </summary>
internal sealed class DeadlineAlarm : IDisposable
{
    /// <summary>How long after the deadline the alarm fires, so that the regular timer normally fires first.</summary>
    private static readonly TimeSpan Grace = TimeSpan.FromMilliseconds(20);

    /// <summary>
    /// The longest sleep of the alarm thread. Every new lease has more time left than this, so adding an alarm need not
    /// wake the thread.
    /// </summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>The alarms that are armed. The set is also the lock of <see cref="_isWatched"/>.</summary>
    private static readonly HashSet<DeadlineAlarm> Armed = [];
    private static bool _isWatched;

    private readonly Func<TimeSpan> _left;
    private readonly Action _ring;

    /// <param name="left">The time until the deadline, which may be extended.</param>
    /// <param name="ring">Called once, on a thread of its own: it may block without delaying other alarms.</param>
    public DeadlineAlarm(Func<TimeSpan> left, Action ring)
    {
        (_left, _ring) = (left, ring);
        lock (Armed)
        {
            Armed.Add(this);
            if (!_isWatched) Start(Watch);
            _isWatched = true;
        }
    }

    public void Dispose()
    {
        lock (Armed) Armed.Remove(this);
    }

    private static void Start(Action run) =>
        new Thread(run.Invoke) { IsBackground = true, Name = "OrleansKv leases" }.UnsafeStart();

    private static void Watch()
    {
        lock (Armed)
        {
            while (Armed.Count > 0)
            {
                var sleep = PollInterval;
                foreach (var alarm in Armed)
                {
                    var left = alarm._left() + Grace;
                    if (left > TimeSpan.Zero) sleep = left < sleep ? left : sleep;
                    else if (Armed.Remove(alarm)) Start(alarm._ring);
                }
                Monitor.Wait(Armed, (int)Math.Ceiling(sleep.TotalMilliseconds));
            }
            _isWatched = false;
        }
    }
}
