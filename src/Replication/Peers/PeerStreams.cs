namespace OrleansKv.Replication.Peers;

/// <summary>
/// Bounds the number of open streams at the peer port, and the bytes waiting to be sent on them. Each stream may also
/// buffer one incomplete incoming frame.
/// </summary>
internal sealed class PeerStreams
{
    /// <summary>
    /// The most open streams: two for each old and new voter, because a previous stream may be half open, plus two
    /// spares.
    /// </summary>
    internal const int MaxOpen = 4 * Limits.Voters + 2;

    private readonly List<(PeerSession Session, Action End)> _open = [];

    /// <summary>The shared limit on the bytes of unsent replies on all streams.</summary>
    public SendBudget Replies { get; } = new();

    /// <summary>
    /// Adds a stream. If there are too many, closes the oldest one that has never carried a message, since a real node
    /// sends one immediately. If there is none, closes the oldest stream, whose node then reconnects.
    /// </summary>
    public void Add(PeerSession session, Action end)
    {
        Action? oldest = null;
        lock (_open)
        {
            if (_open.Count >= MaxOpen)
            {
                var at = Math.Max(0, _open.FindIndex(other => other.Session.Heard == 0));
                oldest = _open[at].End;
                _open.RemoveAt(at);
            }
            _open.Add((session, end));
        }
        oldest?.Invoke();
    }

    public void Remove(PeerSession session)
    {
        lock (_open) _open.RemoveAll(other => other.Session == session);
    }
}

/// <summary>Counts the bytes waiting to be sent on several streams. Each also has its own bound.</summary>
internal sealed class SendBudget
{
    private long _waiting;

    public bool IsUsedUp => Volatile.Read(ref _waiting) > Limits.PeerReplyBytes * MemoryLimit.Share;

    /// <param name="bytes">The bytes that were queued; negative for bytes that were sent or discarded.</param>
    public void Add(long bytes) => Interlocked.Add(ref _waiting, bytes);
}
