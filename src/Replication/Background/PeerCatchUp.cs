using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Operations.Context;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Replicas;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Background;

/// <summary>
/// Catch-up from one peer: fetches what the peer has stored since the last pull, and passes newer
/// entries through the ordinary accept rule (rules R31 to R33), or learns them if they are chosen (R147).
/// </summary>
/// <param name="status">The last status of that disk of the peer; null before its first pong.</param>
/// <param name="repair">Proposes the identity for a key; returns false if that did not succeed.</param>
internal sealed class PeerCatchUp(
    IReplicaLink link, Guid peerDisk, Func<PeerStatus?> status, Replica replica, Func<Key, Task<bool>> repair,
    ClusterContext cluster, CatchUpPace pace)
{
    private const int Page = Limits.PageKeys;

    /// <summary>
    /// The page of a replica that has missed little, and only checks that. Clients wait while a page is checked, and
    /// what it has beyond the end of the pull is read for nothing.
    /// </summary>
    internal const int ShortPage = Page / 4;

    /// <summary>Changes from which a pull takes whole pages.</summary>
    private const int Backlog = 20 * Page;

    /// <summary>Entries fetched in parallel: bounds the memory here and the queue of the peer.</summary>
    private const int Parallel = 16;

    /// <summary>Repairs of one key in a row, before the page is pulled again after a pause.</summary>
    private const int MaxRepairs = 3;

    private const ConfigureAwaitOptions Quietly =
        ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext;

    private readonly ChosenCopies _chosen = new(link.Node, replica.Store, cluster);
    private readonly WakeablePause _pause = new(cluster.Time);
    private long? _progress;
    private bool _hasPulled;
    private SortedCopy? _sorted;

    /// <summary>Values between the progress and the position were refused: the disk here is full.</summary>
    private volatile bool _isSkipping;
    private long _position;

    /// <summary>Bytes of the entries fetched since they were counted last.</summary>
    private long _fetchedBytes;

    /// <summary>The last change of the peer when the current round of a copy began.</summary>
    private long _roundEnd;
    private double _speed = 1;
    private long _pullingSince = long.MaxValue;

    /// <summary>The configuration epoch of the current pull: its records count in no other one (rule R45).</summary>
    private long _configuration;

    /// <summary>Copies that were asked for while the peer was followed, and those that were completed.</summary>
    private int _copiesAsked;
    private volatile int _copiesDone;

    /// <summary>False while another peer is to be copied first. That one may have connected a moment later.</summary>
    public Func<bool> HasTurn { get; init; } = () => true;

    /// <summary>True while the peer only copies what others have.</summary>
    public Func<bool> IsPostponed { get; init; } = () => false;

    /// <summary>Whether a peer of which nothing was examined yet is first copied in key order (rule R117).</summary>
    public Func<bool> BeginsSorted { get; init; } = () => false;

    /// <inheritdoc cref="SortedCopy.PageRows"/>
    public int PageRows { get; init; } = Page;

    /// <summary>Whether everything that the peer had stored one interval ago has been examined.</summary>
    public bool IsCaughtUp { get; private set; }

    /// <summary>Whether the present pull has taken so long that this replica must have missed much.</summary>
    public bool HasBacklog => cluster.Clock.Now - Volatile.Read(ref _pullingSince) > 2 * cluster.Timing.CatchUp;

    /// <summary>Changes that the peer has stored and this replica has not examined; null when unknown.</summary>
    public long? Lag => status() is { } known && !IsPostponed()
        ? Math.Max(0, known.LastChange - Math.Max(Progress, _sorted?.Examined ?? 0))
        : null;

    /// <summary>
    /// All loops wake at the same tick. If they also pulled together, clients would wait for that once a second.
    /// </summary>
    private int Stagger => ((3 * cluster.Self.Number) + link.Node.Number) % 9 * cluster.Timing.CatchUp / 20;

    private long Position => _isSkipping ? Math.Max(_position, Progress) : Progress;

    private long Progress => _progress ??= replica.Store.Progress(link.Node, peerDisk);

    /// <summary>
    /// Pulls until canceled, with pauses. After an interruption it resumes at its last position.
    /// </summary>
    /// <param name="isCurrent">Whether the disk still has its vote; otherwise it ends.</param>
    public async Task RunAsync(Func<bool> isCurrent, CancellationToken cancellation)
    {
        var until = 0L;
        while (!cancellation.IsCancellationRequested && isCurrent())
        {
            var isWaiting = !HasTurn() || IsPostponed();
            if (status() is { } known && link.IsReachable && !isWaiting)
            {
                // Only changes older than one pause: newer ones are probably being delivered normally.
                if (until == 0) until = known.LastChange;
                Volatile.Write(ref _pullingSince, cluster.Clock.Now);
                IsCaughtUp = await TryAsync(known.Epoch, () => PullAsync(until, cancellation));
                Volatile.Write(ref _pullingSince, long.MaxValue);
                until = known.LastChange;
                var asked = Volatile.Read(ref _copiesAsked);
                var isDue = IsCaughtUp && asked > _copiesDone && isCurrent();
                if (isDue && await TryCopyAsync(known.Epoch, cancellation) && isCurrent()) _copiesDone = asked;
            }
            else
            {
                IsCaughtUp = false;
                until = 0;
            }
            await _pause.PauseAsync(isWaiting ? cluster.Timing.Ping : cluster.Timing.CatchUp, cancellation);
            var isAwaited = Volatile.Read(ref _copiesAsked) > _copiesDone;
            if (until - _position > ShortPage && !isAwaited) await WaitAsync(Stagger, cancellation);
        }
    }

    /// <summary>
    /// Asks for a whole copy beside the usual pulls. These leave out keys that change again before they are examined.
    /// </summary>
    /// <returns>What to call <see cref="HasCopied"/> with.</returns>
    public int AskForCopy()
    {
        var asked = Interlocked.Increment(ref _copiesAsked);
        _pause.Wake();
        return asked;
    }

    /// <summary>Whether everything that the peer held when that copy was asked for has been examined.</summary>
    public bool HasCopied(int asked) => _copiesDone >= asked;

    /// <summary>Copies everything that the peer holds when it returns its last page.</summary>
    /// <param name="epoch">The clear epoch of the peer.</param>
    /// <returns>False when it was interrupted; the next call continues where this one ended.</returns>
    public Task<bool> TryCopyAsync(long epoch, CancellationToken cancellation) =>
        TryAsync(epoch, () => CopyAsync(cancellation));

    /// <summary>
    /// A full queue here is temporary: the next pull continues where this one ended.
    /// </summary>
    private async Task<bool> TryAsync(long epoch, Func<Task<bool>> pull)
    {
        try
        {
            _configuration = cluster.Terms.ConfigurationEpoch;
            return await InstallAsync(epoch) && await pull();
        }
        catch (StoreException e)
        {
            replica.Fail(e);
            return false;
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException or OperationCanceledException)
        {
            return false;
        }
    }

    /// <summary>Installs a clear epoch of the peer that this replica missed (rule R33).</summary>
    /// <returns>False when this replica did not store it.</returns>
    private async Task<bool> InstallAsync(long epoch) =>
        epoch <= cluster.Terms.Epoch
        || await HandleAsync(new Request.InstallEpoch(epoch)) is not Reply.Unreachable;

    /// <param name="until">A change number of the peer, known before the pull.</param>
    /// <returns>True if everything up to that change number has been examined.</returns>
    private async Task<bool> PullAsync(long until, CancellationToken cancellation)
    {
        if (replica.Store.Room < DiskRoom.Full) _isSkipping = false;
        // Releases before 0.6 could store a position that the disk had not reached (rule R141).
        if (!_hasPulled && Progress > until) await AdvanceAsync(0);
        _hasPulled = true;
        if (Progress == 0 && BeginsSorted() && !await CopySortedAsync(cancellation)) return false;
        // While one page is stored here, the peer reads the next one.
        var (earlier, latest) = (Task.FromResult(true), Task.FromResult(true));
        try
        {
            for (var since = Position; since < until;)
            {
                var step = pace.Begin();
                var limit = until - since < Backlog ? ShortPage : Page;
                var asked = await AskAsync(new PeerRequest.Changes(since, limit)).WaitAsync(cancellation);
                if (asked is not PeerReply.Changes page) return false;
                if (!await earlier) return false;
                IReadOnlyList<ChangedKey> due = page.Keys is [.., var last] && last.Change > until
                    ? [.. page.Keys.TakeWhile(changed => changed.Change <= until)]
                    : page.Keys;
                // Keys whose newest change is beyond are examined next time; all others up to it are done.
                since = due.Count == page.Keys.Count && due.Count > 0 ? due[^1].Change : until;
                (earlier, latest) = (latest, TakeAsync(due, since, latest, cancellation));
                if (since >= until) continue;
                if (!HasTurn()) return false;
                if (pace.HasRate && !await latest) return false;
                await WaitAsync(pace.After(step), cancellation);
            }
            return await latest && !_isSkipping;
        }
        finally
        {
            await ((Task)latest).ConfigureAwait(Quietly);
        }
    }

    private async Task<bool> CopySortedAsync(CancellationToken cancellation)
    {
        _sorted ??= new(link, replica, cluster, pace, FetchWholeAsync) { PageRows = PageRows, HasTurn = HasTurn };
        if (await _sorted.RunAsync(_configuration, cancellation) is not { } examined) return false;
        if (examined > 0) await AdvanceAsync(examined);
        return true;
    }

    /// <summary>Fails if the disk here is full, instead of skipping values.</summary>
    private async Task<bool> FetchWholeAsync(IReadOnlyCollection<ChangedKey> changes, CancellationToken cancellation)
    {
        _isSkipping = false;
        return await FetchAsync(changes, cancellation) && !_isSkipping;
    }

    /// <summary>Fetches a page, and advances to its end once the pages before it are done.</summary>
    private async Task<bool> TakeAsync(
        IReadOnlyList<ChangedKey> due, long end, Task<bool> before, CancellationToken stop)
    {
        if ((await Task.WhenAll(before, FetchAsync(due, stop))).Contains(false)) return false;
        await AdvanceAsync(end);
        return true;
    }

    /// <summary>
    /// Whole pages, up to one that is not full: it reaches the end of what the peer holds, so no key was missed because
    /// it changed meanwhile.
    /// </summary>
    /// <remarks>
    /// Each round copies what the peer stored during the one before, at twice its rate. So the copy ends even if
    /// clients write faster than the usual rate.
    /// </remarks>
    private async Task<bool> CopyAsync(CancellationToken cancellation)
    {
        while (true)
        {
            if (Progress >= _roundEnd && status() is { } known)
                (_speed, _roundEnd) = (_roundEnd == 0 ? 1 : _speed * 2, known.LastChange);
            var asked = await AskAsync(new PeerRequest.Changes(Progress, Page)).WaitAsync(cancellation);
            if (asked is not PeerReply.Changes page || !await FetchWholeAsync(page.Keys, cancellation)) return false;
            if (page.Keys.Count > 0) await AdvanceAsync(page.Keys[^1].Change);
            if (page.Keys.Count == Page) continue;
            (_speed, _roundEnd) = (1, 0);
            return true;
        }
    }

    /// <summary>Fetches the entries that are newer than those of this replica.</summary>
    /// <returns>False when one could not be fetched or stored.</returns>
    private async Task<bool> FetchAsync(IReadOnlyCollection<ChangedKey> changes, CancellationToken cancellation)
    {
        // Terms of this node would otherwise stay below the floors of a peer that has used many more.
        if (changes.Count > 0) cluster.Terms.Observe(changes.Max(changed => changed.Accepted));
        await WaitAsync(pace.After(changes.Count, 0, 0, _speed), cancellation);
        var newer = changes.Where(IsNewer).Select(changed => changed.Key);
        var refused = await FetchTogetherAsync([.. newer], cancellation);
        if (refused is null) return false;
        foreach (var chunk in refused.Chunk(Parallel))
        {
            var fetched = await Task.WhenAll(chunk.Select(key => FetchAsync(key))).WaitAsync(cancellation);
            await PaceAsync(chunk.Length, cancellation);
            if (fetched.Contains(false)) return false;
        }
        return true;
    }

    /// <summary>Fetches many entries with each request; they share a commit here.</summary>
    /// <returns>The keys that need a repair; null when the peer or this replica did not answer.</returns>
    private async Task<List<Key>?> FetchTogetherAsync(Key[] keys, CancellationToken cancellation)
    {
        var refused = new List<Key>();
        for (var done = 0; done < keys.Length;)
        {
            var asked = keys[done..(done + Math.Min(keys.Length - done, pace.StepRecords))];
            // Read before the request: the writer must know of every erasure that follows the peer's answer.
            var generation = replica.Erasures.Generation;
            var answer = await AskAsync(new PeerRequest.Entries(asked)).WaitAsync(cancellation);
            if (answer is not PeerReply.Entries { Held: { Count: > 0 } held }) return null;
            var copies = asked.Zip(held, CopyOf).OfType<Request.Accept>().ToList();
            var chosen = await _chosen.ProveAsync(copies, _configuration).WaitAsync(cancellation);
            var storing = copies.Select(copy => TryStoreAsync(copy, chosen.Contains(copy.Key) ? generation : null));
            var stored = await Task.WhenAll(storing).WaitAsync(cancellation);
            if (stored.Contains(false)) return null;
            refused.AddRange(copies.Where((_, i) => stored[i] is null).Select(copy => copy.Key));
            done += held.Count;
            await PaceAsync(held.Count, cancellation);
        }
        return refused;
    }

    private Task PaceAsync(int fetched, CancellationToken cancellation) =>
        WaitAsync(pace.After(0, fetched, Interlocked.Exchange(ref _fetchedBytes, 0), _speed), cancellation);

    private Task WaitAsync(int milliseconds, CancellationToken cancellation) =>
        milliseconds == 0 ? Task.CompletedTask : cluster.Clock.PauseAsync(milliseconds, cancellation);

    private bool IsNewer(ChangedKey changed) =>
        !changed.Accepted.IsNone && !IsHeld(changed) && changed.Accepted > Held(changed.Key);

    /// <summary>Most changes were delivered normally. That is known from memory, without reading the record.</summary>
    private bool IsHeld(ChangedKey changed) => replica.Store.IsKnownToHold(
        changed.Key, changed.Accepted, ClearEpochs.Of(changed.Key, cluster.Terms.Epoch));

    /// <summary>The accepted ballot of this replica. An entry of an older clear epoch does not count (R23).</summary>
    private Ballot Held(Key key) =>
        replica.Store.ReadOnce(key) is { Entry: { } entry } row
        && entry.Epoch == ClearEpochs.Of(key, cluster.Terms.Epoch)
            ? row.Accepted
            : Ballot.None;

    private async Task AdvanceAsync(long change)
    {
        _position = change;
        if (_isSkipping) return; // deletes that follow are not held up; the refused values are fetched later
        await replica.AmendAsync(batch => batch.Progress.Add(new(link.Node, peerDisk, change)));
        _progress = change;
    }

    /// <returns>False when the peer or this replica did not answer: the page is pulled again.</returns>
    private async Task<bool> FetchAsync(Key key)
    {
        for (var repairs = 0; ;)
        {
            var epoch = cluster.Terms.Epoch;
            var read = new Request.Read(key, ClearEpochs.Of(key, epoch), Ballot.None);
            var answer = await AskAsync(new PeerRequest.Protocol(read));
            switch ((answer as PeerReply.Protocol)?.Reply)
            {
                case Reply.ReadAnswer held:
                    if (CopyOf(key, held) is not { } copy) return true;
                    if (await TryStoreAsync(copy, provenSince: null) is { } isStored) return isStored;
                    // What was chosen by the repair is fetched like any other record: it may have missed this replica.
                    if (++repairs > MaxRepairs || !await repair(key)) return false;
                    break;
                case Reply.StaleEpoch over when over.Epoch > epoch:
                    if (!await InstallAsync(over.Epoch)) return false;
                    break;
                default:
                    return false;
            }
        }
    }

    /// <returns>The accept that stores the peer's entry here; null if the peer has none.</returns>
    private static Request.Accept? CopyOf(Key key, Reply.ReadAnswer held) =>
        held.Entry is { } entry ? new(key, entry.Epoch, held.Accepted, entry) : null;

    /// <summary>
    /// Stores a copy. A refusal by a higher promise means that a proposal was interrupted. Proposing the identity
    /// settles the key (rule R32).
    /// </summary>
    /// <param name="provenSince">
    /// See <see cref="ReplicaWork.ProvenSince"/>; null unless it is known to be chosen.
    /// </param>
    /// <returns>Null if a repair is needed.</returns>
    private async Task<bool?> TryStoreAsync(Request.Accept copy, int? provenSince)
    {
        Interlocked.Add(ref _fetchedBytes, copy.Entry.Bytes);
        // The peer is about to erase this tombstone too. Storing or repairing it would bring it back.
        if (replica.Erasures.Covers(copy)) return true;
        var reply = provenSince is { } generation
            ? await replica.LearnAsync(copy, _configuration, generation)
            : await HandleAsync(copy);
        // The repair must propose above the promise, or this replica would refuse its accept as well.
        if (reply is Reply.Rejected rejected) cluster.Terms.Observe(rejected.Promised);
        return reply switch
        {
            Reply.Acceptance or Reply.StaleEpoch => true,
            Reply.Rejected => Held(copy.Key) >= copy.Ballot || replica.Erasures.Covers(copy) ? true : null,
            // A delete must not be skipped: it may be what makes room.
            Reply.Unreachable { IsDiskFull: true } when !copy.Entry.IsVacant => _isSkipping = true,
            _ => false,
        };
    }

    private Task<Reply> HandleAsync(Request request) => replica.HandleAsync(request, _configuration);

    private Task<PeerReply> AskAsync(PeerRequest request) =>
        link.AskAsync(request with { ConfigurationEpoch = _configuration });
}
