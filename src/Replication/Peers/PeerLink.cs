using Microsoft.Extensions.Logging;
using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Diagnostics;

namespace OrleansKv.Replication.Peers;

/// <summary>
/// The link to the replica of one peer. It introduces this node, opens one long-lived stream, sends requests in
/// batches and passes on the replies. It reconnects automatically; without a stream a request fails immediately
/// as unreachable.
/// </summary>
internal sealed class PeerLink : IReplicaLink, IAsyncDisposable
{
    private const int ReconnectPause = 200;

    /// <summary>Just after a new configuration: late hellos of the old one may end a stream.</summary>
    private const int SwitchPause = 20;

    /// <summary>How long a request waits for its reply by default.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(30);

    private readonly ILocalIdentity _self;
    private readonly ReplicationTiming _timing;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly LinkLog _report;
    private readonly IPeerTransport _transport;
    private readonly CancellationTokenSource _stop = new();
    private readonly Lock _gate = new();
    private readonly PendingReplies _pending;
    private readonly PeerClock _clock;
    private readonly NumberRange _range;
    private volatile FrameSender? _sender;

    /// <summary>Ends the open stream, or the pause before the next one.</summary>
    private CancellationTokenSource? _stream;
    private long _nextId;
    private long _lastHeard;
    private long _switchedAt;

    /// <summary>When the oldest request was sent since the last reply; 0: no reply is outstanding.</summary>
    private long _askedAt;

    /// <summary>A request other than a ping was sent since the last ping.</summary>
    private volatile bool _isBusy;

    /// <summary>From the last status on this stream; unlike <see cref="Status"/>, not of an earlier one.</summary>
    private volatile bool _hasVote;
    private volatile bool _isYielding;
    private volatile int _news;
    private volatile bool _isFilling;
    private volatile bool _hasGreeted;
    private volatile bool _hasLeft;
    private volatile bool _takesTraces;
    private volatile bool _takesShareTerms;
    private volatile int _level;
    private Task _running = Task.CompletedTask;

    /// <param name="address">The address of the peer, for the log.</param>
    public PeerLink(
        NodeId node, string address, IPeerTransport transport, ILocalIdentity self, ReplicationTiming timing,
        TimeProvider time, ILogger log)
    {
        (_pending, _clock, _range) = (new(time), new(time), new(self.Hello.Node, time, log));
        _report = new(self.Hello.Node, node, address, log);
        (Node, _transport, _self, _timing, _time, _log) = (node, transport, self, timing, time, log);
    }

    public NodeId Node { get; }

    public bool IsReachable => _sender is not null && SilentFor < _timing.Suspicion;

    /// <summary>The status in the last pong; null before the first one.</summary>
    public PeerStatus? Status { get; private set; }

    public bool HasRoom => Status is not { IsFull: true };

    /// <summary>The peer is reachable, and its answers count for a majority.</summary>
    public bool IsVoting => IsReachable && _hasVote;

    /// <summary>The peer promises share terms: its program is not an older one.</summary>
    public bool TakesShareTerms => _takesShareTerms;

    /// <summary>
    /// The highest feature level that the program of the peer knows; 0 while there is no stream, since it may be
    /// replaced by an older one (rule R59).
    /// </summary>
    public int Level => IsConnected ? _level : 0;

    public bool TakesRanges => Level >= FeatureLevel.Ranges;

    public bool TakesPages => Level >= FeatureLevel.Pages;

    public bool TakesHandovers => Level >= FeatureLevel.Handovers;

    public bool IsFilling => IsConnected && _isFilling;

    /// <summary>The peer has asked that others own its keys, on the stream that is open now.</summary>
    public bool IsYielding => IsConnected && (_isYielding || _isFilling);

    /// <summary>The peer has answered the last hello: all that is known of one that gets no stream.</summary>
    public bool HasGreeted => _hasGreeted;

    /// <summary>The cluster file no longer has this address, or the node is stopping.</summary>
    public bool IsClosed => _stop.IsCancellationRequested;

    /// <summary>The peer announced its stop and then closed the stream, without having fallen silent.</summary>
    public bool HasLeft => _hasLeft && !IsConnected;

    public ClockReading? Clock => _clock.Read(IsReachable);

