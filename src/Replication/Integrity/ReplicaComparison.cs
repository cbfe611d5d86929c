using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Quorums;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Integrity;

/// <summary>
/// One comparison of all keys across all replicas, while they serve (rules R53 to R55). It compares a hash for each
/// range, then the entries of ranges that differ, and rechecks those entries to rule out temporary differences.
/// </summary>
/// <param name="repair">Proposes the entry of a key again, without the promises of the disputed replicas.</param>
/// <param name="expected">This replica's key count, used to estimate progress.</param>
internal sealed class ReplicaComparison(
    INodeState role, ReplicaSet replicas, OperationClock clock, Func<Key, IReadOnlyList<NodeId>, Task<bool>> repair,
    long expected)
{
    /// <summary>The most differing keys to repair. More suggest that a replica has lost part of its disk.</summary>
    internal const int MaxDifferent = 1000;

    /// <summary>The number of undecided keys at which the walk pauses to recheck them. Bounds memory use.</summary>
    private const int MaxOpen = 1000;

    /// <summary>Keys in one request.</summary>
    private const int Page = 100;

    /// <summary>The most differences that are reported with their keys.</summary>
    private const int MaxReported = 20;

    /// <summary>
    /// The most attempts to get all replicas to end a range at the same key. They may erase and receive keys in
    /// between.
    /// </summary>
    private const int MaxAttempts = 5;

    private readonly List<KeyComparison> _open = [];
    private volatile IReadOnlyList<KeyDifference> _found = [];
    private long _keys;
    private long _different;
    private long _repaired;
    private double _owed;

    /// <summary>How long a replica may be absent, in milliseconds; 10 s by default.</summary>
    private int MaxAbsence => 4 * clock.Timing.Operation;

    /// <summary>How long to compare undecided keys without progress, in milliseconds; 30 s by default.</summary>
    private int RecheckTimeout => 12 * clock.Timing.Operation;

    /// <summary>Bytes per second that each replica reads; may be changed at any time.</summary>
    public long Rate { get; set; }

    /// <summary>Whether the cluster's voters have changed since this comparison began.</summary>
    public Func<bool> IsOutdated { get; init; } = () => false;

    public VerificationStatus Status(DateTimeOffset began)
    {
        var progress = Math.Min(1, _keys / (double)Math.Max(1, expected));
        return new(began, null, progress, _keys, _different, _repaired, _found, null);
    }

    /// <summary>Compares all keys, and repairs those for which a majority proves the right entry.</summary>
    /// <param name="start">The keys after this one are compared first, and then the rest; null: all in order.</param>
    /// <returns>Completes when all keys were compared, or when canceled.</returns>
    /// <exception cref="IOException">The comparison cannot continue; the message says why.</exception>
    public async Task RunAsync(string? start, CancellationToken cancellation)
    {
        await WalkAsync(after: start, last: null, cancellation);
        if (start is not null && !cancellation.IsCancellationRequested)
            await WalkAsync(after: null, last: start, cancellation);
    }

    /// <summary>Compares the keys between two bounds, of which only the last is included. Null is no bound.</summary>
    private async Task WalkAsync(string? after, string? last, CancellationToken cancellation)
    {
        do
        {
            var range = await DigestAsync(after, last, cancellation);
            if (!range.IsSame) await CompareAsync(after, range.End, cancellation);
            _keys += range.Keys;
            if (_open.Count >= MaxOpen || range.End == last) await RecheckAsync(cancellation);
            await PaceAsync(range.Bytes, cancellation);
            after = range.End;
        }
        while (after != last && !cancellation.IsCancellationRequested);
    }

    /// <summary>Hashes the next range at all replicas, up to a key that each of them reaches.</summary>
    private async Task<(bool IsSame, string? End, int Keys, long Bytes)> DigestAsync(
        string? after, string? last, CancellationToken cancellation)
    {
        string? upTo = null;
        var bytes = 0L;
        for (var attempt = 1; ; attempt++)
        {
            var digests = await AskAllAsync<PeerReply.Digest>(new PeerRequest.Digest(after, upTo), cancellation);
            var ranges = digests.Select(digest => digest.Range with { End = digest.Range.End ?? upTo }).ToArray();
            bytes += ranges.Max(range => range.Bytes);
            var end = ranges.Select(range => range.End).OfType<string>().Min(KeyOrder.Instance);
            if (last is not null && KeySpan.IsBelow(last, end)) end = last;
            var isAgreed = ranges.All(range => range.End == end);
            if (!isAgreed && attempt < MaxAttempts)
            {
                upTo = end;
                continue;
            }
            var isSame = isAgreed && digests.All(digest =>
                digest.Epoch == digests[0].Epoch && digest.Range.Hash == digests[0].Range.Hash);
            return (isSame, end, ranges[0].Keys, bytes);
        }
    }

    /// <summary>
    /// Compares a range entry by entry. Keys that differ are kept for another check, since the difference may be
    /// temporary.
    /// </summary>
    private async Task CompareAsync(string? after, string? end, CancellationToken cancellation)
    {
        var keys = new HashSet<Key>();
        string[] prefixes = ["", Applications.Prefix];
        foreach (var link in replicas.Links)
            foreach (var prefix in prefixes)
                await AddKeysAsync(keys, link, prefix, after, end, cancellation);
        var all = keys.Select(key => new KeyComparison(key)).ToList();
        foreach (var page in all.Chunk(Page))
            _open.AddRange(await CompareOnceAsync(page, cancellation));
    }

    private async Task AddKeysAsync(
        HashSet<Key> keys, IReplicaLink link, string prefix, string? after, string? end, CancellationToken cancellation)
    {
        while (true)
        {
            var scan = await AskAsync<PeerReply.Scan>(
                link, new PeerRequest.Scan(prefix, after, Limits.PageKeys), cancellation);
            foreach (var key in scan.Keys)
            {
                if (end is not null && KeyOrder.Instance.Compare(key.Text, end) > 0) return;
                keys.Add(key);
            }
            if (scan.Keys.Count < Limits.PageKeys) return;
            after = scan.Keys[^1].Text;
        }
    }

    /// <summary>Rechecks the undecided keys, pausing for catch-up, until all match or progress stops.</summary>
    private async Task RecheckAsync(CancellationToken cancellation)
    {
        for (var end = clock.Now + RecheckTimeout; _open.Count > 0 && clock.Now < end;)
        {
            await clock.PauseAsync(clock.Timing.CatchUp, cancellation);
            if (cancellation.IsCancellationRequested) return;
            var before = _open.Count;
            var open = _open.ToArray();
            _open.Clear();
            foreach (var page in open.Chunk(Page)) _open.AddRange(await CompareOnceAsync(page, cancellation));
            if (_open.Count < before) end = clock.Now + RecheckTimeout;
        }
        if (_open.Exists(key => !key.IsDifferent))
            throw new IOException("a replica is still catching up, so its newest entries cannot be compared");
        _open.Clear();
    }

    /// <summary>Reads the keys at all voters once, and reports and repairs proven differences.</summary>
    /// <returns>The keys that do not match yet.</returns>
    private async Task<List<KeyComparison>> CompareOnceAsync(KeyComparison[] keys, CancellationToken cancellation)
    {
        var request = new PeerRequest.Copies([.. keys.Select(key => key.Key)]);
        var answers = await AskAllAsync<PeerReply.Copies>(request, cancellation);
        if (answers.Any(answer => answer.Held.Count != keys.Length))
            throw new IOException("a replica answered for different keys than were requested");
        await PaceAsync(answers[0].Held.Sum(copy => copy.Bytes), cancellation);
        var open = new List<KeyComparison>();
        for (var i = 0; i < keys.Length; i++)
        {
            var key = keys[i];
            var wasDifferent = keys[i].IsDifferent;
            var held = replicas.Links.Zip(answers, (link, answer) =>
                new HeldCopy(link.Node, answer.Epoch, answer.Examined, answer.Held[i]));
            var verdict = key.Add([.. held]);
            if (verdict == ComparisonVerdict.Same)
            {
                if (wasDifferent) _repaired++;
                continue;
            }
            open.Add(key);
            if (key.IsDifferent && !wasDifferent) Report(key);
            if (verdict == ComparisonVerdict.Different && key.Disputed.Count > 0) await repair(key.Key, key.Disputed);
        }
        return open;
    }

    private void Report(KeyComparison key)
    {
        if (_found.Count < MaxReported)
            _found = [.. _found, new(key.Key.Text, [.. key.Disputed.Select(node => $"{node}")])];
        if (++_different > MaxDifferent)
            throw new IOException(
                $"more than {MaxDifferent} keys differ: a replica has lost a part of its data, and its disk must be"
                + " replaced");
    }

    /// <summary>Pauses so that each replica's reads stay within <see cref="Rate"/>.</summary>
    private async Task PaceAsync(long bytes, CancellationToken cancellation)
    {
        _owed += bytes * 1000.0 / Rate;
        if (_owed < 1) return;
        var pause = (int)_owed;
        _owed -= pause;
        await clock.PauseAsync(pause, cancellation);
    }

    /// <returns>The answers of all voters, in the order of the links.</returns>
    private Task<T[]> AskAllAsync<T>(PeerRequest request, CancellationToken cancellation) where T : PeerReply =>
        Task.WhenAll(replicas.Links.Select(link => AskAsync<T>(link, request, cancellation)));

    private async Task<T> AskAsync<T>(IReplicaLink link, PeerRequest request, CancellationToken cancellation)
        where T : PeerReply
    {
        var end = clock.Now + MaxAbsence;
        while (true)
        {
            var answer = await link.AskAsync(request with { ConfigurationEpoch = replicas.Terms.ConfigurationEpoch })
                .WaitAsync(cancellation);
            if (answer is T wanted) return wanted;
            if (IsOutdated()) throw new IOException("the voters were changed meanwhile");
            if (clock.Now >= end || !role.HasVote)
                throw new IOException($"{link.Node} does not answer: all replicas are needed");
            await clock.PauseAsync(clock.Timing.Ping, cancellation);
        }
    }
}
