using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Quorums;

namespace OrleansKv.Replication.Reconfiguring;

/// <summary>
/// Begins and cancels changes of the voters for an operator. <see cref="VoterChangeDriver"/> completes them.
/// </summary>
internal sealed class VoterChanges(
    INodeState role, ReplicaSet replicas, OperationClock clock, PauseDetector pauses, Voters voters, PeerLinks links,
    Succession succession)
{
    /// <summary>Milliseconds before the next try.</summary>
    private const int RetryPause = 100;

    private const string ChangedMeanwhile = "The voters were changed meanwhile: try again.";

    /// <summary>Begins or cancels a change of the voters, through a voter if this node has no vote.</summary>
    /// <param name="change">The change to begin; null to cancel the one in progress.</param>
    /// <param name="patience">How long to keep retrying after a temporary refusal.</param>
    public async Task<VoterChangeResult> RunAsync(VoterChange? change, TimeSpan patience, CancellationToken stop)
    {
        var since = clock.Time.GetTimestamp();
        var before = voters.Known;
        VoterChangeResult? undecided = null;
        while (true)
        {
            // The operator may have given up during the pause, and canceled the change at another node (rule R163).
            if (pauses.HasResumed)
                return undecided ?? new(before?.Target ?? default, false, Refusals.Resumed.Reason, true);
            VoterChangeResult result;
            if (voters.Voting is not { } mine) result = await AskVoterAsync(change);
            else if (change is null) result = await CancelAsync(mine);
            else result = await BeginAsync(mine, change);
            if (result.Refusal is null) return result;

            // A new configuration ends all streams, perhaps before the answer has arrived.
            if (HasReplaced(change, before) is { } replaced) return replaced;

            // Another voter may complete an earlier attempt, so a later refusal does not mean that nothing has begun.
            if (result.IsUndecided) undecided = result;
            var isPatient = clock.Time.GetElapsedTime(since) < patience || role.IsSwitching;
            if (!result.IsTransient || !isPatient || stop.IsCancellationRequested) return undecided ?? result;
            await clock.PauseAsync(RetryPause, stop);
        }
    }

    private VoterChangeResult? HasReplaced(VoterChange? change, ClusterConfiguration? before) =>
        change is { Replace.IsEmpty: false } && before is not null && voters.Known is { } now
        && change.Replace.Where(node => now.Find(node)?.Joined > before.ConfigurationEpoch) == change.Replace
            ? new(now.Target)
            : null;

    private async Task<VoterChangeResult> BeginAsync(ClusterConfiguration mine, VoterChange change)
    {
        var (result, next) = Reconfiguration.Plan(mine, change, await SurveyAsync(mine, change));
        if (result.IsDone) return await ConfirmUnchangedAsync(mine);
        if (next is null) return result;
        var isAlone = Reconfiguration.IsSoleSurvivor(mine, change, replicas.Self);
        if (await InviteAsync(mine, next) is { } absent) return result with { Refusal = absent, IsTransient = true };
        var (problem, isUndecided) = await DecideAsync(mine, next, isAlone);
        if (problem is null && !next.IsJoint)
            problem = "An earlier, unfinished change had to be canceled first: try again.";
        return result with { Refusal = problem, IsTransient = problem is not null, IsUndecided = isUndecided };
    }

    private async Task<VoterChangeResult> CancelAsync(ClusterConfiguration mine)
    {
        if (!mine.IsJoint) return await ConfirmUnchangedAsync(mine);
        var (problem, isUndecided) = await DecideAsync(mine, mine.Cancel(), isAlone: false);
        if (problem is not null && mine.Finish().Equals(voters.Known))
            return new(mine.Target, Refusal: $"The change has just ended: the voters are {mine.Target}.");
        return new(mine.Current, IsDone: problem is null, problem, IsTransient: problem is not null, isUndecided);
    }

    /// <summary>
    /// Handles a request that would leave the voters unchanged. An absent node may have stored another change, so
    /// success is reported only once a majority has ruled that out (rule R167).
    /// </summary>
    private async Task<VoterChangeResult> ConfirmUnchangedAsync(ClusterConfiguration mine)
    {
        var chosen = await succession.DecideAsync(mine, null);
        if (mine.Equals(chosen)) return new(mine.Current, IsDone: true);
        var problem = chosen is null ? $"No majority of {mine.Current} answered in time: try again." : ChangedMeanwhile;
        return new(mine.Current, IsDone: false, problem, IsTransient: true);
    }

    /// <summary>
    /// Forwards the request to a voter. That lets a node with an empty disk ask for its own replacement.
    /// </summary>
    private async Task<VoterChangeResult> AskVoterAsync(VoterChange? change)
    {
        var self = replicas.Self;
        if (voters.Known is not { } known)
            return new(default, false, $"{self} belongs to no cluster yet: start all nodes, and try again.", true);
        if (role.IsOutside)
            return new(known.Target, false, $"{self} is not a voter: ask one of {known.Target}.");
        if (links.All.FirstOrDefault(link => link.IsVoting) is not { } voter)
        {
            var problem = voters.CheckObstacle ?? $"{self} has no vote, and no voter answers: start the other nodes";
            return new(known.Target, false, $"{problem}.", true);
        }
        if (await voter.AskAsync(new PeerRequest.ChangeVoters(change)) is PeerReply.VotersChanged answer)
            return answer.Result;
        var lost = Undecided($"{self} passed the request to {voter.Node}, which did not answer.");
        return new(known.Target, false, lost, IsTransient: true, IsUndecided: true);
    }

    /// <summary>
    /// Repeats the handshake with the nodes that a change of voters involves. The handshakes of the open streams may be
    /// days old, and cluster files may have changed since.
    /// </summary>
    private async Task<Survey> SurveyAsync(ClusterConfiguration mine, VoterChange change)
    {
        var voting = replicas.Where(link => link.IsVoting);
        var asked = change.Replace | (mine.IsJoint ? default : voting | (change.Add - mine.Current));
        var hellos = await Task.WhenAll(
            links.All.Where(link => asked.Contains(link.Node)).Select(link => link.Connection.GreetAsync()));
        return new(replicas.Self, voters.Listed, voting, hellos.OfType<Hello>().ToDictionary(hello => hello.Node))
        {
            Objection = voters.Objection,
        };
    }

    /// <summary>
    /// Asks each new disk to store the current configuration, which only an empty disk does (rule R73). Afterward it
    /// cannot adopt the older configuration of a canceled change, and fill itself there.
    /// </summary>
    /// <returns>Why the change cannot begin; null if it can.</returns>
    private async Task<string?> InviteAsync(ClusterConfiguration mine, ClusterConfiguration next)
    {
        foreach (var disk in next.Next.Except(next.Voters))
        {
            var answer =
                links.Find(disk.Node) is { } link ? await link.Connection.GreetAsync(invited: disk.DiskId) : null;
            if (answer is null)
                return $"{disk.Node} did not answer the invitation to join: check that it is up and runs this release.";

            // Only the stored configuration proves that this disk accepted the invitation, and so was empty. Old rows
            // could bring back keys whose tombstones have been erased (rule R73).
            var hasAccepted = answer.DiskId == disk.DiskId && !answer.IsLost && mine.Equals(answer.Configuration);
            if (!hasAccepted) return WhyNotReady(mine, answer);
        }
        return null;
    }

    /// <summary>Explains why a new disk has not accepted its invitation.</summary>
    private string WhyNotReady(ClusterConfiguration mine, Hello answer)
    {
        var node = answer.Node;
        if (mine.Current != NodeSet.Of(replicas.Self).With(node))
            return $"{node} is not ready to be added: it must reach a majority of {mine.Current}, and have an empty"
                + " data folder of its own.";

        // One of two voters is not a majority, so the new disk waits for all nodes of its cluster file (rule R41).
        var others = NodeSet.First(NodeId.Last).Where(answer.Lists) - mine.Current;
        var absent = others.Where(other => links.Find(other)?.Connection.HasGreeted != true);
        return absent.IsEmpty
            ? $"{node} is not ready to be added: it must reach {others.With(replicas.Self)}, and have an empty data"
                + " folder of its own."
            : $"{VoteCheck.Explain(node, absent, NodeSet.Of(replicas.Self), voters.Advice)}.";
    }

    /// <returns>A message for the operator, unless the configuration was chosen; and whether it still may be.</returns>
    private async Task<(string? Problem, bool IsUndecided)> DecideAsync(
        ClusterConfiguration mine, ClusterConfiguration next, bool isAlone)
    {
        if (succession.Outdated(mine) is { IsEmpty: false } outdated)
            return ($"An older release began this change, so {outdated} must be up and upgraded first.", false);
        var chosen = await succession.DecideAsync(mine, next, isAlone);
        if (next.Equals(chosen ?? voters.Known)) return (null, false);
        return chosen is null || mine.Equals(chosen)
            ? (Undecided($"No majority of {mine.Current} answered in time."), true)
            : (ChangedMeanwhile, false);
    }

    private static string Undecided(string cause) => $"{cause} The change may still take effect: try again.";
}