    /// <summary>
    /// About what the clock of the peer shows, in Unix milliseconds; the time of this node if it was never measured.
    /// </summary>
    public long UnixNow => _clock.Read(isAnswering: false).MidpointOr(
        Math.Max(0, _time.GetUtcNow().ToUnixTimeMilliseconds()));

    /// <summary>A stream is open, whether or not the peer answers on it.</summary>
    public bool IsConnected => _sender is not null;

    /// <summary>
    /// Milliseconds for which the peer has owed a reply; without a stream, milliseconds since its last reply;
    /// MaxValue if it never replied. A peer without outstanding requests is not silent.
    /// </summary>
    public long SilentFor
    {
        get
        {
            var (heard, asked) = (Volatile.Read(ref _lastHeard), Volatile.Read(ref _askedAt));
            if (heard == 0) return long.MaxValue;
            if (!IsConnected) return (long)_time.GetElapsedTime(heard).TotalMilliseconds;
            return asked == 0 ? 0 : (long)_time.GetElapsedTime(asked).TotalMilliseconds;
        }
    }

    /// <summary>Requests without a reply.</summary>
    public int Pending
    {
        get
        {
            lock (_gate) return _pending.Count;
        }
    }

    public void Start() => _running = Task.WhenAll(ConnectLoopAsync(), PingLoopAsync());

    public void Send(PeerRequest request, Action<PeerReply> reply) => SendOrFail(request, new(reply));

