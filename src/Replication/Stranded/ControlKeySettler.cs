using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Deletion;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Proposing;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Replicas;
using OrleansKv.Replication.Routing;

namespace OrleansKv.Replication.Stranded;

/// <summary>
/// Decides interrupted changes of <see cref="ControlKeys"/>, so that none takes effect when its node returns much later
/// (rule R164). Also completes a clear whose new epoch is chosen but not installed (rule R166). Sends nothing while
/// this replica's rows stay the same.
/// </summary>
internal sealed class ControlKeySettler(
    ReplicaSet replicas, ITermSource terms, OperationClock clock, ProposerFactory proposerFactory, Voters voters,
    Replica replica, ChangeGate gate)
{
    /// <summary>The longest pause between two checks of the rows, in milliseconds.</summary>
    private const int LongestPause = 1000;

    /// <summary>The configuration for which <see cref="_keys"/> was built.</summary>
    private ClusterConfiguration? _configuration;
    private WatchedKey[] _keys = [];

    /// <summary>The highest clear epoch that this node knows to be chosen, whether installed or not.</summary>
    private long _clearTarget;

    /// <summary>Blocks changes if the last process left a clear unfinished. Called before the node serves.</summary>
    public void CheckForInterruptedClear() => gate.AwaitsClear =
        replica.Store.Loss is null
        && ClearTarget.Of(replica.TryReadLocal(ControlKeys.ClearTarget)?.Value) > terms.Epoch;

    public async Task RunAsync(CancellationToken cancellation)
    {
        while (!cancellation.IsCancellationRequested)
        {
            var pause = clock.Timing.Ping; // clients write as soon as there is a majority, so notice that early
            if (voters.Voting is { } mine && replicas.ReachesMajority)
            {
                if (!mine.Equals(_configuration)) Watch(mine);
                await Task.WhenAll(_keys.Select(CheckAsync)).WaitAsync(cancellation);
                pause = clock.Timing.Round;
            }
            await clock.PauseAsync(Math.Min(pause, LongestPause), cancellation);
        }
    }

    /// <summary>Begins to watch the control keys, after a start or a change of the voters.</summary>
    private void Watch(ClusterConfiguration mine)
    {
        _keys =
        [
            Shared(ControlKeys.ClearTarget), Shared(ControlKeys.Tokens), Shared(ControlKeys.HistoryPolicies),
            new(ControlKeys.SuccessorOf(mine), replicas.OldVotersOf(mine.ToQuorum())),
        ];
        _configuration = mine;

        // The rows may show no sign of a stranded change: the disks that made its promises may have been removed, and
        // releases up to 0.8 changed an existing key without a prepare.
        WatchedKey Shared(Key key) => new(key, replicas)
        {
            NeedsProposal = mine is { IsJoint: false, ConfigurationEpoch: > 1 }
                || replica.TryReadLocal(key) is not null,
        };
    }

    private async Task CheckAsync(WatchedKey watched)
    {
        var chosen = await SettleAsync(watched);
        if (watched.Key != ControlKeys.ClearTarget) return;
        _clearTarget = Math.Max(_clearTarget, ClearTarget.Of(chosen?.Value));
        if (_clearTarget > terms.Epoch) await Majority.InstallAsync(replicas, _clearTarget);
        if (!watched.NeedsProposal && _clearTarget <= terms.Epoch) gate.AwaitsClear = false;
    }

    /// <summary>Makes sure that an entry is chosen at or above every ballot that this replica has promised.</summary>
    /// <returns>That entry; null if the row has nothing new, or must be looked at again.</returns>
    private async Task<Entry?> SettleAsync(WatchedKey watched)
    {
        if (!replica.TryReadRow(watched.Key, out var row)) return null;
        var promised = row?.Promised ?? Ballot.None;
        if (!watched.NeedsProposal)
        {
            if (row is null || promised <= watched.SettledUpTo) return null;
            if (promised == row.Accepted && await IsChosenAsync(watched, promised))
            {
                watched.MarkSettled(promised);
                return row.Entry;
            }

            // The change is most likely still in flight. Its proposer has until the next check to finish it.
            if (!watched.WasOpen)
            {
                watched.WasOpen = true;
                return null;
            }
        }

        // A higher term either adopts the stranded entry now, or supersedes it for good.
        terms.Observe(promised);
        var (_, chosen) = await proposerFactory.ProposeOnceAsync(watched.Key, null, clock.Deadline, watched.Deciders);
        if (chosen is not null) watched.MarkSettled(promised);
        return chosen;
    }

    /// <summary>Whether a majority holds the key's entry under this ballot.</summary>
    private async Task<bool> IsChosenAsync(WatchedKey watched, Ballot accepted)
    {
        var read = watched.Deciders.Ask(new Request.Read(watched.Key, ClearEpochs.OfSystemKeys, accepted));
        return await Majority.AskAsync(watched.Deciders, read, IfHeld, clock.RoundEnd) is not null;

        PeerReply? IfHeld(PeerReply reply) =>
            reply is PeerReply.Protocol { Reply: Reply.ReadAnswer held } && held.Accepted == accepted ? reply : null;
    }

    /// <summary>What this process knows about one control key.</summary>
    private sealed class WatchedKey(Key key, ReplicaSet deciders)
    {
        public Key Key => key;

        /// <summary>The replicas whose quorum chooses the key's entries.</summary>
        public ReplicaSet Deciders => deciders;

        /// <summary>Whether the key must be proposed once, whatever its row shows.</summary>
        public bool NeedsProposal { get; set; }

        /// <summary>Whether the last check found a promise or an entry that was not known to be decided.</summary>
        public bool WasOpen { get; set; }

        /// <summary>A ballot at or above which an entry is known to be chosen.</summary>
        public Ballot SettledUpTo { get; private set; }

        public void MarkSettled(Ballot promised)
        {
            SettledUpTo = promised;
            NeedsProposal = false;
            WasOpen = false;
        }
    }
}
