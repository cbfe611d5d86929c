using Microsoft.Extensions.Logging;
using OrleansKv.Consensus;
using OrleansKv.Replication.Diagnostics;

namespace OrleansKv.Replication.Peers;

/// <summary>
/// Rejects peer messages with numbers that no cluster can have reached. A single number near the end of its range would
/// otherwise block a key, or the whole cluster, permanently, because no higher number could follow it.
/// </summary>
/// <remarks>
/// Counters grow by one with each event, and no cluster sees more than a million events per second. So a counter never
/// exceeds the number of microseconds since 1970. Because the bound depends only on the time, a replica that was
/// offline for years still accepts everything that happened meanwhile. A counter that a forged message has raised to
/// the bound also keeps working, because the bound grows faster than the counter.
/// </remarks>
internal sealed class NumberRange(NodeId node, TimeProvider time, ILogger log)
{
    /// <summary>
    /// The earliest time that the checks assume, in case this node's clock was reset: January 1, 2026, in Unix
    /// milliseconds.
    /// </summary>
    private const long Earliest = 1_767_225_600_000;

    private const int PerMillisecond = 1000;

    /// <summary>
    /// The highest valid boot number in a ballot. Its low 32 bits count a disk's starts, and the bits above hold a
    /// configuration epoch (rule R44).
    /// </summary>
    internal const long LastBallotBoot = (long)Limits.LastConfiguration << 32;

    internal static readonly long LastTime = DateTimeOffset.MaxValue.ToUnixTimeMilliseconds();

    private readonly LogThrottle _throttle = new(time);

    /// <summary>
    /// Upper bound for counters in peer messages: microseconds since 1970. Larger values are rejected as corrupt.
    /// </summary>
    internal long Highest => Math.Max(Earliest, time.GetUtcNow().ToUnixTimeMilliseconds()) * PerMillisecond;

    /// <returns>What is wrong with the request; null if it may be answered.</returns>
    public string? ProblemOf(PeerRequest request) => Logged(request switch
    {
        PeerRequest.Protocol m => ProblemOf(m.Request),
        PeerRequest.GrainRead m => ProblemOf(m.Read),
        PeerRequest.Accepts m => m.All.Select(ProblemOf).FirstOrDefault(problem => problem is not null),
        PeerRequest.Forward m => Check("deadline", m.Deadline, LastTime) ?? ProblemOf(m.Request),
        PeerRequest.ForwardMany m => Check("deadline", m.Deadline, LastTime)
            ?? m.All.Select(one => ProblemOf(one.Dispatch)).FirstOrDefault(problem => problem is not null),
        PeerRequest.ForwardStep m => Check("deadline", m.Deadline, LastTime)
            ?? Check("expiry", (m.Step as LockStep.Release)?.Write?.ExpiresAt ?? 0, LastTime)
            ?? ProblemOf((m.Step as LockStep.Take)?.Lock),
        PeerRequest.HandOver m => ProblemOf(m.Seal),
        PeerRequest.Heads { Seal: { } seal } => ProblemOf(seal),
        PeerRequest.News m => ProblemOf(m.Status),
        PeerRequest.Changes m => Check("change number", m.Since, Limits.LastChange),
        _ => null,
    });

    /// <returns>The reply itself, or an unreachable reply if one of its numbers is out of range.</returns>
    public PeerReply Checked(PeerReply reply) =>
        Logged(ProblemOf(reply)) is { } problem ? new PeerReply.Unreachable(problem) : reply;

    private string? ProblemOf(PeerReply reply) => reply switch
    {
        PeerReply.Protocol m => ProblemOf(m.Reply),
        PeerReply.Accepts m => m.All.Select(ProblemOf).FirstOrDefault(problem => problem is not null),
        PeerReply.GrainAnswer m => ProblemOf(m.Seen) ?? ProblemOf(m.Chosen?.Entry),
        PeerReply.Pong m => ProblemOf(m.Status),
        PeerReply.Changes m => Epoch(m.Epoch) ?? m.Keys.Select(changed =>
            Check("change number", changed.Change, Limits.LastChange) ?? ProblemOf(changed.Accepted))
            .FirstOrDefault(problem => problem is not null),
        PeerReply.Stepped m => ProblemOf(m.Entry),
        PeerReply.Entries m => m.Held.Select(ProblemOf).FirstOrDefault(problem => problem is not null),
        PeerReply.Copied m => m.Held.Select(ProblemOf).FirstOrDefault(problem => problem is not null),
        PeerReply.Heads m => Check("change number", m.LastChange, Limits.LastChange),
        PeerReply.Highest m => ProblemOf(m.Of.Ballot) ?? Revision(m.Of.Revision),
        PeerReply.Block m => Revision(m.HighestRevision),
        PeerReply.Rows m => Epoch(m.Epoch),
        PeerReply.Page m => Epoch(m.Epoch) ?? Revision(m.HighestRevision)
            ?? m.Keys.Select(row => ProblemOf(row.Entry)).FirstOrDefault(problem => problem is not null),
        PeerReply.Written { Result: Outcome.Fenced m } => Counter(m.Counter) ?? Epoch(m.Epoch),
        PeerReply.CopyPoint m => Epoch(m.Epoch) ?? Revision(m.Revision),
        _ => null,
    };

