using System.Threading.Channels;
using OrleansKv.Redis.Commands;
using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis;

/// <summary>
/// A placeholder in a connection's ordered queue of replies. Its task completes when the reply is ready.
/// </summary>
internal sealed class ReplySlot(CommandPipeline pipeline) : TaskCompletionSource, IReplyMemory
{
    public RespReply Reply { get; set; } = RespReply.Nothing;

    public bool IsResp3 { get; set; }

    /// <summary>
    /// Canceled when a notification is no longer wanted: it must not follow the reply to UNSUBSCRIBE.
    /// </summary>
    public CancellationToken Unwanted { get; init; }

    /// <summary>The memory of a published message, which is charged once for all subscribers; otherwise null.</summary>
    public SharedMessage? Shared { get; init; }

    /// <summary>The memory of the slot with its finished reply.</summary>
    public long Bytes => RedisLimits.SlotBytes + Reply.Size;

    /// <summary>The bytes reserved for the reply from the node's memory budget while the command ran.</summary>
    public long Reserved { get; set; }

    /// <summary>The bytes that the request has taken from the node's memory budget.</summary>
    public long RequestBytes { get; set; }

    /// <summary>Whether this reply is next in line: all earlier replies have been written.</summary>
    public bool IsDue { get; set; }

    /// <summary>Completes when this reply is next in line. Set only if it was refused memory before then.</summary>
    public TaskCompletionSource? BecameDue { get; set; }

    public bool TryReserve(long bytes) => pipeline.TryReserve(this, bytes);
}

/// <summary>
/// Runs the commands of one connection, and queues their replies. Commands take effect in the order sent
/// (<see cref="OrderedCommands"/>); after CLIENT ORDER KEY, they wait only for earlier ones on the same keys. While any
/// command runs, the connection counts as one request toward the node's limit.
/// </summary>
/// <param name="activity">See <see cref="RedisHosting.Activity"/>.</param>
internal sealed class CommandPipeline(RedisNode node, ClientId client, Action<bool> activity) : IPushes
{
    private readonly Lock _gate = new();
    private readonly Dictionary<Key, ReplySlot> _lastOfKey = [];

    // The queue of replies. The sender continues on the producer's thread, because a thread switch costs more than
    // writing a reply.
    private readonly Channel<ReplySlot?> _replies = Channel.CreateUnbounded<ReplySlot?>(
        new() { SingleReader = true, AllowSynchronousContinuations = true });

    private TaskCompletionSource? _wakeup;
    private int _window = RedisLimits.FirstWindow;
    private int _running;

    /// <summary>The connection's place in the request limit; null while no command runs.</summary>
    private Reservation? _reservation;

    private long _admitted;
    private int _unsent;
    private long _bytes;
    private bool _isBusy;
    private bool _isSubscribed;

    /// <summary>
    /// Whether requests have arrived since the last <see cref="EndBatch"/>. Used only by the connection's read loop.
    /// </summary>
    private bool _isBatchOpen;

    private OrderedCommands Ordered => field ??= new(RunAloneAsync, End);

    /// <summary>
    /// The replies in request order. A null marks the end of a batch of requests that arrived together.
    /// </summary>
    public ChannelReader<ReplySlot?> Replies => _replies.Reader;

    public long Backlog => Volatile.Read(ref _bytes);

    /// <summary>Whether the next request may be read. Only the reader starts commands, so no lock is needed.</summary>
    public bool HasRoom => _running < _window && HasMemory;

    /// <summary>
    /// Whether the connection may buffer more. Some clients send a whole pipeline before they read, so replies may pile
    /// up to MaxBatchAnswerBytes unless the node is short of memory.
    /// </summary>
    private bool HasMemory => Backlog is var bytes && (bytes < node.Clients.FairShare
        || (bytes < node.Limits.MaxBatchAnswerBytes && !node.Admission.IsScarce(isListing: false)));

    /// <summary>
    /// Waits until half of the command window is free, so that the next commands share commits and packets.
    /// </summary>
    public Task WaitForRoomAsync() => EndBatchAndWaitAsync(() => _running <= _window / 2 && HasMemory);

