using System.Collections.Immutable;
using Microsoft.Extensions.Time.Testing;
using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Replication.Support;

/// <summary>
/// Three replicas that answer immediately, a clock that the test moves, and the group of one node.
/// </summary>
internal sealed class Bench : WiredNode, ITermSource, INodeState
{
    private readonly TermAllocator _terms = new(A, () => 1);

    public Bench(int voters = 3, ParkedTerms? parked = null, ReplicationTiming? timing = null)
    {
        Links = [.. Enumerable.Range(1, voters).Select(number => new InstantLink(new((byte)number)))];
        Quorum = Quorum.Of(NodeSet.First(voters), 0);
        var links = ImmutableArray<IReplicaLink>.CastUp(Links);
        Wire(this, new FixedLinks(links), this, new(Time, timing ?? new()), seed: 7, parked ?? new());
    }

    public static NodeId A { get; } = NodeId.Parse("A");

    public WatchedTime Time { get; } = new(new DateTimeOffset(2030, 1, 1, 0, 0, 0, TimeSpan.Zero));

    public ImmutableArray<InstantLink> Links { get; }

    public bool HasVote { get; set; } = true;

    public bool IsOutside => false;

    public bool IsSwitching => false;

    public long Epoch => Links[0].Store.State.Epoch;

    public Quorum Quorum { get; }

    public static Value Text(string text) => new(System.Text.Encoding.UTF8.GetBytes(text), "text/plain");

    public static string? TextOf(Entry? entry) => entry is null ? null : TextOf(new EntryHint(entry));

    public static string? TextOf(EntryHint? entry) =>
        entry?.Value is { } value ? System.Text.Encoding.UTF8.GetString(value.Bytes.Span) : null;

    public Change Set(string text, Condition condition = default, long expiresAt = 0) =>
        Change.Set(Ids.Next(), Text(text), condition, expiresAt);

    public Ballot NewTerm() => _terms.NewTerm();

    public void Observe(Ballot ballot) => _terms.Observe(ballot);

    public void Pass(int milliseconds) => Time.Advance(TimeSpan.FromMilliseconds(milliseconds));

    /// <summary>Moves the clock, in short steps, until the task has ended.</summary>
    /// <param name="step">The milliseconds in one step.</param>
    public async Task<T> PassUntilAsync<T>(Task<T> task, int step = 10)
    {
        await Poll.UntilAsync("it has ended", () =>
        {
            Pass(step);
            return task.IsCompleted;
        });
        return await task;
    }

    /// <summary>Node A has the clock of the test.</summary>
    /// <param name="leads">Milliseconds by which B, C and so on are ahead of it; null: nothing is known.</param>
    public void SetClocks(params long?[] leads)
    {
        for (var i = 0; i < leads.Length; i++)
        {
            var lead = leads[i];
            Links[i + 1].Shows = () => lead is { } ahead
                ? new(StoreTime.OwnUnixNow + ahead, StoreTime.OwnUnixNow + ahead)
                : ClockReading.Unknown;
        }
    }

    public void Forget()
    {
        foreach (var link in Links) link.Requests.Clear();
    }
}

/// <summary>A clock that knows whether something waits for it.</summary>
internal sealed class WatchedTime(DateTimeOffset start) : FakeTimeProvider(start)
{
    private int _pending;

    /// <summary>The timers that were created and have not fired, disposed ones included.</summary>
    public int Pending => Volatile.Read(ref _pending);

    /// <summary>The delay of the timer that was created last.</summary>
    public TimeSpan LastDelay { get; private set; }

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        LastDelay = dueTime;
        var timer = base.CreateTimer(
            given =>
            {
                Interlocked.Decrement(ref _pending);
                callback(given);
            },
            state, dueTime, period);
        Interlocked.Increment(ref _pending);
        return timer;
    }
}