    private string? ProblemOf(Request request) => Epoch(request.Epoch) ?? request switch
    {
        Request.Prepare m => ProblemOf(m.Ballot),
        Request.Accept m => ProblemOf(m.Ballot) ?? ProblemOf(m.Entry),
        Request.Seal m => ProblemOf(m.Ballot) ?? Revision(m.Revision),
        Request.Confirm m => ProblemOf(m.Term),
        Request.PrepareShare m => ProblemOf(m.Ballot),
        _ => null, // other ballots are only compared
    };

    private string? ProblemOf(Reply reply) => reply switch
    {
        Reply.Promise m => ProblemOf(m.Accepted) ?? Revision(m.Revision) ?? ProblemOf(m.Entry),
        Reply.Rejected m => ProblemOf(m.Promised),
        Reply.ReadAnswer m => ProblemOf(m.Accepted) ?? ProblemOf(m.Entry),
        Reply.StaleEpoch m => Epoch(m.Epoch),
        Reply.CurrentEpoch m => Epoch(m.Epoch),
        _ => null,
    };

    private string? ProblemOf(IForwardable? forwarded) =>
        Check("expiry", (forwarded as Dispatch)?.Change.Expiry.Milliseconds ?? 0, LastTime)
        ?? ProblemOf(forwarded?.Fence);

    private string? ProblemOf(Fence? fence) =>
        fence is null ? null : Counter(fence.Counter) ?? Check("time", fence.Mark.Milliseconds, LastTime);

    private string? ProblemOf(PeerStatus status) => Epoch(status.Epoch)
        ?? Check("change number", status.LastChange, Limits.LastChange)
        ?? Check("time", status.UnixTime, LastTime);

    private string? ProblemOf(Ballot ballot) => Counter(ballot.Counter)
        ?? Grown("ballot", ballot.Seq)
        ?? Check("boot number", ballot.Boot, LastBallotBoot);

    private string? ProblemOf(Entry? entry) => entry is null
        ? null
        : Epoch(entry.Epoch)
            ?? Revision(entry.Revision)
            ?? Revision(entry.LogRevision)
            ?? Check("revision", Math.Max(entry.Since, entry.Applied.HighestRevision), entry.Revision)
            ?? Check("revision", entry.History?.Current.Revision ?? 0, entry.Revision)
            ?? Check("expiry", entry.ExpiresAt, LastTime)
            ?? ProblemOf(entry.Lock);

    private string? ProblemOf(KeyLock? held) =>
        held is null ? null : Revision(held.Execution.Revision) ?? Check("time", held.ArrivedAt, LastTime);

    private string? Counter(long counter) => Grown("ballot counter", counter);

    private string? Epoch(long epoch) => Grown("clear epoch", epoch);

    /// <summary>
    /// Checks a revision. Its limit is higher than a counter's, because a restore may make revisions start high.
    /// </summary>
    private string? Revision(long revision) => Grown("revision", revision, Limits.RevisionFloor);

    /// <summary>
    /// Checks a counter against the limit that grows with time. Ordinary values pass without reading the clock, which
    /// matters because every accept has six such numbers.
    /// </summary>
    private string? Grown(string what, long number, long from = 0) =>
        number <= Earliest * PerMillisecond ? null : Check(what, number, from + Highest);

    private static string? Check(string what, long number, long highest) =>
        number <= highest ? null : $"A {what} of {number} is out of range.";

    private string? Logged(string? problem)
    {
        if (problem is not null && _throttle.IsDue("number")) Log.NumberRefused(log, node, problem);
        return problem;
    }
}
