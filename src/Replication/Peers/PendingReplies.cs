namespace OrleansKv.Replication.Peers;

/// <summary>The requests on a stream that wait for their replies. Not thread-safe.</summary>
internal sealed class PendingReplies(TimeProvider time)
{
    private readonly Dictionary<long, Waiting> _waiting = [];

    private readonly record struct Waiting(Waiter Waiter, long Since, TimeSpan MaxWait);

    public int Count => _waiting.Count;

    /// <summary>Registers a request that was sent.</summary>
    /// <param name="patience">
    /// Longest wait for the reply. A peer whose queue was full never replies, although the stream is open.
    /// </param>
    public void Add(long id, Waiter waiter, TimeSpan patience) =>
        _waiting.Add(id, new(waiter, time.GetTimestamp(), patience));

    /// <returns>Null when the request is no longer pending.</returns>
    public Waiter? Take(long id) => _waiting.Remove(id, out var waiting) ? waiting.Waiter : null;

    public Waiter[] TakeAll()
    {
        Waiter[] all = [.. _waiting.Values.Select(waiting => waiting.Waiter)];
        _waiting.Clear();
        return all;
    }

    public Waiter[] TakeOverdue() => TakeWhere(waiting => time.GetElapsedTime(waiting.Since) >= waiting.MaxWait);

    public Waiter[] TakeForwarded(TimeSpan age) =>
        TakeWhere(waiting => waiting.Waiter.IsForwarded && time.GetElapsedTime(waiting.Since) >= age);

    private Waiter[] TakeWhere(Func<Waiting, bool> isOverdue)
    {
        var overdue = _waiting.Where(w => isOverdue(w.Value)).ToArray();
        foreach (var (id, _) in overdue) _waiting.Remove(id);
        return [.. overdue.Select(w => w.Value.Waiter)];
    }
}

/// <summary>The recipient of one request's reply: a callback, or a receiver for a consensus request.</summary>
internal readonly record struct Waiter(Action<PeerReply>? Callback, IReplyReceiver? Receiver = null)
{
    /// <summary>Whether the request is an operation that was forwarded to its key's owner.</summary>
    public bool IsForwarded { get; init; }

    public void Take(NodeId from, PeerReply reply)
    {
        Callback?.Invoke(reply);
        Receiver?.Receive(from, reply.ToReply());
    }
}
