using Microsoft.Extensions.Logging;
using OrleansKv.Consensus.Binary;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Diagnostics;

namespace OrleansKv.Replication.Peers;

/// <summary>
/// The link to one peer's replica. Sends requests and pings on the stream of its <see cref="PeerConnection"/>, and
/// dispatches the replies. Without a stream, a request fails immediately as unreachable.
/// </summary>
internal sealed class PeerLink : IReplicaLink, IStreamUser, IAsyncDisposable
{
    /// <summary>
    /// How many attempts to connect must fail before a peer that was never met counts as down. On a busy machine, the
    /// first ones may time out.
    /// </summary>
    private const int FirstAttempts = 5;

    /// <summary>How long a request waits for its reply by default.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(30);

    private readonly ILocalIdentity _self;
    private readonly ReplicationTiming _timing;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly LinkLog _report;
    private readonly IPeerTransport _transport;
    private readonly CancellationTokenSource _stop = new();
    private readonly PeerSilence _silence;
    private readonly PeerReports _reports = new();
    private readonly PeerClock _clock;
    private readonly NumberRange _range;

    /// <summary>The requests that await replies. Also the lock for numbering requests and closing the stream.</summary>
    private readonly PendingReplies _pending;
    private volatile FrameSender? _stream;
    private long _nextId;

    /// <summary>The attempts to connect that have ended, up to <see cref="FirstAttempts"/>.</summary>
    private volatile int _attempts;

    /// <summary>Whether a request other than a ping was sent since the last ping.</summary>
    private volatile bool _isBusy;
    private volatile bool _hasLeft;
    private volatile PolicyReport? _policies;
    private volatile SpeedReport? _speed;
    private Task _running = Task.CompletedTask;

    /// <param name="address">The address of the peer, for the log.</param>
    /// <param name="shifts">Shared by all links of a node; null if this is the only one.</param>
    public PeerLink(
        NodeId node, string address, IPeerTransport transport, ILocalIdentity self, ReplicationTiming timing,
        TimeProvider time, ILogger log, ClockShifts? shifts = null)
    {
        Node = node;
        _transport = transport;
        _self = self;
        _timing = timing;
        _time = time;
        _log = log;
        _pending = new(time);
        _silence = new(time);
        _clock = new(time, shifts ?? new());
        _range = new(self.Hello.Node, time, log);
        _report = new(self.Hello.Node, node, address, log);
        Delays = new(time);
        Connection = new(node, transport, self, _report, time, _stop.Token);
    }

    public NodeId Node { get; }

    public PeerConnection Connection { get; }

    /// <summary>Called after each pong has updated <see cref="Clock"/>.</summary>
    public Action? ClockMeasured { get; init; }

    /// <summary>Called after each pong has updated <see cref="Speed"/>.</summary>
    public Action? SpeedReported { get; init; }

    public PingDelays Delays { get; }

    /// <summary>The speed measurements in the peer's last pong; null before the first pong.</summary>
    public SpeedReport? Speed => _speed;

    /// <summary>Whether a stream is open, even if the peer does not answer on it.</summary>
    public bool IsConnected => _stream is not null;

    public bool IsAnswering => IsConnected && SilentFor < _timing.Suspicion;

    /// <summary>
    /// Whether operations may be sent to the peer. While this node awaits an upgrade it sends none, not even reads
    /// (rule R146).
    /// </summary>
    public bool IsReachable => IsAnswering && !_self.AwaitsUpgrade;

    /// <inheritdoc cref="PeerSilence.Milliseconds"/>
    public long SilentFor => _silence.Milliseconds(IsConnected);

    /// <inheritdoc cref="PeerReports.Last"/>
    public PeerStatus? Status => _reports.Last;

    public bool HasRoom => Status is not { IsFull: true };

    public bool IsVoting => _reports.OnThisStream is { HasVote: true } && IsReachable;

    public bool IsFilling => IsConnected && Status is { IsFilling: true };

    /// <summary>
    /// Whether the connected peer wants other nodes to own its keys: it is stopping, or its disk hangs or is being
    /// filled.
    /// </summary>
    public bool IsYielding => IsFilling || (IsConnected && _reports.OnThisStream is { IsYielding: true });

    /// <summary>Whether the peer stopped cleanly: it announced that, and responded until its stream closed.</summary>
    public bool HasLeft => _hasLeft && !IsConnected;

    /// <summary>
    /// Whether the link is closed for good, because its address has left the cluster file or this node is stopping.
    /// </summary>
    public bool IsClosed => _stop.IsCancellationRequested;

    public PolicyReport? Policies => _policies;

    public ClockReading? Clock => _clock.Read(IsReachable);

    public bool IsExpected => IsReachable || (!_clock.Estimate.IsKnown && _attempts < FirstAttempts);

    /// <summary>An estimate of the peer's clock, in Unix milliseconds; this node's time if never measured.</summary>
    public long UnixNow => _clock.Estimate.MidpointOr(Math.Max(0, _time.GetUtcNow().ToUnixTimeMilliseconds()));

    /// <summary>The number of requests that await a reply.</summary>
    public int Pending
    {
        get
        {
            lock (_pending) return _pending.Count;
        }
    }

    public void Start(LoopRunner loops) => _running = Task.WhenAll(
        loops.RunAsync($"talking to {Node}", _ => Connection.RunAsync(this), _stop.Token),
        loops.RunAsync($"pinging {Node}", _ => PingLoopAsync(), _stop.Token));

    public void Send(PeerRequest request, Action<PeerReply> reply) => SendOrFail(request, new(reply));

    void IReplicaLink.Send(PeerRequest.Protocol request, IReplyReceiver receiver) =>
        SendOrFail(request, new(null, receiver));

