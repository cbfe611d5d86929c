using OrleansKv.Consensus.Binary;
using OrleansKv.Replication.Clocks;

namespace OrleansKv.Replication.Peers;

/// <summary>Keeps one stream to a peer open: exchanges hellos, opens the stream, and reconnects when it ends.</summary>
internal sealed class PeerConnection(
    NodeId peer, IPeerTransport transport, ILocalIdentity self, LinkLog report, TimeProvider time,
    CancellationToken stop)
{
    private const int ReconnectPause = 200;

    /// <summary>
    /// Milliseconds before reconnecting just after a configuration change, when late hellos of the old configuration
    /// may end a stream.
    /// </summary>
    private const int SwitchPause = 20;

    /// <summary>Ends the open stream, or the pause before the next one.</summary>
    private volatile CancellationTokenSource? _stream;
    private volatile bool _hasGreeted;
    private volatile bool _isOlder;
    private volatile int _level;
    private long _switchedAt;

    /// <summary>
    /// Whether the peer answered the last handshake. That is the only sign of life from a peer to which no stream is
    /// opened.
    /// </summary>
    public bool HasGreeted => _hasGreeted;

    /// <summary>Whether the last attempt to connect found a release that is too old for this node.</summary>
    public bool IsOlder => _isOlder;

    /// <summary>The highest feature level that the peer supported when its last stream was opened.</summary>
    public int Level => _level;

    public async Task RunAsync(IStreamUser user)
    {
        while (!stop.IsCancellationRequested)
        {
            var began = time.GetTimestamp();
            var before = self.Identity;
            try
            {
                if (await IntroduceAsync() is { } identity) await RunStreamAsync(identity, user);
            }
            catch (Exception e)
            {
                _isOlder = e is OlderReleaseException;

                // Any error leads to a new stream. A new configuration ends all streams, which is not worth a log line.
                if (!stop.IsCancellationRequested && self.Identity == before) report.Failed(e);
            }
            finally
            {
                user.Closed();
            }
            // After a stream that lasted, reconnect immediately.
            if (time.GetElapsedTime(began).TotalMilliseconds < ReconnectPause) await RestAsync(before);
        }
    }

    /// <summary>Performs a new handshake with the peer, independently of the open stream.</summary>
    /// <param name="invited">See <see cref="Hello.Invites"/>.</param>
    /// <returns>Null if the peer does not answer.</returns>
    public async Task<Hello?> GreetAsync(Guid? invited = null)
    {
        try
        {
            return await HandshakeAsync(self.HelloTo(peer) with { Invites = invited });
        }
        catch (Exception)
        {
            return null; // the loop that connects logs why
        }
    }

    /// <summary>
    /// Reconnects after this node has stored a new configuration, unless the open stream already uses it.
    /// </summary>
    /// <param name="open">The identity of the open stream; null if there is none.</param>
    public void OnSwitched(FrameIdentity? open)
    {
        Volatile.Write(ref _switchedAt, time.GetTimestamp());
        if (open is null || open != self.Identity) Reconnect();
    }

    /// <summary>
    /// Reconnects immediately. A new connection may work while the old one waits for TCP to retransmit lost packets,
    /// and its hello brings a new configuration to the peer.
    /// </summary>
    public void Reconnect()
    {
        try
        {
            Interlocked.MemoryBarrier(); // with RestAsync: it sees the new configuration, or this sees its pause
            _stream?.Cancel();
        }
        catch (ObjectDisposedException)
        {
            // The stream has just ended.
        }
    }

    /// <summary>Waits before the next attempt, but only while this node is in the same configuration.</summary>
    private async Task RestAsync(FrameIdentity? identity)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(stop);
        Interlocked.Exchange(ref _stream, ended);
        var isSwitching = Volatile.Read(ref _switchedAt) is not 0 and var at
            && time.GetElapsedTime(at).TotalMilliseconds < ReconnectPause;
        if (self.Identity == identity)
            await SharedTick.PauseAsync(isSwitching ? SwitchPause : ReconnectPause, time, ended.Token);
    }

    /// <returns>The identity for the frames of the stream; null while the two are not in the same cluster.</returns>
    private async Task<FrameIdentity?> IntroduceAsync()
    {
        Hello? theirs = null;
        try
        {
            theirs = await HandshakeAsync(self.HelloTo(peer));
            _isOlder = false;
            return self.IdentityFor(peer);
        }
        finally
        {
            _hasGreeted = theirs is not null;
        }
    }

    private async Task<Hello> HandshakeAsync(Hello mine)
    {
        var theirs = await transport.IntroduceAsync(mine, stop);
        await self.MeetAsync(theirs, isAnswer: true).WaitAsync(stop);
        return theirs;
    }

    private async Task RunStreamAsync(FrameIdentity identity, IStreamUser user)
    {
        var sender = new FrameSender(identity, () => self.Stamp);
        await using var stream = await transport.OpenAsync(sender, stop);

        // A release that is too old could alter entries that it does not understand, so its replies must not count
        // (rule R59).
        if (stream.Level < self.Level) throw new OlderReleaseException();
        _level = stream.Level;
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(stop);
        Interlocked.Exchange(ref _stream, ended);
        report.Connected();
        user.Opened(sender);
        var reader = new FrameReader(identity, stamp => OnFrame(identity, stamp), user.Receive);
        await reader.RunAsync(stream.Input, ended.Token);
    }

    /// <summary>
    /// Ends the stream if the configuration has changed, or a frame is not from the process that sent the hello. A
    /// restarted or copied peer may have lost promises, and must be checked again (rule R38).
    /// </summary>
    private void OnFrame(FrameIdentity identity, FrameStamp stamp)
    {
        if (self.IdentityFor(peer) != identity) throw FrameIdentity.Changed();
        if (self.Saw(stamp) != peer) throw new IOException($"{peer} was restarted.");
    }
}

/// <summary>
/// The user of a <see cref="PeerConnection"/>, which sends requests on its streams and receives the replies.
/// </summary>
internal interface IStreamUser
{
    void Opened(FrameSender stream);

    void Receive(long id, ref ByteReader reply);

    /// <summary>Called after every attempt to connect, even if it opened no stream.</summary>
    void Closed();
}