    public Task WaitForAllAsync() => _running == 0 ? Task.CompletedTask : EndBatchAndWaitAsync(() => _running == 0);

    /// <inheritdoc cref="RedisSession.IdleMark"/>
    public long? IdleMark()
    {
        lock (_gate) return _running == 0 ? _admitted : null;
    }

    /// <summary>
    /// Tries to charge a command to the node's memory and request budgets. On success, <see cref="Start"/> must follow.
    /// </summary>
    public bool TryAdmit(long bytes)
    {
        lock (_gate)
        {
            if (!node.Admission.TryTake(bytes)) return false;
            if ((_reservation ??= node.Admission.TryEnter(Demand.Pipeline, client)) is null)
            {
                node.Admission.Return(bytes);
                return false;
            }
            _running++;
            _admitted++;
            return true;
        }
    }

    /// <exception cref="CommandException">The node is still at its memory or request limit after a wait.</exception>
    public async ValueTask AdmitAsync(long bytes)
    {
        EndBatch();
        if (!await node.Admission.WaitForRoomAsync(() => TryAdmit(bytes), bytes)) throw CommandException.Overloaded;
    }

    /// <summary>Reserves an admitted command's place among the replies, and starts or queues it.</summary>
    /// <param name="bytes">The bytes that the request has taken from the node's memory budget.</param>
    /// <returns>
    /// A task that completes with the command; already complete if the command was queued to run in order.
    /// </returns>
    public Task Start(RedisCall call, long bytes)
    {
        var slot = new ReplySlot(this);
        (call.Memory, slot.RequestBytes) = (slot, bytes);
        List<Task>? earlier = null;
        var isOrdered = !call.Session.OrdersByKey && !call.Command.RunsAlone;
        lock (_gate)
        {
            Add(bytes);
            foreach (var key in isOrdered ? [] : call.Keys)
            {
                if (_lastOfKey.TryGetValue(key, out var last) && last != slot) (earlier ??= []).Add(last.Task);
                _lastOfKey[key] = slot;
            }
        }
        _isBatchOpen = true;
        _replies.Writer.TryWrite(slot);
        if (!isOrdered) return RunAsync(call, earlier);
        Ordered.Add(call);
        return Task.CompletedTask;
    }

    /// <summary>Queues an immediate reply, such as an error or the QUEUED of a command in MULTI.</summary>
    public void Answer(RespReply reply)
    {
        _isBatchOpen = true;
        Enqueue(new(this) { Reply = reply });
    }

    public async Task PushAsync(RespReply message, bool isResp3, CancellationToken unwanted)
    {
        await WaitAsync(() => _bytes < node.Clients.FairShare).WaitAsync(unwanted);
        Push(new(this) { Reply = message, IsResp3 = isResp3, Unwanted = unwanted });
    }

    public void Push(RespReply message, SharedMessage shared, bool isResp3, CancellationToken unwanted)
    {
        shared.Hold();
        Push(new(this) { Reply = message, Shared = shared, IsResp3 = isResp3, Unwanted = unwanted });
    }

    /// <summary>
    /// Starts the queued commands, and has their replies flushed together. Called when the input is exhausted, or
    /// before the read loop waits.
    /// </summary>
    public void EndBatch()
    {
        if (!_isBatchOpen) return;
        _replies.Writer.TryWrite(null);
        _isBatchOpen = false;
        _ = Ordered.StartAsync();
    }

    public void Complete()
    {
        EndBatch();
        _replies.Writer.Complete();
    }

    /// <summary>
    /// Tries to reserve memory for a reply. Only the reply that is next in line may exceed the connection's limit,
    /// since the others cannot be sent and freed before it. If it is small, it may exceed the node's budget too.
    /// </summary>
    public bool TryReserve(ReplySlot slot, long bytes)
    {
        lock (_gate)
        {
            var more = bytes - slot.Reserved;
            if (more <= 0) return true;
            var isExempt = slot.IsDue && bytes <= EngineLimits.SmallValue;
            if (isExempt) node.Admission.Take(more);
            if (isExempt || ((slot.IsDue || HasMemory) && node.Admission.TryTake(more)))
            {
                (slot.Reserved, _bytes) = (bytes, _bytes + more);
                return true;
            }
            if (!slot.IsDue) slot.BecameDue ??= new(TaskCreationOptions.RunContinuationsAsynchronously);
            return false;
        }
    }

