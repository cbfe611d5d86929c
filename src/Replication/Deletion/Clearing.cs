using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Proposing;
using OrleansKv.Replication.Quorums;

namespace OrleansKv.Replication.Deletion;

/// <summary>
/// Deletes all ordinary keys: reads the highest clear epoch from a majority, has the next epoch chosen as the target,
/// and installs it at the replicas. A repeated attempt must install the same epoch, or it would delete what was written
/// after the clear. Separate requests get that guarantee if each names the epoch to clear.
/// </summary>
/// <remarks>
/// With a revision floor, the first round raises the floors of the replicas and gets their epochs from the same
/// answers (rule R42). A promise under a later epoch then reports at least that floor from some replica of any
/// majority, because the replica had raised it before it entered the epoch.
/// </remarks>
internal sealed class Clearing(
    ReplicaSet replicas, OperationClock clock, Refusals refusals, OperationIdAllocator ids, IProposer proposer)
{
    private const int RetryPause = 20;

    private static readonly Outcome NoMajority =
        new Outcome.NotApplied("No majority of the replicas answered in time.");

    private static readonly Outcome Unfinished =
        new Outcome.Unknown("The clear was sent and no majority answered in time.");

    /// <summary>Reads the clear epoch from a majority, and returns it as a committed result's revision.</summary>
    public async Task<Outcome> ReadEpochAsync(Deadline deadline) =>
        await HighestAsync(new Request.AskEpoch(), deadline) is { } highest
            ? new Outcome.Committed(highest.Epoch, false)
            : NoMajority;

    /// <summary>Clears the store by moving a majority to the next clear epoch.</summary>
    /// <param name="revisionFloor">A lower bound for revisions after the clear; 0 leaves it unchanged.</param>
    /// <param name="epoch">
    /// The epoch to clear, as <see cref="ReadEpochAsync"/> returned it; null for the highest.
    /// </param>
    /// <param name="abandoned">Canceled when the client leaves. Stops the clear only before it is proposed.</param>
    public async Task<Outcome> RunAsync(
        long revisionFloor, long? epoch, Deadline deadline, CancellationToken abandoned = default)
    {
        if (refusals.NoVote is { } noVote) return noVote;
        if (replicas.LacksMajority)
            return new Outcome.NotApplied(
                $"{replicas.Self} reaches no majority of the replicas: check the other nodes and the network.");
        Request ask = revisionFloor == 0 ? new Request.AskEpoch() : new Request.RaiseFloor(revisionFloor);
        if (await RetryAsync(() => HighestAsync(ask, RoundEnd(deadline)), deadline) is not { } highest)
            return NoMajority;
        if (epoch > highest.Epoch) // otherwise any number that a client sends would become the epoch
            return new Outcome.NotApplied(
                $"The clear names epoch {epoch}, but the store is in epoch {highest.Epoch}: read the epoch again.");
        // If the process was paused or the request delayed, its client has given up, and others may have cleared.
        if (clock.IsPast(deadline) || abandoned.IsCancellationRequested)
            return new Outcome.NotApplied("The request was not finished before its deadline.");

        // Every try asks for this same epoch. A higher one would also delete what was written after the clear (R24).
        var next = (epoch ?? highest.Epoch) + 1;

        // An epoch spreads from any replica that has it. If only this node installed it and then failed, its return
        // would clear the store. So choose a target first, which the others install meanwhile (rule R166).
        var (target, failure) = await ChooseAsync(next, deadline);
        if (failure is not null) return failure;

        // Another clear may have chosen a higher target. Installed later, it would delete the writes after this answer.
        var installed = await RetryAsync(
            () => AskAsync(new Request.InstallEpoch(target), RoundEnd(deadline)), deadline);
        return installed is null ? Unfinished : new Outcome.Committed(next, false);
    }

    /// <summary>Has the key that records the target epoch of clears raised to at least the given epoch.</summary>
    /// <returns>The chosen target, which may be higher; or the failure to report for the clear.</returns>
    private async Task<(long Target, Outcome? Failure)> ChooseAsync(long epoch, Deadline deadline)
    {
        var wasSent = false;
        while (true)
        {
            var raise = ClearTarget.Raise(ids.Next(), epoch);
            var (result, chosen) = await proposer.ProposeAsync(ControlKeys.ClearTarget, raise, deadline);
            var target = ClearTarget.Of(chosen?.Value);
            if (target >= epoch) return (target, null);

            // Raising the target twice is harmless, so simply retry if the key has dropped this attempt's operation id.
            wasSent |= result is Outcome.Unknown;
            if (result is not Outcome.Unknown { IsForgotten: true }) return (0, wasSent ? Unfinished : result);
        }
    }

    private async Task<T?> RetryAsync<T>(Func<Task<T?>> attempt, Deadline deadline) where T : class
    {
        while (true)
        {
            var result = await attempt();
            if (result is not null || clock.Until(deadline) <= RetryPause) return result;
            await Task.Delay(TimeSpan.FromMilliseconds(RetryPause), clock.Time);
        }
    }

    /// <summary>The deadline of one try, so that a silent peer costs one round and not the whole operation.</summary>
    private Deadline RoundEnd(Deadline deadline) => deadline.NotAfter(clock.RoundEnd);

    private async Task<Reply.CurrentEpoch?> HighestAsync(Request ask, Deadline deadline)
    {
        var answers = await AskAsync(ask, deadline);
        return answers?.MaxBy(answer => answer.Epoch);
    }

    private Task<IReadOnlyList<Reply.CurrentEpoch>?> AskAsync(Request request, Deadline deadline) =>
        Majority.AskAsync(replicas, replicas.Ask(request), EpochOf, deadline);

    /// <summary>
    /// The clear epoch in a reply. A replica that is already in a later epoch has cleared everything that this request
    /// would clear.
    /// </summary>
    private static Reply.CurrentEpoch? EpochOf(PeerReply reply) => (reply as PeerReply.Protocol)?.Reply switch
    {
        Reply.CurrentEpoch epoch => epoch,
        Reply.StaleEpoch over => new Reply.CurrentEpoch(over.Epoch),
        _ => null,
    };
}
