using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Keys;
using OrleansKv.Replication.Policies;
using OrleansKv.Replication.Quorums;

namespace OrleansKv.Replication.Histories;

/// <summary>Changes the history policies, and waits until no node can use older ones (rule R132).</summary>
/// <param name="claim">Decides whether this attempt of a command may replace a version (rule R183).</param>
internal sealed class PolicyEdits(
    ReplicaSet replicas, ITermSource terms, OperationClock clock, ClockWait clockWait, PauseDetector pauses,
    Refusals refusals, OperationIdAllocator ids, PolicyCopy policyCopy, PolicyReader policyReader,
    KeyOperations operations, HiddenRevisions hidden, Func<long, Task<Outcome?>>? claim)
{
    /// <summary>How often the peers' policy versions are polled, in milliseconds.</summary>
    private const int Pause = 20;

    /// <summary>
    /// How long a node may use its cached policies, plus 10%, since monotonic clocks can run at different speeds.
    /// </summary>
    private static readonly TimeSpan LongestLease = PolicyCopy.Lease * 1.1;

    private static readonly Outcome TooMany = new Outcome.TooLong(
        $"A cluster has at most {Limits.HistoryPolicies} history policies: end some, or use a shorter prefix.");

    private static readonly Outcome Overtaken =
        new Outcome.NotApplied("The history policies were changed meanwhile: check them, and try again.");

    /// <inheritdoc cref="IHistoryStore.EditPoliciesAsync"/>
    /// <param name="abandoned">Signals that the client has left. The edit continues unless overtaken.</param>
    public async Task<Outcome> RunAsync(Func<PolicyTable, PolicyTable?> edit, CancellationToken abandoned)
    {
        if (refusals.NoVote is { } noVote) return noVote;
        if (pauses.HasResumed) return Refusals.Resumed;
        var configuration = terms.ConfigurationEpoch;
        var result = await WriteAsync(edit, abandoned);
        if (result is not Outcome.Committed { Revision: > 0 and var version }) return result;

        // Until every node has the edit or its lease has run out, a write could still follow the old policy (R132).
        while (policyCopy.KnownFor < LongestLease && !IsUsedByAll(version, configuration))
            await clock.PauseAsync(Pause, CancellationToken.None);
        return result;
    }

    /// <summary>Applies the edit by compare-and-set, and repeats it if another edit came first.</summary>
    /// <returns>The result. If it is Committed, its revision is the policy version with the edit.</returns>
    private async Task<Outcome> WriteAsync(Func<PolicyTable, PolicyTable?> edit, CancellationToken abandoned)
    {
        Outcome? doubt = null;
        var deadline = clock.Deadline;
        var firstDeadline = deadline;
        long? claimed = null;
        var trimmed = 0L; // the last version whose hidden revisions were trimmed; version 0 has none
        while (!clock.IsPast(deadline) && await policyReader.ReadAsync(deadline) is { } table)
        {
            if (await clockWait.UntilKnownAsync(deadline) is not { } now) break;
            if (edit(table) is not { } edited) return doubt ?? TooMany;
            var bytes = WithoutFutureTimes(edited, now).ToBytes();

            // Another edit may be stranded on a node that is down, or still trimming histories on one that is up. So
            // even a no-op edit writes a new version, which makes their compare-and-sets fail (rule R167).
            var changesNothing = bytes.AsSpan().SequenceEqual(table.ToBytes());
            if (changesNothing && table.Version == 0)
            {
                // Storing a first version would make every change look up its policy. Without policies no edit can be
                // trimming, so a settled read is enough.
                var settled = await operations.ReadByProposingAsync(PolicyTable.Key, deadline);
                if (settled is ReadResult.Unavailable) break;
                if (settled is ReadResult.Found) continue;
                return new Outcome.Committed(0, false);
            }

            // The edit that came first may be this client's own correction, after it had given up on this one.
            var mayBeAbandoned = abandoned.IsCancellationRequested || clock.IsPast(firstDeadline);
            if (!changesNothing && table.Version != trimmed && mayBeAbandoned) return doubt ?? Overtaken;

            // Trim first: a wider policy would bring back revisions that readers have seen disappear (rule R145).
            if (table.Version != trimmed && edited.WidenedSince(table).ToArray() is [_, ..] prefixes)
            {
                foreach (var prefix in prefixes)
                    if (!await hidden.TrimAsync(prefix))
                        return doubt ?? refusals.Unanswered;
                trimmed = table.Version;
                deadline = clock.Deadline;
                continue;
            }
            if (!changesNothing && claim is not null)
            {
                // A write in doubt may have replaced the claimed version, so no later one may be claimed.
                if (doubt is not null && table.Version != claimed) return doubt;
                claimed = table.Version;
                if (await claim(table.Version) is { } denied) return doubt ?? denied;
            }
            var unchanged = table.Version == 0 ? Condition.Absent : Condition.At(table.Version);
            var change = Change.Set(ids.Next(), new(bytes, Value.Binary), unchanged);
            var sentAt = clock.Time.GetTimestamp();
            var result = await operations.ChangeAsync(PolicyTable.Key, change, deadline);
            if (result is Outcome.Committed committed)
            {
                policyCopy.Keep(PolicyTable.Read(bytes, committed.Revision), sentAt);
                return result;
            }
            if (result is Outcome.Unknown) doubt = result;
            else if (result is not Outcome.ConditionFailed) return doubt ?? result;
        }
        return doubt ?? refusals.Unanswered;
    }

    /// <summary>Replaces start times that a wrong clock has put in the future by the present.</summary>
    private static PolicyTable WithoutFutureTimes(PolicyTable table, long now) =>
        PolicyTable.Of(table.Policies.Select(policy =>
            FutureTimes.IsAhead(policy.Since?.ToUnixTimeMilliseconds() ?? 0, now)
                ? policy with { Since = new UnixTime(now).Date }
                : policy)).WithRestores(table.Restores);

    /// <summary>
    /// Whether every peer reports that it uses this version or a later one. False if the voters have changed meanwhile,
    /// because a node that has left may still hold a lease.
    /// </summary>
    private bool IsUsedByAll(long version, long configuration) =>
        replicas.Quorum is var quorum && quorum.ConfigurationEpoch == configuration
        && replicas.LinksOf(quorum).Skip(1).All(link => link.Policies?.Used >= version);
}