    /// <summary>Marks a reply as next in line, once all earlier replies have been written.</summary>
    /// <returns>A task that completes when the reply is ready.</returns>
    public Task ReachAsync(ReplySlot slot)
    {
        if (slot.Task.IsCompleted) return slot.Task;
        lock (_gate)
        {
            slot.IsDue = true;
            slot.BecameDue?.SetResult();
        }
        return slot.Task;
    }

    /// <summary>Releases the memory of a reply that has been written or dropped.</summary>
    public void Sent(ReplySlot slot)
    {
        if (slot.Shared is { } shared) shared.Release();
        else node.Admission.Return(slot.Bytes);
        lock (_gate)
        {
            _bytes -= slot.Bytes;
            if (--_unsent == 0 && !_isSubscribed) activity(_isBusy = false);
            WakeWaiters();
        }
    }

    private static async ValueTask<RespReply> RunAloneAsync(RedisCall call)
    {
        var reply = await call.RunAsync();
        if (((ReplySlot)call.Memory!).BecameDue is not { } due || reply.ErrorKind != ErrorKind.TryAgain) return reply;
        // The reply was refused memory, so run the command again when it is next in line. That is safe: it changed
        // nothing, and later commands on its keys are still waiting.
        await due.Task;
        return await call.RunAsync();
    }

    private async Task RunAsync(RedisCall call, List<Task>? earlier)
    {
        if (earlier is not null) await Task.WhenAll(earlier);
        End(call, await RunAloneAsync(call));
    }

    private void End(RedisCall call, RespReply reply)
    {
        var slot = (ReplySlot)call.Memory!;
        call.Session.NoteOutcome(call, reply);
        (slot.Reply, slot.IsResp3) = (reply, call.Session.IsResp3);
        var growth = slot.Bytes - slot.Reserved - slot.RequestBytes;
        node.Admission.Take(growth);
        lock (_gate)
        {
            foreach (var key in _lastOfKey.Count > 0 ? call.Keys : [])
                if (_lastOfKey.GetValueOrDefault(key) == slot)
                    _lastOfKey.Remove(key);
            _bytes += growth;
            _isSubscribed = call.Session.Subscriptions.Count > 0;
            _window = reply.Size > EngineLimits.SentAtATime
                ? RedisLimits.LargeWindow
                : Math.Min(_window + 1, RedisLimits.Window);
            if (--_running == 0) Interlocked.Exchange(ref _reservation, null)?.Dispose();
            WakeWaiters();
        }
        slot.SetResult();
    }

    private void Enqueue(ReplySlot slot)
    {
        if (slot.Shared is null) node.Admission.Take(slot.Bytes);
        lock (_gate) Add(slot.Bytes);
        slot.SetResult();
        if (!_replies.Writer.TryWrite(slot)) Sent(slot); // a message that comes as the connection ends
    }

    private void Push(ReplySlot message)
    {
        Enqueue(message);
        _replies.Writer.TryWrite(null);
    }

    private void Add(long bytes)
    {
        (_bytes, _unsent) = (_bytes + bytes, _unsent + 1);
        if (!_isBusy) activity(_isBusy = true);
    }

    private Task EndBatchAndWaitAsync(Func<bool> isOver)
    {
        EndBatch();
        return WaitAsync(isOver);
    }

    private async Task WaitAsync(Func<bool> isOver)
    {
        while (true)
        {
            Task wakeup;
            lock (_gate)
            {
                if (isOver()) return;
                wakeup = (_wakeup ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
            }
            await wakeup;
        }
    }

    /// <summary>
    /// Wakes the tasks that wait for room, unless more than half of the command window is still in use.
    /// </summary>
    private void WakeWaiters()
    {
        if (_running > _window / 2) return;
        _wakeup?.SetResult();
        _wakeup = null;
    }
}
