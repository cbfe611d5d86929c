using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Replicas;
using OrleansKv.Storage;

namespace OrleansKv.Replication.CatchUp;

/// <summary>
/// Catches up from one peer by pulling the entries that it has stored since the last pull. A newer entry goes through
/// the ordinary accept rule (rules R31 to R33), or is stored directly if it is known to be chosen (R147).
/// </summary>
/// <param name="status">Returns the last status of the peer's disk; null until the peer answers a ping.</param>
/// <param name="repair">Proposes a key's current entry again, unchanged; returns false on failure.</param>
internal sealed class PeerCatchUp(
    IReplicaLink link, Guid peerDisk, Func<PeerStatus?> status, Replica replica, Func<Key, Task<bool>> repair,
    ReplicaSet replicas, ITermSource terms, OperationClock clock, CatchUpPace pace)
{
    private const int Page = Limits.PageKeys;

    /// <summary>
    /// The page size for a replica that has missed little. It is small because clients wait while a page is checked,
    /// and changes beyond the end of the pull are read for nothing.
    /// </summary>
    internal const int ShortPage = Page / 4;

    /// <summary>The lag, in changes, from which a pull uses full-size pages.</summary>
    private const int Backlog = 20 * Page;

    /// <summary>Entries fetched in parallel: bounds the memory here and the queue of the peer.</summary>
    private const int Parallel = 16;

    /// <summary>The most consecutive repairs of one key; after that, the page is retried later.</summary>
    private const int MaxRepairs = 3;

    /// <summary>How many catch-up intervals <see cref="AwaitCopyAsync"/> waits before it gives up.</summary>
    private const int MaxCopyWait = 10;

    /// <summary>Milliseconds between two checks whether a requested copy has ended.</summary>
    private const int CopyPoll = 10;

    private const ConfigureAwaitOptions Quietly =
        ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext;

    private readonly ChosenCopies _chosen = new(link.Node, replica.Store, replicas);
    private readonly WakeablePause _pause = new(clock.Time);
    private long? _progress;
    private bool _hasPulled;
    private SortedCopy? _sorted;

    /// <summary>
    /// Whether values were skipped because this disk is full. The stored progress then stays behind the position, so
    /// that they are fetched later.
    /// </summary>
    private volatile bool _isSkipping;
    private long _position;

    /// <summary>Bytes of the entries fetched since they were counted last.</summary>
    private long _fetchedBytes;

    /// <summary>
    /// The peer's change number that ends the current pass of a full copy. Each further pass runs at twice the rate.
    /// </summary>
    private long _roundEnd;
    private double _speed = 1;
    private long _pullingSince = long.MaxValue;

    /// <summary>
    /// The configuration epoch of the current pull. Its records must not be stored under any other (rule R45).
    /// </summary>
    private long _configuration;

    /// <summary>The number of calls to <see cref="AskForCopy"/>. The next field counts those completed.</summary>
    private int _copiesAsked;
    private volatile int _copiesDone;

    /// <summary>The result that the callers of <see cref="CopyNowAsync"/> wait for, until their copy begins.</summary>
    private TaskCompletionSource<bool>? _nextCopy;

    /// <summary>
    /// Whether this peer may be pulled from now. It is checked between pages, since a peer that should be copied first
    /// may connect later.
    /// </summary>
    public Func<bool> HasTurn { get; init; } = () => true;

    /// <summary>
    /// Whether catch-up from this peer is postponed, because its disk is new and is still copying from the others.
    /// </summary>
    public Func<bool> IsPostponed { get; init; } = () => false;

    /// <summary>Whether the first catch-up from this peer is a bulk copy in key order (rule R117).</summary>
    public Func<bool> BeginsSorted { get; init; } = () => false;

    /// <inheritdoc cref="SortedCopy.PageRows"/>
    public int PageRows { get; init; } = Page;

    /// <summary>Whether everything that the peer had stored one interval ago has been examined.</summary>
    public bool IsCaughtUp { get; private set; }

    /// <summary>Whether the current pull has run so long that this replica must be far behind.</summary>
    public bool HasBacklog => clock.Now - Volatile.Read(ref _pullingSince) > 2 * clock.Timing.CatchUp;

    /// <summary>Changes that the peer has stored and this replica has not examined; null when unknown.</summary>
    public long? Lag => status() is { } known && !IsPostponed()
        ? Math.Max(0, known.LastChange - Math.Max(Progress, _sorted?.Examined ?? 0))
        : null;

    /// <summary>
    /// A delay in milliseconds that depends on the pair of nodes. All catch-up loops wake at the same tick, and if they
    /// also pulled together, clients would stall once a second.
    /// </summary>
    private int Stagger => ((3 * replicas.Self.Number) + link.Node.Number) % 9 * clock.Timing.CatchUp / 20;

    private long Position => _isSkipping ? Math.Max(_position, Progress) : Progress;

    private long Progress => _progress ??= replica.Store.Progress(link.Node, peerDisk);

    /// <summary>Pulls until canceled, with pauses. After an interruption it resumes at its last position.</summary>
    /// <param name="isCurrent">
    /// Whether both disks still vote and the link is open. The loop ends when it returns false.
    /// </param>
    public async Task RunAsync(Func<bool> isCurrent, CancellationToken cancellation)
    {
        var until = 0L;
        while (!cancellation.IsCancellationRequested && isCurrent())
        {
            var isWaiting = !HasTurn() || IsPostponed();
            if (status() is { } known && link.IsReachable && !isWaiting)
            {
                // Pull only changes from before the last pause: the accepts for newer ones are probably in flight.
                if (until == 0) until = known.LastChange;
                Volatile.Write(ref _pullingSince, clock.Now);
                IsCaughtUp = await TryAsync(known.Epoch, () => PullAsync(until, cancellation));
                Volatile.Write(ref _pullingSince, long.MaxValue);
                until = known.LastChange;
                var asked = Volatile.Read(ref _copiesAsked);
                var awaited = Interlocked.Exchange(ref _nextCopy, null);
                var isDue = IsCaughtUp && (asked > _copiesDone || awaited is not null) && isCurrent();
                var isCopied = isDue && await TryCopyAsync(known.Epoch, cancellation) && isCurrent();
                if (isCopied) _copiesDone = asked;
                awaited?.SetResult(isCopied);
            }
            else
            {
                IsCaughtUp = false;
                until = 0;
            }
            await _pause.PauseAsync(isWaiting ? clock.Timing.Ping : clock.Timing.CatchUp, cancellation);
            var isAwaited = Volatile.Read(ref _copiesAsked) > _copiesDone || Volatile.Read(ref _nextCopy) is not null;
            if (until - _position > ShortPage && !isAwaited) await WaitAsync(Stagger, cancellation);
        }
    }

    /// <summary>
    /// Requests a pull up to the peer's very last change. The usual pulls stop earlier, and so leave out keys that have
    /// changed again since.
    /// </summary>
    /// <returns>A ticket for <see cref="HasCopied"/>.</returns>
    public int AskForCopy()
    {
        var asked = Interlocked.Increment(ref _copiesAsked);
        _pause.Wake();
        return asked;
    }

    /// <summary>
    /// Whether everything that the peer held when <see cref="AskForCopy"/> returned this ticket has been examined.
    /// </summary>
    public bool HasCopied(int asked) => _copiesDone >= asked;

    /// <summary>Has the catch-up loop examine everything that the peer holds now, and waits for that.</summary>
    /// <returns>False if it takes too long.</returns>
    public async Task<bool> AwaitCopyAsync(CancellationToken cancellation)
    {
        var asked = AskForCopy();
        var began = clock.Now;
        while (!HasCopied(asked))
        {
            var isLate = clock.Now - began >= MaxCopyWait * clock.Timing.CatchUp;
            if (isLate || cancellation.IsCancellationRequested) return false;
            await clock.PauseAsync(CopyPoll, cancellation);
        }
        return true;
    }

    /// <summary>
    /// Like <see cref="AwaitCopyAsync"/>, but makes one attempt, and reports its end without delay. The task may never
    /// complete if the peer is lost.
    /// </summary>
    public async Task<bool> CopyNowAsync()
    {
        var created = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        var next = Interlocked.CompareExchange(ref _nextCopy, created, null) ?? created;
        _pause.Wake();
        return await next.Task;
    }

    /// <summary>Copies everything that the peer holds when it returns its last page.</summary>
    /// <param name="epoch">The clear epoch of the peer.</param>
    /// <returns>False when it was interrupted; the next call continues where this one ended.</returns>
    public Task<bool> TryCopyAsync(long epoch, CancellationToken cancellation) =>
        TryAsync(epoch, () => CopyAsync(cancellation));

    /// <summary>
    /// Installs the peer's clear epoch, and runs a pull. Returns false on a failure, such as a full queue; the next
    /// pull continues where this one ended.
    /// </summary>
    private async Task<bool> TryAsync(long epoch, Func<Task<bool>> pull)
    {
        try
        {
            _configuration = terms.ConfigurationEpoch;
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

    /// <summary>
    /// Installs a clear epoch of the peer that this replica missed (rule R33). That must precede each page, or a
    /// cleared row with a higher ballot would pass for newer than the peer's entry.
    /// </summary>
    /// <returns>False when this replica did not store it.</returns>
    private async Task<bool> InstallAsync(long epoch) =>
        epoch <= terms.Epoch
        || await HandleCopyAsync(new Request.InstallEpoch(epoch)) is not Reply.Unreachable;

    /// <summary>Examines the peer's changes page by page, and fetches entries newer than this replica's.</summary>
    /// <param name="until">The peer's change number at which to stop. It must have been read before the pull.</param>
    /// <returns>True if everything up to that change number has been examined.</returns>
    private async Task<bool> PullAsync(long until, CancellationToken cancellation)
    {
        if (replica.Store.Room < DiskRoom.Full) _isSkipping = false;
        // Releases before 0.6 could store a position beyond the peer's last change; start over (rule R141).
        if (!_hasPulled && Progress > until) await AdvanceAsync(0);
        _hasPulled = true;
        if (Progress == 0 && BeginsSorted() && !await CopySortedAsync(cancellation)) return false;
        // While one page is stored here, the peer reads the next one.
        var earlier = Task.FromResult(true);
        var latest = Task.FromResult(true);
        try
        {
            for (var since = Position; since < until;)
            {
                var step = pace.Begin();
                var limit = until - since < Backlog ? ShortPage : Page;
                var asked = await AskAsync(new PeerRequest.Changes(since, limit)).WaitAsync(cancellation);
                if (asked is not PeerReply.Changes page) return false;
                if (!await earlier || !await InstallAsync(page.Epoch)) return false;
                IReadOnlyList<ChangedKey> due = page.Keys is [.., var last] && last.Change > until
                    ? [.. page.Keys.TakeWhile(changed => changed.Change <= until)]
                    : page.Keys;
                // Keys last changed after the end of this pull are left for the next one; all others are done.
                since = due.Count == page.Keys.Count && due.Count > 0 ? due[^1].Change : until;
                earlier = latest;
                latest = TakeAsync(due, since, latest, cancellation);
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
        _sorted ??= new SortedCopy(
            link, replica, replicas, terms, clock, pace, FetchWholeAsync)
        { PageRows = PageRows, HasTurn = HasTurn };
        if (await _sorted.RunAsync(_configuration, cancellation) is not { } examined) return false;
        if (examined > 0) await AdvanceAsync(examined);
        return true;
    }

    /// <summary>
    /// Fetches all newer entries among the changes. Returns false if this disk is full, instead of skipping values.
    /// </summary>
    private async Task<bool> FetchWholeAsync(IReadOnlyCollection<ChangedKey> changes, CancellationToken cancellation)
    {
        _isSkipping = false;
        return await FetchAsync(changes, cancellation) && !_isSkipping;
    }

    /// <summary>Fetches a page, and advances to its end once the pages before it are done.</summary>
    private async Task<bool> TakeAsync(
        IReadOnlyList<ChangedKey> due, long end, Task<bool> before, CancellationToken stop)
    {
        // Advancing past a page that failed would skip its changes for good.
        if ((await Task.WhenAll(before, FetchAsync(due, stop))).Contains(false)) return false;
        await AdvanceAsync(end);
        return true;
    }

    /// <summary>
    /// Pulls pages until one is not full. That page reaches the peer's last change, so no key is missed because it
    /// changed meanwhile.
    /// </summary>
    /// <remarks>
    /// Each pass copies what the peer stored during the previous pass, at twice that pass's rate. So the copy ends even
    /// if clients write faster than the configured rate.
    /// </remarks>
    private async Task<bool> CopyAsync(CancellationToken cancellation)
    {
        while (true)
        {
            if (Progress >= _roundEnd && status() is { } known)
            {
                _speed = _roundEnd == 0 ? 1 : _speed * 2;
                _roundEnd = known.LastChange;
            }
            var asked = await AskAsync(new PeerRequest.Changes(Progress, Page)).WaitAsync(cancellation);
            if (asked is not PeerReply.Changes page || !await InstallAsync(page.Epoch)) return false;
            if (!await FetchWholeAsync(page.Keys, cancellation)) return false;
            if (page.Keys.Count > 0) await AdvanceAsync(page.Keys[^1].Change);
            if (page.Keys.Count == Page) continue;
            _speed = 1;
            _roundEnd = 0;
            return true;
        }
    }

    /// <summary>Fetches the entries that are newer than those of this replica.</summary>
    /// <returns>False when one could not be fetched or stored.</returns>
    private async Task<bool> FetchAsync(IReadOnlyCollection<ChangedKey> changes, CancellationToken cancellation)
    {
        // Keep this node's ballots up with the peer's, or the peer's floor would reject this node's next prepares.
        if (changes.Count > 0) terms.Observe(changes.Max(changed => changed.Accepted));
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
            // Comparing digests can yield many pages of keys, and a peer closes the connection if one request names
            // more than a page.
            var limit = Math.Min(Page, pace.StepRecords);
            var asked = keys[done..Math.Min(keys.Length, done + limit)];
            // Read this before the request, so that the writer can detect any erasure that follows the peer's reply.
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
        milliseconds == 0 ? Task.CompletedTask : clock.PauseAsync(milliseconds, cancellation);

    private bool IsNewer(ChangedKey changed) =>
        !changed.Accepted.IsNone && !IsHeld(changed) && changed.Accepted > Held(changed.Key);

    /// <summary>
    /// Whether this replica is known to hold a change, without a disk read. It usually does, since most accepts arrive
    /// normally.
    /// </summary>
    private bool IsHeld(ChangedKey changed) => replica.Store.IsKnownToHold(
        changed.Key, changed.Accepted, ClearEpochs.Of(changed.Key, terms.Epoch));

    /// <summary>The accepted ballot of this replica. An entry of an older clear epoch does not count (R23).</summary>
    private Ballot Held(Key key) =>
        replica.Store.ReadOnce(key) is { Entry: { } entry } row
        && entry.Epoch == ClearEpochs.Of(key, terms.Epoch)
            ? row.Accepted
            : Ballot.None;

    private async Task AdvanceAsync(long change)
    {
        _position = change;
        if (_isSkipping) return; // deletes that follow are not held up; the refused values are fetched later
        await replica.AmendAsync(batch => batch.Progress.Add(new(link.Node, peerDisk, change)));
        _progress = change;
    }

    /// <summary>Fetches and stores one key's entry, and repairs the key if a promise refuses it.</summary>
    /// <returns>False when the peer or this replica did not answer: the page is pulled again.</returns>
    private async Task<bool> FetchAsync(Key key)
    {
        var repairs = 0;
        while (true)
        {
            var epoch = terms.Epoch;
            var read = new Request.Read(key, ClearEpochs.Of(key, epoch), Ballot.None);
            var answer = await AskAsync(new PeerRequest.Protocol(read));
            switch ((answer as PeerReply.Protocol)?.Reply)
            {
                case Reply.ReadAnswer held:
                    if (CopyOf(key, held) is not { } copy) return true;
                    if (await TryStoreAsync(copy, provenSince: null) is { } isStored) return isStored;
                    // Fetch the repaired entry like any other, because its accept may not have reached this replica.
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
    /// Stores an entry that was fetched from the peer. If a higher promise refuses it, the key needs a repair: a new
    /// proposal of its current entry (rule R32).
    /// </summary>
    /// <param name="provenSince">See <see cref="ReplicaWork.ProvenSince"/>; null unless known to be chosen.</param>
    /// <returns>True if catch-up may move on, false if it must try again, and null if the key needs a repair.</returns>
    private async Task<bool?> TryStoreAsync(Request.Accept copy, int? provenSince)
    {
        Interlocked.Add(ref _fetchedBytes, copy.Entry.Bytes);
        // The peer is about to erase this tombstone too. Storing or repairing it would bring it back.
        if (replica.Erasures.Covers(copy)) return true;
        var reply = provenSince is { } generation
            ? await replica.LearnAsync(copy, _configuration, generation)
            : await HandleCopyAsync(copy);
        // The repair must propose above the promise, or this replica would refuse its accept as well.
        if (reply is Reply.Rejected rejected) terms.Observe(rejected.Promised);
        return reply switch
        {
            Reply.Acceptance or Reply.StaleEpoch => true,
            Reply.Rejected => Held(copy.Key) >= copy.Ballot || replica.Erasures.Covers(copy) ? true : null,
            // A delete must not be skipped: it may be what makes room.
            Reply.Unreachable { IsDiskFull: true } when !copy.Entry.IsVacant => _isSkipping = true,
            _ => false,
        };
    }

    private Task<Reply> HandleCopyAsync(Request request) => replica.HandleCopyAsync(request, _configuration);

    private Task<PeerReply> AskAsync(PeerRequest request) =>
        link.AskAsync(request with { ConfigurationEpoch = _configuration });
}
