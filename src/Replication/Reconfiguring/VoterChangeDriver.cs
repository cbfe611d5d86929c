using Microsoft.Extensions.Logging;
using OrleansKv.Consensus;
using OrleansKv.Replication.CatchUp;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Replication.Keys;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Replicas;
using OrleansKv.Replication.Routing;

namespace OrleansKv.Replication.Reconfiguring;

/// <summary>
/// Drives a change of voters to its end, whichever node began it: completes an interrupted decision (rule R72), runs
/// the handover once the new disks are filled, and cancels a change whose new voters are gone (rule R76).
/// </summary>
internal sealed class VoterChangeDriver(
    ReplicaSet replicas, ITermSource terms, OperationClock clock, Voters voters, PeerLinks links, Replica replica,
    KeyMaintenance maintenance, ChangeGate gate, Succession succession, CatchUpService catchUp, ILogger log)
{
    private volatile Handover? _handover;
    private volatile string? _problem;
    private ClusterConfiguration? _configuration;

    /// <summary>
    /// When this node first failed to reach a majority of the new voters; null while it reaches one. Timing from the
    /// last success would be wrong, because one step of the handover may take minutes.
    /// </summary>
    private long? _noMajoritySince;

    /// <summary>When a new disk was first found absent; null while all are reached.</summary>
    private long? _diskAbsentSince;
    private bool _wasProposed;
    private bool _isDrained;

    public Succession Succession => succession;

    /// <inheritdoc cref="Handover.PageRows"/>
    public int PageRows { get; set; } = Limits.PageKeys;

    public VoterStatus Status
    {
        get
        {
            var known = voters.Known;
            var filling = Filling;
            var standing = voters.Standing is Standing.Voter && catchUp.IsFilling ? Standing.Filling : voters.Standing;
            var isJoint = known is { IsJoint: true };
            return new(
                standing, known?.ConfigurationEpoch ?? 0, known?.Current ?? default, isJoint ? known!.Target : default,
                filling, Progress(filling), isJoint ? _problem : null)
            {
                IsConfirmed = voters.IsConfirmed(known),
            };
        }
    }

    /// <summary>Milliseconds to wait for absent nodes: 10 s by default, enough for a restart.</summary>
    private long Patience => 10L * clock.Timing.Suspicion;

    /// <summary>
    /// The nodes whose new disks are still being filled. That includes a reachable new disk that has not reported its
    /// vote yet.
    /// </summary>
    private NodeSet Filling
    {
        get
        {
            var filling =
                replicas.Where(link => link.Node == replicas.Self ? catchUp.IsFilling : link.IsFilling);
            var silent = replicas.Where(link => link is { IsReachable: true, IsVoting: false });
            return filling | (silent & (voters.Known?.NewDisks ?? default));
        }
    }

    public async Task RunAsync(CancellationToken cancellation)
    {
        Restart(null); // a handover that an exception has interrupted proves nothing
        while (!cancellation.IsCancellationRequested)
        {
            var mine = voters.Voting;
            if (mine is null || !mine.Equals(_configuration)) Restart(mine);
            if (mine is not null && await StepAsync(mine, cancellation)) continue;
            await clock.PauseAsync(
                mine?.IsJoint == true ? clock.Timing.Ping : clock.Timing.CatchUp, cancellation);
        }
    }

    private void Restart(ClusterConfiguration? mine)
    {
        (_configuration, _handover, _problem, _wasProposed, _isDrained) = (mine, null, null, false, false);
        _noMajoritySince = _diskAbsentSince = null;
    }

    /// <summary>Takes the next step toward finishing or canceling a change of the voters.</summary>
    /// <returns>True if the next step is due now.</returns>
    private async Task<bool> StepAsync(ClusterConfiguration mine, CancellationToken cancellation)
    {
        // A proposal for the next configuration that was already there at the previous step counts as interrupted, and
        // this node completes it (rule R72).
        var isInterrupted = _wasProposed;
        _wasProposed = Succession.IsProposed(mine);
        if (isInterrupted) await Succession.DecideAsync(mine, null);
        if (!mine.IsJoint || !mine.Equals(voters.Voting)) return false;
        var quorum = mine.ToQuorum();
        var voting = replicas.Where(link => link.IsVoting);
        // Without a majority of the old voters, it may be this node that is cut off.
        if (quorum.New.HasMajority(voting) || !quorum.Old.HasMajority(voting)) _noMajoritySince = null;
        else _noMajoritySince ??= clock.Now;
        if ((mine.NewDisks - voting).IsEmpty) _diskAbsentSince = null;
        else _diskAbsentSince ??= clock.Now;
        if ((_problem = ProblemOf(mine, voting)) is not null)
        {
            if (clock.Now - _noMajoritySince >= Patience) await CancelAsync(mine, mine.Target - voting);
            return false;
        }
        return Filling.IsEmpty && IsFirst(quorum.Old.Counted & voting) && await HandOverAsync(mine, cancellation);
    }

    private string? ProblemOf(ClusterConfiguration mine, NodeSet voting)
    {
        var outdated = Succession.Outdated(mine);
        if (!outdated.IsEmpty) return $"an older release began it, so {outdated} must be up and upgraded";
        var quorum = mine.ToQuorum();
        if (!quorum.IsMet(voting)) return $"{replicas.Self} does not reach {quorum.Members - voting}";
        return mine.NewDisks - voting is { IsEmpty: false } absent && clock.Now - _diskAbsentSince < Patience
            ? $"{replicas.Self} does not reach {absent}"
            : null;
    }

    /// <summary>
    /// Whether this node runs the handover, as the first of the given nodes by name, not counting peers that are slow
    /// or giving up their keys. Several handovers would be safe, but each seal costs every busy key a prepare.
    /// </summary>
    private bool IsFirst(NodeSet able) => (able - replicas.Avoided)
        .Where(node => links.Find(node) is not { IsYielding: true }).ToArray().FirstOrDefault() == replicas.Self;

    private async Task<bool> HandOverAsync(ClusterConfiguration mine, CancellationToken cancellation)
    {
        if (catchUp.IsBehind) return false;
        var handover = _handover ??=
            new Handover(
                replicas, terms, clock, replica, mine, maintenance.RepairAsync, cancellation)
            { PageRows = PageRows };

        // The change must not end before every key is handed over, or a majority of the new voters could lack an
        // acknowledged write (rules R75 and R76).
        if (!handover.IsDone) return (_problem = await handover.StepAsync()) is null;
        if (!_isDrained) await Task.WhenAll((mine.Current - mine.Target).ToArray().Select(DrainAsync));
        _isDrained = true; // only once: while the decision fails, the old voters must serve
        await Succession.DecideAsync(mine, mine.Finish());
        return false;

        Task DrainAsync(NodeId leaving)
        {
            if (leaving == replicas.Self) return gate.DrainAsync(mine.ConfigurationEpoch);
            var request = new PeerRequest.Drain { ConfigurationEpoch = mine.ConfigurationEpoch };
            return links.Find(leaving)?.AskAsync(request, replicas) ?? Task.CompletedTask;
        }
    }

    private async Task CancelAsync(ClusterConfiguration mine, NodeSet absent)
    {
        if (mine.Cancel().Equals(await Succession.DecideAsync(mine, mine.Cancel())))
            Log.ChangeCanceled(log, replicas.Self, mine.Target, absent, Patience / 1000.0);
    }

    private double? Progress(NodeSet filling)
    {
        if (filling.IsEmpty)
            return _handover is { } handover ? Math.Min(1, handover.Proven / Math.Max(1.0, replica.Store.Count)) : null;
        var keys = replicas.Links.ToDictionary(link => link.Node, link => link.Node == replicas.Self
            ? replica.Store.Keys ?? replica.Store.Count
            : (link as PeerLink)?.Status?.Keys ?? 0);
        return keys.Values.Max() is > 0 and var all
            ? filling.ToArray().Min(node => keys.GetValueOrDefault(node)) / (double)all
            : null;
    }
}
