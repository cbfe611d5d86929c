using System.Collections.Concurrent;
using OrleansKv.Providers;
using OrleansKv.Providers.Notices;

namespace OrleansKv.Streaming;

/// <summary>
/// Finds the queues of a provider that no silo reads: the head is beyond the checkpoint, which does not move. Orleans
/// assigns queues to all silos, also to those that lack the provider, and such a silo reports nothing.
/// </summary>
internal sealed class UnreadQueues(string provider, QueueStore[] queues, SiloWarnings warnings)
{
    /// <summary>The pause between checks, each of which reads the head of every queue.</summary>
    public static readonly TimeSpan Pause = TimeSpan.FromSeconds(5);

    /// <summary>How many checks without progress are tolerated: enough for a queue to move to another silo.</summary>
    private const int Patience = 3;

    private readonly ConcurrentDictionary<int, Stall> _stalls = new();

    /// <summary>The backlogs of the stalled queues, which have no reader to report their metrics.</summary>
    public IEnumerable<(int Queue, Backlog Backlog)> Backlogs =>
        from stall in _stalls
        where stall.Value.Looks > Patience
        select (stall.Key, new Backlog(
            stall.Value.Entries, RealTime.Clock.GetElapsedTime(stall.Value.Since).TotalSeconds, 0));

    public async Task<bool> LookAsync(CancellationToken cancellation)
    {
        foreach (var (number, queue) in queues.Index())
        {
            var head = await queue.ReadHeadAsync(cancellation);
            if (head >= queue.Checkpoint.Unread) await queue.LoadCheckpointAsync(cancellation);
            var next = queue.Checkpoint.Unread;
            if (head < next) _stalls.TryRemove(number, out _);
            else if (_stalls.TryGetValue(number, out var stall) && stall.Next == next)
                _stalls[number] = stall with { Entries = head + 1 - next, Looks = stall.Looks + 1 };
            else _stalls[number] = new(next, head + 1 - next, RealTime.Clock.GetTimestamp(), 1);
        }
        var subject = $"unread queues of '{provider}'";
        if (Backlogs.Select(each => each.Queue).Order().ToArray() is [_, ..] unread)
            warnings.Raise(
                subject, $"No silo reads queue {string.Join(", ", unread)} of the stream provider '{provider}'.",
                "The events are kept. Add the provider to every silo of the cluster: docs/streams.md, Monitoring.",
                isForDoctor: false);
        else warnings.End(subject);
        return true;
    }

    /// <summary>A queue with unread entries, and how long its checkpoint has not moved.</summary>
    /// <param name="Next">The first position that was not read.</param>
    private sealed record Stall(long Next, long Entries, long Since, int Looks);
}
