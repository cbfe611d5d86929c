namespace OrleansKv.TestingHost.Faults;

/// <summary>Decides what happens to each write of a client, at any node and over either transport.</summary>
/// <remarks>A fault in the clients' transports would miss the application's own clients, and plain HTTP.</remarks>
internal sealed class WriteFaults
{
    public const string RefusalText = "The test has made the outcome unknown.";

    private readonly Lock _gate = new();
    private readonly Dictionary<string, int> _answersToLose = [];

    /// <summary>The pending requests of MakeNextWriteUnknown, oldest first.</summary>
    private readonly List<(string Key, bool IsApplied)> _unknownOutcomes = [];

    /// <summary>The ids of the calls that must end as unknown, until their next attempt arrives.</summary>
    private readonly HashSet<string> _unanswered = [];

    private readonly List<WriteHold> _holds = [];
    private int _lostAnswers;

    public ClusterClock Clock { get; } = new();

    public int LostAnswers => Volatile.Read(ref _lostAnswers);

    public void LoseAnswers(string key, int count)
    {
        lock (_gate) _answersToLose[key] = count;
    }

    public void MakeUnknown(string key, bool isApplied)
    {
        lock (_gate) _unknownOutcomes.Add((key, isApplied));
    }

    public WriteHold Hold(string key)
    {
        var hold = new WriteHold(key);
        lock (_gate)
        {
            _holds.RemoveAll(old => old.IsReleased);
            _holds.Add(hold);
        }
        return hold;
    }

    /// <summary>Ends all faults. The task completes when the writes that were held have been served.</summary>
    public Task ClearAsync()
    {
        lock (_gate)
        {
            _answersToLose.Clear();
            _unknownOutcomes.Clear();
            _unanswered.Clear();
            return Task.WhenAll(_holds.Select(hold => hold.ReleaseAsync()));
        }
    }

    /// <param name="serve">Lets the node carry out the write, but does not send its answer yet.</param>
    public async Task<Delivery> RunAsync(IncomingWrite write, Func<Task<ServedWrite>> serve)
    {
        var hold = FindHold(write);
        try
        {
            if (hold is not null) await hold.Released;
            if (BeforeNode(write) is { } instead) return instead;
            return AfterNode(write, await Clock.ServeAsync(write, serve));
        }
        finally
        {
            hold?.Leave();
        }
    }

    private WriteHold? FindHold(IncomingWrite write)
    {
        lock (_gate) return _holds.Find(hold => hold.TryEnter(write));
    }

    /// <returns>The fault that the client gets instead of an answer; null if the write should reach the node.</returns>
    private Delivery? BeforeNode(IncomingWrite write)
    {
        lock (_gate)
        {
            // Refuse the retry, so that the client gives up now. If it were dropped, a write conditional on a revision
            // would be retried until its deadline.
            if (write.Id is { } id && _unanswered.Remove(id) && write.IsRetry) return Delivery.Refusal;
            return TryTakeUnknown(write, write.Keys, isApplied: false) ? Delivery.Nothing : null;
        }
    }

    private Delivery AfterNode(IncomingWrite write, ServedWrite served)
    {
        lock (_gate)
        {
            if (TryTakeUnknown(write, served.Changed, isApplied: true)) return Delivery.Nothing;
            var key = served.Answered.FirstOrDefault(key => _answersToLose.GetValueOrDefault(key) > 0);
            if (key is null) return Delivery.Answer;
            _answersToLose[key]--;
            _lostAnswers++;
            return Delivery.Nothing;
        }
    }

    private bool TryTakeUnknown(IncomingWrite write, string[] keys, bool isApplied)
    {
        var oldest = _unknownOutcomes.FindIndex(ordered => keys.Contains(ordered.Key));
        if (oldest < 0 || _unknownOutcomes[oldest].IsApplied != isApplied) return false;
        _unknownOutcomes.RemoveAt(oldest);
        if (write.Id is { } id) _unanswered.Add(id);
        return true;
    }
}
