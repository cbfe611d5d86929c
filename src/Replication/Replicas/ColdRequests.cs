using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;

namespace OrleansKv.Replication.Replicas;

/// <summary>
/// Holds back requests whose rows are cold (not in memory) until those are fetched, so that other keys never wait for a
/// disk read (rule R158). To the protocol, such a request is just a late message. Writer thread only.
/// </summary>
/// <param name="isCold">Whether applying the request now would read the disk.</param>
internal sealed class ColdRequests(
    NodeId node, ReplicaQueue queue, RowFetcher rows, Func<Request.OfKey, ReplicaWork, bool> isCold)
{
    /// <summary>
    /// The limit on the bytes of deferred requests. They still count toward the writer's queue, so this leaves half of
    /// it for other keys.
    /// </summary>
    private static readonly long MaxBytes = (long)(Limits.ReplicaQueueBytes * MemoryLimit.Share) / 2;

    private static readonly ReplyCallback NoReceiver = new(_ => { });

    /// <summary>For each row that is being fetched, the requests of its key in the order of their arrival.</summary>
    private readonly Dictionary<Key, List<ReplicaWork>> _deferred = [];

    /// <summary>
    /// Requests whose rows have been fetched. They are taken first, so that later requests for their keys cannot
    /// overtake them.
    /// </summary>
    private readonly Queue<ReplicaWork> _fetched = new();
    private long _deferredBytes;

    public bool HasFetched => _fetched.Count > 0;

    /// <summary>All requests that are held here, so that the writer can refuse them when it stops.</summary>
    public IEnumerable<ReplicaWork> All => _fetched.Concat(_deferred.Values.SelectMany(requests => requests));

    /// <summary>Takes the next work item that can join a batch, deferring any that need a disk read.</summary>
    public bool TryTake(Queue<ReplicaWork> taken, out ReplicaWork work)
    {
        while (!_fetched.TryDequeue(out work))
        {
            if (!taken.TryDequeue(out work)) return false;
            if (work.Notice is { } notice) notice();
            else if (work.Request is Request.OfKey request && MustWait(request, work)) Defer(request.Key, work);
            else return true;
        }
        return true;
    }

    /// <summary>
    /// Whether a request must be deferred. A request waits behind earlier ones of its key even if it needs no read. If
    /// an accept overtook its predecessor, the replica would not see which operation ids the entry has dropped (rule
    /// R70).
    /// </summary>
    private bool MustWait(Request.OfKey request, ReplicaWork work) =>
        _deferred.ContainsKey(request.Key) || isCold(request, work);

    private void Defer(Key key, ReplicaWork work)
    {
        if (_deferredBytes >= MaxBytes)
        {
            Refuse(work);
            return;
        }
        _deferredBytes += work.Bytes;
        if (_deferred.TryGetValue(key, out var requests))
        {
            requests.Add(work);
            return;
        }
        _deferred[key] = [work];
        rows.Fetch(key, isFetched =>
            queue.AddNotice(new(null, 0, NoReceiver, null) { Notice = () => Resume(key, isFetched) }));
    }

    private void Resume(Key key, bool isFetched)
    {
        foreach (var work in _deferred[key])
        {
            _deferredBytes -= work.Bytes;
            if (isFetched) _fetched.Enqueue(work);
            else Refuse(work);
        }
        _deferred.Remove(key);
    }

    private void Refuse(ReplicaWork work)
    {
        queue.Release(work.Bytes);
        work.Receiver.Receive(node, Replica.DiskTooSlow);
    }
}
