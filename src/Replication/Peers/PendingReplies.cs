using Microsoft.Extensions.Logging;
using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Diagnostics;

namespace OrleansKv.Replication.Peers;

/// <summary>The requests on a stream that wait for their replies. Not thread-safe.</summary>
internal sealed class PendingReplies(TimeProvider time)
{
    private readonly Dictionary<long, Waiting> _waiting = [];

    private readonly record struct Waiting(Action<PeerReply> Reply, long Since, TimeSpan MaxWait);

    public int Count => _waiting.Count;

    /// <param name="patience">
    /// Longest wait for the reply. A peer whose queue was full never replies, although the stream is open.
    /// </param>
    public void Add(long id, Action<PeerReply> reply, TimeSpan patience) =>
        _waiting.Add(id, new(reply, time.GetTimestamp(), patience));

    /// <returns>The callback; null when the request is no longer pending.</returns>
    public Action<PeerReply>? Take(long id) => _waiting.Remove(id, out var waiting) ? waiting.Reply : null;

    public Action<PeerReply>[] TakeAll()
    {
        Action<PeerReply>[] all = [.. _waiting.Values.Select(waiting => waiting.Reply)];
        _waiting.Clear();
        return all;
    }

    public Action<PeerReply>[] TakeOverdue()
    {
        var overdue = _waiting.Where(w => time.GetElapsedTime(w.Value.Since) >= w.Value.MaxWait).ToArray();
        foreach (var (id, _) in overdue) _waiting.Remove(id);
        return [.. overdue.Select(w => w.Value.Reply)];
    }
}
