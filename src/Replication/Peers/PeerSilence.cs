namespace OrleansKv.Replication.Peers;

/// <summary>The failure detector of one link: how long the peer has owed a reply.</summary>
internal sealed class PeerSilence(TimeProvider time)
{
    private long _heardAt;

    /// <summary>When the first request after the peer's last reply was sent; 0: no reply is outstanding.</summary>
    private long _askedAt;

    /// <summary>
    /// Milliseconds for which the peer has owed a reply; without a stream, milliseconds since its last reply;
    /// MaxValue if it never replied. A peer without outstanding requests is not silent.
    /// </summary>
    public long Milliseconds(bool isConnected)
    {
        var heard = Volatile.Read(ref _heardAt);
        var asked = Volatile.Read(ref _askedAt);
        if (heard == 0) return long.MaxValue;
        if (!isConnected) return (long)time.GetElapsedTime(heard).TotalMilliseconds;
        return asked == 0 ? 0 : (long)time.GetElapsedTime(asked).TotalMilliseconds;
    }

    public void Asked()
    {
        if (Volatile.Read(ref _askedAt) == 0) Volatile.Write(ref _askedAt, time.GetTimestamp());
    }

    public void Heard()
    {
        Volatile.Write(ref _heardAt, time.GetTimestamp());
        Volatile.Write(ref _askedAt, 0);
    }
}