    /// <summary>Like <see cref="Send"/>, but returns false if nothing was sent, as to an unreachable peer.</summary>
    /// <param name="patience">How long to wait for the reply; then the request counts as lost.</param>
    public bool TrySend(PeerRequest request, Action<PeerReply> reply, TimeSpan patience) =>
        IsReachable && Post(request, new(reply) { IsForwarded = request is PeerRequest.ForOwner }, patience);

    /// <summary>
    /// Stops waiting for the operations that were forwarded to the peer at least <paramref name="age"/> ago, so that
    /// their callers can try another node.
    /// </summary>
    public void AbandonForwarded(TimeSpan age) => Fail(() => _pending.TakeForwarded(age), $"{Node} is too slow.");

    /// <inheritdoc cref="PeerReports.NoteAnnouncement"/>
    public void Update(PeerStatus news) => _reports.NoteAnnouncement(news);

    /// <summary>Reconnects if necessary, after this node has stored a new voter configuration.</summary>
    public void OnSwitched() => Connection.OnSwitched(_stream?.Identity);

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running;
        _transport.Dispose();
        _stop.Dispose();
    }

    void IStreamUser.Opened(FrameSender stream)
    {
        _silence.Heard();
        _reports.BeginStream();
        _stream = stream;
        Ping();
    }

    void IStreamUser.Receive(long id, ref ByteReader reply)
    {
        var answer = _range.Checked(PeerReplyCodec.Read(ref reply));
        _silence.Heard();
        _report.Heard();
        Waiter? waiting;
        lock (_pending) waiting = _pending.Take(id);
        if (waiting is { } waiter) Deliver(waiter, answer);
    }

    void IStreamUser.Closed()
    {
        if (_attempts < FirstAttempts) _attempts++;
        if (IsConnected) _hasLeft = _reports.OnThisStream is { IsYielding: true } && IsReachable;
        lock (_pending) _stream = null;
        Fail(_pending.TakeAll, $"The connection to {Node} broke.");
    }

    private void SendOrFail(PeerRequest request, Waiter waiter)
    {
        if (!IsReachable || !Post(request, waiter, MaxWait))
            Deliver(waiter, new PeerReply.Unreachable($"{Node} is not reachable.") { WasSent = false });
    }

    private bool Post(PeerRequest request, Waiter waiter, TimeSpan patience)
    {
        lock (_pending)
        {
            if (_stream is not { } stream || _pending.Count >= Limits.PeerQueue) return false;
            // The peer answers in the stream's configuration. If the request is for another one, its reply would count
            // toward a majority of the wrong voters (rule R45).
            var isForOtherVoters =
                request.IsOfConfiguration && request.ConfigurationEpoch != stream.Identity.ConfigurationEpoch;
            if (isForOtherVoters) return false;
            try
            {
                if (!stream.TryAdd(++_nextId, request, PeerRequestCodec.Write)) return false;
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                Log.RequestDropped(_log, e, Node);
                return false;
            }
            _pending.Add(_nextId, waiter, patience); // a reply cannot overtake this: it needs the lock
            _silence.Asked();
            if (request is not PeerRequest.Ping) _isBusy = true;
            return true;
        }
    }

    /// <summary>Pings an open stream. If the peer stays silent, fails its requests, and later reconnects.</summary>
    private async Task PingLoopAsync()
    {
        while (!_stop.IsCancellationRequested)
        {
            // An idle stream is pinged less often, at the cost of noticing a silent peer later.
            await SharedTick.PauseAsync(_isBusy || SilentFor > 0 ? _timing.Ping : _timing.IdlePing, _time, _stop.Token);
            _isBusy = false;
            if (!IsConnected) continue;
            if (SilentFor >= _timing.Suspicion)
            {
                _report.Silent(SilentFor);
                Fail(_pending.TakeAll, $"{Node} does not answer.");
            }
            if (SilentFor >= 3L * _timing.Suspicion) Connection.Reconnect();
            Fail(_pending.TakeOverdue, $"{Node} did not answer.");
            Ping();
        }
    }

    private void Ping()
    {
        var sent = _clock.Start();
        var news = _reports.Announcements;
        var ping = new PolicyReport.SentPing(_time.GetTimestamp(), _stream?.Identity.ConfigurationEpoch ?? 0);
        var sentAt = Delays.Begin();
        if (!Post(PeerRequest.Ping.Instance, new(OnPong), MaxWait))
        {
            // Starts the failure detector, as a sent ping does: with a full queue, the peer already owes replies.
            _silence.Asked();
            Delays.End(sentAt);
        }

        void OnPong(PeerReply reply)
        {
            Delays.End(sentAt);
            if (reply is not PeerReply.Pong { Status: var status }) return;
            _speed = status.Speed;
            _reports.NotePong(status, news);
            if (status.HasVote) _policies = new(status.StoredPolicies) { Used = status.UsedPolicies, Ping = ping };
            _clock.Measure(sent, status.UnixTime);
            ClockMeasured?.Invoke();
            SpeedReported?.Invoke();
        }
    }

    private void Fail(Func<Waiter[]> take, string reason)
    {
        Waiter[] lost;
        lock (_pending) lost = take();
        foreach (var waiting in lost) Deliver(waiting, new PeerReply.Unreachable(reason));
    }

    /// <summary>
    /// Passes a reply to its waiter, and logs any exception. A bug in one callback must not affect other requests or
    /// the loops of this link.
    /// </summary>
    private void Deliver(Waiter waiter, PeerReply reply)
    {
        try
        {
            waiter.Take(Node, reply);
        }
        catch (Exception e)
        {
            Log.ReplyDropped(_log, e, Node);
        }
    }
}
