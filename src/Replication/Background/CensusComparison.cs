using OrleansKv.Consensus;
using OrleansKv.Replication.Operations.Context;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Replicas;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Background;

/// <summary>
/// Finds the keys in which replicas differ while clients write, without scanning their disks (rule R160). A peer's
/// census is predicted from a snapshot of this replica and the peer's recent changes. If the peer reports that census,
/// it differs from the snapshot in no other key. A wrong prediction matches nothing, and only costs time.
/// </summary>
/// <param name="request">The request for a replica's digest of all rows, with a seal if the caller needs one.</param>
/// <param name="firstWindow">How many of a peer's past changes the first attempt considers.</param>
internal sealed class CensusComparison(
    Replica replica, ClusterContext cluster, PeerRequest.Heads request, int firstWindow)
{
    /// <summary>The most snapshots to try. Each attempt looks further back in the changes of the peers.</summary>
    private const int Attempts = 3;
    private const int WindowGrowth = 4;

    /// <summary>The rows that the store must have for each change in the window. With fewer, a scan is cheap.</summary>
    private const int RowsPerChange = 16;

    /// <summary>How often a peer's census is requested within one interval of catch-up.</summary>
    private const int ProbesPerInterval = 20;

    /// <summary>
    /// The most probes of a peer in one attempt, each with a page of changes. They last long enough for the peer's
    /// catch-up to fetch an entry that the snapshot has and the peer has missed.
    /// </summary>
    private const int MaxProbes = 3 * ProbesPerInterval;

    /// <summary>Compares the given replicas with one snapshot of this replica.</summary>
    /// <param name="peers">The replicas, each with its earlier answer to the request. This one may be included.</param>
    /// <returns>
    /// The rows in which each replica differed from the snapshot, at some moment during the call. Null if they were not
    /// found; the caller must then compare ranges.
    /// </returns>
    public async Task<List<ChangedKey>?> FindDifferencesAsync(
        IReadOnlyList<(IReplicaLink Link, PeerReply.Heads Answer)> peers, CancellationToken cancellation)
    {
        // A replica that does not know its census answers with the digest of its first range.
        if (peers.Any(peer => peer.Answer.Of is not { Rows: 0, Last: null })) return null;
        long window = firstWindow;
        for (var attempt = 0; attempt < Attempts; attempt++)
        {
            if (replica.Store.Count <= RowsPerChange * window) return null;
            using var snapshot = replica.TryRead(store => store.Snapshot());
            if (snapshot?.TryGetCensus() is not { } census) return null;
            var found = await Task.WhenAll(peers.Select(peer =>
                FollowAsync(peer.Link, peer.Answer.LastChange, window, new(snapshot, census.Heads), cancellation)));

            // The replicas equal each other in the remaining keys only if all of them match the same snapshot.
            if (found.All(rows => rows is not null)) return [.. found.SelectMany(rows => rows!)];
            window *= WindowGrowth;
        }
        return null;
    }

    /// <summary>Applies a peer's changes to the prediction, until it matches a census that the peer reports.</summary>
    /// <param name="lastChange">The peer's last change number before the comparison began.</param>
    /// <returns>The rows in which the peer differed from the snapshot; null if no census matched.</returns>
    private async Task<List<ChangedKey>?> FollowAsync(
        IReplicaLink link, long lastChange, long window, Prediction prediction, CancellationToken cancellation)
    {
        var since = Math.Max(0, lastChange - window);
        for (var probe = 0; probe < MaxProbes && !cancellation.IsCancellationRequested; probe++)
        {
            // The requests are sent together, because a key that changes again between them hides the ballot that the
            // census includes.
            var changes = new PeerRequest.Changes(since, Limits.PageKeys)
            {
                ConfigurationEpoch = request.ConfigurationEpoch,
            };
            var replies = await Task.WhenAll(link.AskAsync(request, cluster), link.AskAsync(changes, cluster));
            if (replies is not [PeerReply.Heads reported, PeerReply.Changes page]) return null;
            if (await ReadCorrectionsAsync(prediction, page.Keys) is not { } corrections) return null;
            if (prediction.ApplyUntil(reported.Of.Hash, corrections)) return prediction.Differences();
            if (page.Keys.Count > 0) since = page.Keys[^1].Change;
            if (page.Keys.Count == Limits.PageKeys) continue;

            // The peer is idle, so the mismatch is not due to writes in flight.
            if (reported.LastChange == lastChange) return null;
            await cluster.Clock.PauseAsync(Math.Max(1, cluster.Timing.CatchUp / ProbesPerInterval), cancellation);
        }
        return null;
    }

    /// <summary>Looks up a page of changes in the snapshot, on a thread that may wait for the disk (R158).</summary>
    /// <returns>Null if the disk has failed or is too slow.</returns>
    private Task<List<Correction>?> ReadCorrectionsAsync(Prediction prediction, IReadOnlyList<ChangedKey> changes)
    {
        var done = new TaskCompletionSource<List<Correction>?>(TaskCreationOptions.RunContinuationsAsynchronously);
        replica.Scans.Run<List<Correction>?>(
            answer => answer(replica.TryRead(_ => changes.Select(prediction.CorrectionFor).ToList())),
            refusal: null, done.SetResult);
        return done.Task;
    }

    /// <summary>A row of a peer, and the amount by which its hash exceeds that of the snapshot's row.</summary>
    private readonly record struct Correction(ChangedKey Row, UInt128 Amount);

    /// <summary>The digest of all rows that a snapshot would have if some of its rows were those of a peer.</summary>
    /// <param name="heads">The snapshot's own digest of all rows.</param>
    private sealed class Prediction(IStoreSnapshot snapshot, UInt128 heads)
    {
        private readonly Dictionary<Key, Correction> _applied = [];
        private UInt128 _sum = heads;

        /// <summary>The rows of the peer that currently replace those of the snapshot.</summary>
        public List<ChangedKey> Differences() => [.. _applied.Values.Select(correction => correction.Row)];

        /// <summary>Compares a row of the peer with the snapshot. Changes nothing, and may run on any thread.</summary>
        public Correction CorrectionFor(ChangedKey theirs)
        {
            var key = theirs.Key;
            var ownBallot = Ballot.None;
            var ownEpoch = 0L;
            snapshot.VisitRecords(new(key.Text, KeySpan.Above(key.Text)), own =>
            {
                ownBallot = own.Accepted;
                ownEpoch = own.Epoch;
                return false;
            });
            if (ownBallot == theirs.Accepted) return new(theirs, UInt128.Zero);

            // A change does not name its clear epoch. If it is not the snapshot's, no census will match.
            var theirHash = KeyCensus.HashOfHead(key, theirs.Accepted, ClearEpochs.Of(key, snapshot.State.Epoch));
            return new(theirs, theirHash - KeyCensus.HashOfHead(key, ownBallot, ownEpoch));
        }

        /// <summary>
        /// Applies corrections in order, and stops as soon as the digest is the reported one. The peer may have made
        /// the remaining changes after it took its census.
        /// </summary>
        /// <returns>Whether the digest matches.</returns>
        public bool ApplyUntil(UInt128 reported, List<Correction> corrections)
        {
            foreach (var correction in corrections)
            {
                if (_sum == reported) break;
                if (_applied.Remove(correction.Row.Key, out var earlier)) _sum -= earlier.Amount;
                if (correction.Amount == UInt128.Zero) continue;

                // Every key that affects the sum is recorded, or a match would pass it off as equal.
                _applied.Add(correction.Row.Key, correction);
                _sum += correction.Amount;
            }
            return _sum == reported;
        }
    }
}
