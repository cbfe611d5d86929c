using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Replicas;

/// <summary>
/// An item in the queue of the replica's writer: a consensus request, or a callback that adds data to the next disk
/// commit. Each item gets exactly one reply.
/// </summary>
/// <param name="ConfigurationEpoch">The configuration epoch of the sender of the request.</param>
internal readonly record struct ReplicaWork(
    Request? Request, long ConfigurationEpoch, IReplyReceiver Receiver, Action<StoreBatch>? Amend)
{
    private const int Envelope = 256;

    /// <summary>Whether the work comes from catch-up, so that no proposer is waiting for it.</summary>
    public bool IsCopy { get; init; }

    /// <summary>Whether the work is part of a bulk copy in key order.</summary>
    public bool IsSorted { get; init; }

    /// <summary>
    /// For a copy that is known to be chosen, the <see cref="RecentErasures.Generation"/> before the first peer was
    /// asked about it; otherwise 0.
    /// </summary>
    public int ProvenSince { get; init; }

    /// <summary>
    /// A callback that the writer runs when the fetch of a row has ended, even in failure; null for work that goes into
    /// a commit.
    /// </summary>
    public Action? Notice { get; init; }

    public long Bytes => Envelope + ((Request as Request.Accept)?.Entry.Bytes ?? 0);
}

/// <summary>The queue of the writer thread of a replica, bounded in number and in bytes.</summary>
internal sealed class ReplicaQueue(IWriterThread writer)
{
    /// <summary>
    /// Milliseconds that the release of a transaction lock waits in order to share a commit with other work
    /// (rule R128). A client's next request usually arrives within that time.
    /// </summary>
    private const int Linger = 2;

    private readonly Lock _gate = new();
    private Queue<ReplicaWork> _waiting = new();
    private Queue<ReplicaWork> _taken = new();
    private long _bytes;

    /// <summary>
    /// Whether the writer needs to be woken. Waking a thread that is already running would cost more than adding the
    /// work.
    /// </summary>
    private bool _isWriterAsleep;

    /// <summary>Whether any of the waiting work must be committed without delay.</summary>
    private bool _isUrgent;

    public bool IsClosed { get; private set; }

    /// <summary>The length of the queue, without the work that the writer has taken.</summary>
    public int Length
    {
        get
        {
            lock (_gate) return _waiting.Count;
        }
    }

    private bool IsFull =>
        _waiting.Count >= Limits.ReplicaQueue || _bytes >= Limits.ReplicaQueueBytes * MemoryLimit.Share;

    /// <returns>False when the queue is full or closed.</returns>
    public bool TryAdd(ReplicaWork work) => TryAddAll([work]);

    /// <summary>Adds all the work, or none of it if the queue is full or closed.</summary>
    public bool TryAddAll(ReadOnlySpan<ReplicaWork> all)
    {
        lock (_gate)
        {
            if (IsClosed || IsFull) return false;
            foreach (var work in all)
            {
                _waiting.Enqueue(work);
                _bytes += work.Bytes;
                _isUrgent |= work.Request is not Request.Accept { CanWait: true };
            }
            if (_isUrgent || _waiting.Count == all.Length) WakeWriter();
            return true;
        }
    }

    /// <summary>
    /// Adds a <see cref="ReplicaWork.Notice"/>, even to a full queue, because the requests that wait for it are already
    /// counted.
    /// </summary>
    public void AddNotice(ReplicaWork notice)
    {
        lock (_gate)
        {
            if (IsClosed) return;
            _waiting.Enqueue(notice);
            _isUrgent = true;
            WakeWriter();
        }
    }

    /// <summary>Waits for work and takes all of it. The queue returned by the previous call must be empty.</summary>
    /// <returns>Null when the queue is closed and empty.</returns>
    public Queue<ReplicaWork>? Take()
    {
        var lingers = false;
        while (true)
        {
            lock (_gate)
            {
                if (_waiting.Count > 0 && (_isUrgent || lingers || IsClosed))
                {
                    (_waiting, _taken) = (_taken, _waiting);
                    _isUrgent = false;
                    _isWriterAsleep = false;
                    return _taken;
                }
                if (IsClosed) return null;
                lingers = _waiting.Count > 0;
                _isWriterAsleep = true;
            }
            writer.Sleep(lingers ? Linger : Timeout.Infinite);
        }
    }

    /// <summary>Blocks the writer thread until the condition holds or the queue is closed.</summary>
    /// <param name="isDone">The condition. Code that makes it true must then call <see cref="Wake"/>.</param>
    public void SleepUntil(Func<bool> isDone)
    {
        while (true)
        {
            lock (_gate)
            {
                if (IsClosed || isDone()) return;
                _isWriterAsleep = true;
            }
            writer.Sleep();
        }
    }

    public void Wake()
    {
        lock (_gate) WakeWriter();
    }

    /// <summary>Subtracts the bytes of committed work.</summary>
    public void Release(long bytes)
    {
        lock (_gate) _bytes -= bytes;
    }

    /// <summary>Refuses further work; waiting work can still be taken.</summary>
    public void Close()
    {
        lock (_gate)
        {
            IsClosed = true;
            WakeWriter();
        }
    }

    /// <summary>Closes the queue after the writer has stopped.</summary>
    /// <returns>The work that will not be done.</returns>
    public IReadOnlyList<ReplicaWork> End()
    {
        lock (_gate)
        {
            IsClosed = true;
            return [.. _taken, .. _waiting];
        }
    }

    private void WakeWriter()
    {
        if (!_isWriterAsleep) return;
        _isWriterAsleep = false;
        writer.Wake();
    }
}
