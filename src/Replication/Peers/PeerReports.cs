namespace OrleansKv.Replication.Peers;

/// <summary>A peer's latest status, from its pongs and from the announcements that it sends unasked.</summary>
internal sealed class PeerReports
{
    private readonly Lock _gate = new();
    private volatile PeerStatus? _last;
    private volatile PeerStatus? _onThisStream;
    private volatile int _announcements;

    /// <summary>The last status, even of an earlier stream; null before the first one.</summary>
    public PeerStatus? Last => _last;

    /// <summary>
    /// The last status since the current stream was opened, or null. An earlier one may be from a process that has
    /// ended.
    /// </summary>
    public PeerStatus? OnThisStream => _onThisStream;

    public int Announcements => _announcements;

    public void BeginStream() => _onThisStream = null;

    public void NoteAnnouncement(PeerStatus status)
    {
        lock (_gate)
        {
            _announcements++;
            _last = status;
            _onThisStream = status;
        }
    }

    /// <summary>Records the status in a pong, unless an announcement has arrived since the ping.</summary>
    /// <param name="announcements">
    /// The number of announcements when the ping was sent. They travel on another stream, and may overtake the pong.
    /// </param>
    public void NotePong(PeerStatus status, int announcements)
    {
        lock (_gate)
            if (announcements == _announcements)
                _last = _onThisStream = status;
    }
}
