using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Replicas;
using OrleansKv.Storage;

namespace OrleansKv.Replication.CatchUp;

/// <summary>
/// Finds the keys in which replicas differ, under load and without a disk scan (rule R160). It predicts a peer's census
/// (the digest of all its rows) from a local snapshot and the peer's recent changes. If the peer reports that census,
/// no other key differs. A wrong prediction matches nothing, and only costs time.
/// </summary>
/// <param name="request">The request for a replica's digest of all rows, with a seal if the caller needs one.</param>
/// <param name="firstWindow">How many of a peer's past changes the first attempt considers.</param>
internal sealed class CensusComparison(
    Replica replica, ReplicaSet replicas, OperationClock clock, PeerRequest.Heads request, int firstWindow)
{
    /// <summary>The most snapshots to try. Each attempt looks further back in the changes of the peers.</summary>
    private const int Attempts = 3;
    private const int WindowGrowth = 4;

    /// <summary>The minimum ratio of stored rows to changes in the window. Below it, a scan is cheaper.</summary>
    private const int RowsPerChange = 16;

    /// <summary>The minimum ratio of stored rows to lookups, counted over all peers and attempts.</summary>
    private const int RowsPerLookup = 4;

    /// <summary>The longest pause between probes, so that a hopeless comparison ends within seconds.</summary>
    private const int MaxPauseMilliseconds = 50;

    /// <summary>How often a peer's census is requested within one interval of catch-up.</summary>
    private const int ProbesPerInterval = 20;

    /// <summary>
    /// The most probes of a peer in one attempt, each with a page of changes. With the default timing, they last
    /// long enough for the peer's catch-up to fetch an entry that the snapshot has and the peer has missed.
    /// </summary>
    private const int MaxProbes = 3 * ProbesPerInterval;

    /// <summary>The number of rows that were looked up in snapshots so far.</summary>
    private long _lookups;

    /// <summary>Compares the given replicas with one snapshot of this replica.</summary>
    /// <param name="peers">The replicas, each with its earlier answer to the request. This one may be included.</param>
    public async Task<Result> FindDifferencesAsync(
        IReadOnlyList<(IReplicaLink Link, PeerReply.Heads Answer)> peers, CancellationToken cancellation)
    {
        // A replica that does not know its census answers with the digest of its first range.
        if (peers.Any(peer => peer.Answer.Of is not { Rows: 0, Last: null })) return Result.Unmatched;

        // Looking up large records would read their values.
        if (!replica.Store.IsMostlySorted || peers.Any(peer => !peer.Answer.IsSorted)) return Result.Unmatched;
        long window = firstWindow;
        for (var attempt = 0; attempt < Attempts; attempt++)
        {
            if (replica.Store.Count <= RowsPerChange * window) return Result.Unmatched;
            using var snapshot = replica.TryRead(store => store.Snapshot());
            if (snapshot?.TryGetCensus() is not { } census) return Result.Unmatched;
            var found = await Task.WhenAll(peers.Select(peer =>
                FollowAsync(peer.Link, peer.Answer.LastChange, window, new(snapshot, census.Heads), cancellation)));

            // The replicas equal each other in the remaining keys only if all of them match the same snapshot.
            if (found.All(result => result.Differences is not null))
                return new([.. found.SelectMany(result => result.Differences ?? [])], NeedsRanges: false);
            if (IsTooCostly(snapshot)) return Result.Unmatched;
            if (found.Contains(Result.Unanswered)) return Result.Unanswered;
            window *= WindowGrowth;
        }
        return Result.Unmatched;
    }

    /// <summary>Whether the disk needs the space that the snapshot holds, or a scan would be cheaper.</summary>
    private bool IsTooCostly(IStoreSnapshot snapshot) =>
        snapshot.IsSpaceNeeded || RowsPerLookup * Volatile.Read(ref _lookups) > replica.Store.Count;

    /// <summary>Applies a peer's changes to the prediction, until it matches a census that the peer reports.</summary>
    /// <param name="lastChange">The peer's last change number before the comparison began.</param>
    private async Task<Result> FollowAsync(
        IReplicaLink link, long lastChange, long window, Prediction prediction, CancellationToken cancellation)
    {
        var pause = Math.Clamp(clock.Timing.CatchUp / ProbesPerInterval, 1, MaxPauseMilliseconds);
        var since = Math.Max(0, lastChange - window);
        for (var probe = 0; probe < MaxProbes && !cancellation.IsCancellationRequested; probe++)
        {
            if (IsTooCostly(prediction.Snapshot)) return Result.Unmatched;

            // Send both requests together: if a key changed again between them, the page of changes would lack the
            // ballot that the census includes.
            var changes = new PeerRequest.Changes(since, Limits.PageKeys)
            {
                ConfigurationEpoch = request.ConfigurationEpoch,
            };
            var replies = await Task.WhenAll(link.AskAsync(request, replicas), link.AskAsync(changes, replicas));
            if (replies is not [PeerReply.Heads reported, PeerReply.Changes page]) return Result.Unanswered;
            Interlocked.Add(ref _lookups, page.Keys.Count);
            if (await ReadCorrectionsAsync(prediction, page.Keys) is not { } corrections) return Result.Unanswered;
            if (prediction.ApplyUntil(reported.Of.Hash, corrections))
                return new(prediction.Differences(), NeedsRanges: false);
            if (page.Keys.Count > 0) since = page.Keys[^1].Change;
            if (page.Keys.Count == Limits.PageKeys) continue;

            // The peer is idle, so the mismatch is not due to writes in flight.
            if (reported.LastChange == lastChange) return Result.Unmatched;
            await clock.PauseAsync(pause, cancellation);
        }
        return Result.Unmatched;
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

    /// <summary>The outcome of a comparison with one or more replicas.</summary>
    /// <param name="Differences">
    /// The rows in which each replica differed from the snapshot, at some moment during the comparison. Null if they
    /// were not found.
    /// </param>
    /// <param name="NeedsRanges">Whether the caller should compare ranges instead of trying again.</param>
    public sealed record Result(List<ChangedKey>? Differences, bool NeedsRanges)
    {
        /// <summary>No census matched at an acceptable cost.</summary>
        public static Result Unmatched { get; } = new(null, NeedsRanges: true);

        /// <summary>A replica refused a request or did not answer, so another comparison may succeed.</summary>
        public static Result Unanswered { get; } = new(null, NeedsRanges: false);
    }

    /// <summary>A row of a peer, and the amount by which its hash exceeds that of the snapshot's row.</summary>
    private readonly record struct Correction(ChangedKey Row, UInt128 Amount);

    /// <summary>The digest of all rows that a snapshot would have if some of its rows were those of a peer.</summary>
    /// <param name="heads">The snapshot's own digest of all rows.</param>
    private sealed class Prediction(IStoreSnapshot snapshot, UInt128 heads)
    {
        private readonly Dictionary<Key, Correction> _applied = [];
        private UInt128 _sum = heads;

        public IStoreSnapshot Snapshot => snapshot;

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

                // Record every key that affects the digest, or a match would wrongly report that key as equal.
                _applied.Add(correction.Row.Key, correction);
                _sum += correction.Amount;
            }
            return _sum == reported;
        }
    }
}
