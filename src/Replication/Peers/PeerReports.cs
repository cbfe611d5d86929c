namespace OrleansKv.Replication.Peers;

/// <summary>What a peer has reported about itself, in pongs and in announcements.</summary>
internal sealed class PeerReports
{
    private readonly Lock _gate = new();
    private volatile PeerStatus? _last;
    private volatile PeerStatus? _onThisStream;
    private volatile int _announcements;

    /// <summary>The last status, even of an earlier stream; null before the first one.</summary>
    public PeerStatus? Last => _last;

    /// <summary>Null until the peer has reported since the stream was opened: it may be another process.</summary>
    public PeerStatus? OnThisStream => _onThisStream;

    public int Announcements => _announcements;

    public void BeginStream() => _onThisStream = null;

    /// <summary>Takes a status that the peer has sent by itself.</summary>
    public void Announce(PeerStatus status)
    {
        lock (_gate) (_announcements, _last, _onThisStream) = (_announcements + 1, status, status);
    }

    /// <param name="announcements">
    /// The number of announcements before the ping. They take another stream, and may overtake it.
    /// </param>
    public void Answer(PeerStatus status, int announcements)
    {
        lock (_gate)
            if (announcements == _announcements)
                _last = _onThisStream = status;
    }
}