    void IReplicaLink.Send(PeerRequest.Protocol request, IReplyReceiver receiver) =>
        SendOrFail(request, new(null, receiver));

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running;
        _transport.Dispose();
        _stop.Dispose();
    }

    /// <summary>
    /// Sends like <see cref="Send"/>, unless the peer is not reachable now: then nothing was sent.
    /// </summary>
    /// <param name="patience">How long to wait for the reply; then the request counts as lost.</param>
    public bool TrySend(PeerRequest request, Action<PeerReply> reply, TimeSpan patience) =>
        IsReachable && Post(request, new(reply), patience);

    /// <summary>Exchanges hellos now, beside the stream.</summary>
    /// <param name="invited">See <see cref="Hello.Invites"/>.</param>
    /// <returns>Null if the peer does not answer.</returns>
    public async Task<Hello?> GreetAsync(Guid? invited = null)
    {
        try
        {
            return await MeetAsync(_self.HelloTo(Node) with { Invites = invited });
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return null; // the loop that connects logs why
        }
    }

    /// <summary>This node has stored another configuration. A stream that was opened in it since is kept.</summary>
    public void OnSwitched()
    {
        Volatile.Write(ref _switchedAt, _time.GetTimestamp());
        if (_sender is not { } open || open.Identity != _self.Identity) Reconnect();
    }

    /// <summary>
    /// Connects again now. A new connection may work while this one waits for TCP to retransmit lost packets; and a
    /// new configuration reaches the peer by the hello.
    /// </summary>
    public void Reconnect()
    {
        CancellationTokenSource? stream;
        lock (_gate) stream = _stream;
        try
        {
            stream?.Cancel(); // not under the lock: the reader may continue on this thread
        }
        catch (ObjectDisposedException)
        {
            // The stream has just ended.
        }
    }

    private void SendOrFail(PeerRequest request, Waiter waiter)
    {
        if (!IsReachable || !Post(request, waiter, MaxWait))
            Deliver(waiter, new PeerReply.Unreachable($"{Node} is not reachable.") { WasSent = false });
    }

    private bool Post(PeerRequest request, Waiter waiter, TimeSpan patience)
    {
        lock (_gate)
        {
            if (_sender is not { } sender || _pending.Count >= Limits.PeerQueue) return false;
            if (IsOfOtherEpoch(sender, request)) return false;
            if (IsTooNew(request)) return false;
            if (request.Trace is not null && !_takesTraces) request = request with { Trace = null };
            try
            {
                if (!sender.TryAdd(++_nextId, request, PeerCodec.Write)) return false;
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                Log.RequestDropped(_log, e, Node);
                return false;
            }
            _pending.Add(_nextId, waiter, patience); // a reply cannot overtake this: it needs the lock
            if (_askedAt == 0) Volatile.Write(ref _askedAt, _time.GetTimestamp());
            if (request is not PeerRequest.Ping) _isBusy = true;
            return true;
        }
    }

    /// <summary>The program of the peer does not know the request, and would end the stream (rule R59).</summary>
    private bool IsTooNew(PeerRequest request) => request switch
    {
        PeerRequest.Rows or PeerRequest.Ballots or PeerRequest.Next => !TakesRanges,
        PeerRequest.Page or PeerRequest.Count or PeerRequest.Cut or PeerRequest.Release => !TakesPages,
        PeerRequest.Heads or PeerRequest.Copy => Level < FeatureLevel.SortedCopies,
        PeerRequest.Message => Level < FeatureLevel.Messages,
        PeerRequest.Entries or PeerRequest.Highest or PeerRequest.HandOver or PeerRequest.ChangeVoters
            or PeerRequest.Drain => !TakesHandovers,
        PeerRequest.Recall or PeerRequest.Forward { Change.Fence: not null } => Level < FeatureLevel.Fences,
        _ => false,
    };

    /// <summary>
    /// The peer would answer in the configuration of the stream, and the answer could not be counted (rule R45).
    /// </summary>
    private static bool IsOfOtherEpoch(FrameSender sender, PeerRequest request) =>
        request is PeerRequest.Protocol or PeerRequest.Scan or PeerRequest.Changes or PeerRequest.Digest
            or PeerRequest.Copies or PeerRequest.Rows or PeerRequest.Ballots or PeerRequest.Page { Snapshot: 0 }
            or PeerRequest.Count or PeerRequest.Cut or PeerRequest.Heads or PeerRequest.Copy
            or PeerRequest.Entries or PeerRequest.Highest or PeerRequest.HandOver or PeerRequest.Drain
        && request.ConfigurationEpoch != sender.Identity.ConfigurationEpoch;

    private async Task ConnectLoopAsync()
    {
        while (!_stop.IsCancellationRequested)
        {
            var (began, before) = (_time.GetTimestamp(), _self.Identity);
            try
            {
                if (await IntroduceAsync() is { } identity) await RunStreamAsync(identity);
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                // The link must reconnect after any error. A new configuration ends all streams, and is none.
                if (!_stop.IsCancellationRequested && _self.Identity == before) _report.Failed(e);
            }
            FailPending($"The connection to {Node} broke.", forget: true);
            // One that has worked is opened again immediately.
            if (_time.GetElapsedTime(began).TotalMilliseconds < ReconnectPause) await RestAsync(before);
        }
    }

    /// <summary>Waits before the next attempt, but only while this node is in the same configuration.</summary>
    private async Task RestAsync(FrameIdentity? identity)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token);
        lock (_gate) _stream = ended;
        var isSwitching = Volatile.Read(ref _switchedAt) is not 0 and var at
            && _time.GetElapsedTime(at).TotalMilliseconds < ReconnectPause;
        if (_self.Identity == identity) await PauseAsync(isSwitching ? SwitchPause : ReconnectPause, ended.Token);
    }

    /// <summary>Exchanges hellos.</summary>
    /// <returns>The identity for the frames of the stream; null while the two are not in the same cluster.</returns>
    private async Task<FrameIdentity?> IntroduceAsync()
    {
        Hello? theirs = null;
        try
        {
            theirs = await MeetAsync(_self.HelloTo(Node));
            return _self.IdentityFor(Node);
        }
        finally
        {
            _hasGreeted = theirs is not null;
        }
    }

    private async Task<Hello> MeetAsync(Hello mine)
    {
        var theirs = await _transport.IntroduceAsync(mine, _stop.Token);
        await _self.MeetAsync(theirs, isAnswer: true).WaitAsync(_stop.Token);
        return theirs;
    }

    private async Task RunStreamAsync(FrameIdentity identity)
    {
        var sender = new FrameSender(identity, () => _self.Stamp);
        await using var stream = await _transport.OpenAsync(sender, _stop.Token);
        if (stream.Level < _self.Level) throw Hello.OlderProgram($"{Node}", stream.Level, _self.Level);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token);
        Heard();
        (_hasVote, _isYielding) = (false, false);
        (_takesTraces, _takesShareTerms, _level) = (stream.TakesTraces, stream.TakesShareTerms, stream.Level);
        lock (_gate) (_sender, _stream) = (sender, ended);
        _report.Connected();
        Ping();
        try
        {
            var reader = new FrameReader(identity, stamp => OnFrame(identity, stamp), OnAnswer);
            await reader.RunAsync(stream.Input, ended.Token);
        }
        finally
        {
            _hasLeft = _isYielding && IsReachable;
            lock (_gate) _stream = null;
        }
    }

    /// <summary>
    /// Nothing of another start than the one that was met counts: the peer was restarted, or it is a copy.
    /// </summary>
    private void OnFrame(FrameIdentity identity, FrameStamp stamp)
    {
        if (_self.IdentityFor(Node) != identity) throw FrameIdentity.Changed();
        if (_self.Saw(stamp) != Node) throw new IOException($"{Node} was restarted.");
    }

    private void OnAnswer(long id, ref ByteReader body)
    {
        var reply = _range.Checked(PeerCodec.ReadReply(ref body));
        Heard();
        _report.Heard();
        Waiter? waiting;
        lock (_gate) waiting = _pending.Take(id);
        if (waiting is { } waiter) Deliver(waiter, reply);
    }

    /// <summary>
    /// Pings an open stream. When the peer is silent, its pending requests fail, and later the stream is given up.
    /// </summary>
    private async Task PingLoopAsync()
    {
        while (!_stop.IsCancellationRequested)
        {
            // An idle stream is pinged less often: then a silent peer may be noticed later.
            await PauseAsync(_isBusy || SilentFor > 0 ? _timing.Ping : _timing.IdlePing, _stop.Token);
            _isBusy = false;
            if (_sender is null) continue;
            if (SilentFor >= _timing.Suspicion) Suspect();
            if (SilentFor >= 3L * _timing.Suspicion) Reconnect();
            DropOverdue();
            Ping();
        }
    }

    private void Ping()
    {
        var (sent, news) = (_clock.Start(), _news);
        Post(PeerRequest.Ping.Instance, new(reply => OnPong(reply, sent, news)), MaxWait);
    }

    private void Suspect()
    {
        _report.Silent(SilentFor);
        FailPending($"{Node} does not answer.", forget: false);
    }

    /// <param name="news">Their number before the ping. They take another stream, and may overtake the pong.</param>
    private void OnPong(PeerReply reply, PeerClock.Sent sent, int news)
    {
        if (reply is not PeerReply.Pong { Status: var status }) return;
        lock (_gate)
            if (news == _news)
                Show(status);
        _clock.Measure(sent, status.UnixTime);
    }

    /// <summary>A status that the peer has sent by itself.</summary>
    public void Update(PeerStatus news)
    {
        lock (_gate)
        {
            _news++;
            Show(news);
        }
    }

    private void Show(PeerStatus status)
    {
        Status = status;
        (_isFilling, _hasVote, _isYielding) = (status.IsFilling, status.HasVote, status.IsYielding);
    }

    private void FailPending(string reason, bool forget)
    {
        Waiter[] lost;
        lock (_gate)
        {
            if (forget) _sender = null;
            lost = _pending.TakeAll();
        }
        foreach (var waiting in lost) Deliver(waiting, new PeerReply.Unreachable(reason));
    }

    private void DropOverdue()
    {
        Waiter[] overdue;
        lock (_gate) overdue = _pending.TakeOverdue();
        foreach (var waiting in overdue) Deliver(waiting, new PeerReply.Unreachable($"{Node} did not answer."));
    }

    /// <summary>A bug in one callback must not affect other requests or the loops of this link.</summary>
    private void Deliver(Waiter waiter, PeerReply reply)
    {
        try
        {
            waiter.Take(Node, reply);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            Log.ReplyDropped(_log, e, Node);
        }
    }

    private void Heard()
    {
        Volatile.Write(ref _lastHeard, _time.GetTimestamp());
        Volatile.Write(ref _askedAt, 0);
    }

    private async Task PauseAsync(int milliseconds, CancellationToken cancellation)
    {
        try
        {
            await Task.Delay(SharedTick.Align(milliseconds, _time), _time, cancellation);
        }
        catch (OperationCanceledException)
        {
            // The condition of the loop ends it, or it is to continue now.
        }
    }
}
