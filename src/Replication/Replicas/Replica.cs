using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Replicas;

/// <summary>
/// This node's Paxos acceptor and its store. One writer thread commits the waiting requests in a bounded batch and then
/// replies (group commit). Requests that change nothing are answered immediately, from committed state.
/// </summary>
internal sealed class Replica : IDisposable
{
    /// <summary>The most requests in one commit. It bounds how long the first of them waits for its reply.</summary>
    private const int MaxBatch = 4096;

    /// <summary>
    /// The size at which a commit stops taking requests. With busy CPUs, copying much more can take so long that the
    /// disk seems to hang.
    /// </summary>
    private const long FullBatchBytes = Limits.CommitBytes / 4;

    /// <summary>
    /// The most scans that run in parallel. It is low because a scan, unlike a single-row fetch, also keeps a core
    /// busy.
    /// </summary>
    private const int ParallelScans = 8;

    /// <summary>The time limit of a scan, which equals the time that a peer waits for the answer.</summary>
    private static readonly TimeSpan ScanTimeout = TimeSpan.FromSeconds(30);

    internal static readonly Reply.Unreachable DiskTooSlow = new("The replica's disk did not complete a read in time.");

    /// <summary>The reply to an accept that <see cref="FullDiskRules"/> refuses for lack of disk space.</summary>
    internal static readonly Reply.Unreachable DiskFull =
        new("The replica's disk is nearly full.") { IsDiskFull = true };

    private static readonly Reply.Unreachable QueueFull = new("The replica's queue is full.");
    private static readonly Reply.Unreachable Stopped = new("The replica has stopped.");
    private static readonly Reply.Unreachable OtherConfiguration = new(
        "The replica is in another configuration of the cluster.");

    private readonly IAcceptorStore _store;
    private readonly Action<Exception> _fatal;
    private readonly CommitMonitor? _commits;
    private readonly Action<StoreBatch> _commit;
    private readonly ReplicaQueue _queue;
    private readonly ColdRequests _cold;
    private readonly IWriterThread _writer;

    /// <summary>
    /// Whether the disk had already lost its vote when it was opened. Damage to such a disk does not stop the node.
    /// </summary>
    private readonly bool _isLost;

    /// <summary>The work in the current commit, with the replies to send once the commit is durable.</summary>
    private readonly List<(ReplicaWork Work, Reply Reply)> _replies = [];

    /// <summary>The pauses for backups that begin after the current commit. Only the writer thread uses them.</summary>
    private readonly Queue<CommitHold> _holds = new();
    private long _commitsBegun;
    private long _policyVersion;
    private int _failed;
    private int _disposed;

    /// <param name="fatal">
    /// Called once when the store fails: the process must end, since a second sync may report success for lost pages.
    /// From then on every request is answered as unreachable.
    /// </param>
    public Replica(IAcceptorStore store, Action<Exception> fatal)
#pragma warning disable RS0030 // a replica without a node reads on its callers' threads, and times nothing out
        : this(store, fatal, name => new WriterThread(name), commits: null, TimeProvider.System, read => read())
#pragma warning restore RS0030
    {
    }

    /// <param name="commits">Times the commits; null if they are not timed.</param>
    /// <param name="offload">See <see cref="INodeEnvironment.Offload"/>.</param>
    internal Replica(
        IAcceptorStore store, Action<Exception> fatal, Func<string, IWriterThread> newThread, CommitMonitor? commits,
        TimeProvider time, Action<Action> offload)
    {
        _store = store;
        _commit = store.Commit;
        _fatal = fatal;
        _commits = commits;
        Node = store.Identity.Node;
        _isLost = store.Loss is not null;
        _writer = newThread($"store {Node}");
        _queue = new(_writer);
        Snapshots = new(this);
        Rows = new(store, Fail, time, offload);
        Scans = new(ParallelScans, ScanTimeout, time, offload);
        _cold = new(Node, _queue, Rows, IsCold);
        Held = new(_queue, _cold);
        if (!_isLost && TryReadRow(PolicyTable.Key, out var policies)) _policyVersion = VersionOf(policies);
        _writer.Start(Run);
    }

    /// <summary>Raised on the writer thread before a batch is committed, so that handlers can piggyback data.</summary>
    internal event Action<StoreBatch>? Committing;

    /// <summary>Raised on the writer thread after a batch is committed and its replies are sent.</summary>
    internal event Action<StoreBatch>? Committed;

    public NodeId Node { get; }

    public IAcceptorStore Store => _store;

    /// <summary>
    /// Whether the voters that have disk space are too few for a majority. A full replica then still helps to finish
    /// the writes that have begun.
    /// </summary>
    internal Func<bool> HasNoMajorityRoom { get; init; } = () => false;

    /// <summary>The runs of deleted keys that scans of this replica skip.</summary>
    internal DeletedRuns Runs { get; } = new();

    /// <summary>
    /// The operation ids that no longer fit into the entries of busy keys, kept for a while to recognize retries.
    /// </summary>
    internal DroppedIds DroppedIds { get; } = new();

    internal RecentErasures Erasures { get; } = new();

    internal PreparedTerms Prepared { get; } = new();

    internal ReplicaSnapshots Snapshots { get; }

    internal HeldRequests Held { get; }

    internal RowFetcher Rows { get; }

    /// <summary>Runs reads of many rows, on separate threads so that they do not delay single-row fetches.</summary>
    internal DiskReads Scans { get; }

    /// <summary>
    /// How long a listing's scan may be queued, so that the listing can still finish in time; null for the usual limit.
    /// </summary>
    internal TimeSpan? MaxScanDelay { get; init; }

    internal LargeTraffic LargeTraffic { get; } = new();

    /// <summary>
    /// An approximate count of consensus requests, which shows whether any arrived between two readings. Concurrent
    /// increments may be lost.
    /// </summary>
    internal int Requests { get; private set; }

    /// <summary>The number of commits begun. It is incremented before any effect of a commit is visible.</summary>
    internal long CommitsBegun => Interlocked.Read(ref _commitsBegun);

    /// <summary>
    /// The version of the history policies that this replica accepted last. It is cached for the replies to pings (rule
    /// R132).
    /// </summary>
    internal long PolicyVersion => Volatile.Read(ref _policyVersion);

    /// <summary>The number of requests waiting for the next commit.</summary>
    internal int Waiting => _queue.Length;

    /// <summary>
    /// An approximate count of requests from proposers and readers, which shows how busy clients keep the replica.
    /// </summary>
    internal long Served { get; set; }

    private bool HasFailed => Volatile.Read(ref _failed) != 0;

    /// <summary>
    /// Handles a consensus request as an acceptor. Replies once the state that the reply describes is on disk
    /// (rule R5). Never throws.
    /// </summary>
    /// <param name="configuration">The sender's configuration epoch; a mismatch is rejected (rule R45).</param>
    public void Handle(Request request, long configuration, Action<Reply> reply) =>
        Handle(request, configuration, new ReplyCallback(reply));

    /// <inheritdoc cref="Handle(Request, long, Action{Reply})"/>
    internal void Handle(Request request, long configuration, IReplyReceiver receiver, bool isCopy = false)
    {
        Requests++;
        if (request is Request.Accept accept) LargeTraffic.Add(accept.Entry.Value);
        if (AnswerOrEnqueue(request, configuration, receiver, isCopy) is { } answer) receiver.Receive(Node, answer);
    }

    /// <summary>
    /// Handles accepts as <see cref="Handle(Request, long, Action{Reply})"/> does, but queues them together so that
    /// they share a commit. Replies once, when the last of them has its reply.
    /// </summary>
    internal void HandleAll(IReadOnlyList<Request.Accept> accepts, long configuration, Action<Reply[]> reply)
    {
        var replies = new Reply[accepts.Count];
        var left = replies.Length;
        Requests += left;
        ReplicaWork[] all =
        [
            .. accepts.Select((accept, i) => new ReplicaWork(accept, configuration, new ReplyCallback(answer =>
            {
                replies[i] = answer;
                if (Interlocked.Decrement(ref left) == 0) reply(replies);
            }), null)),
        ];
        if (all.Length > 0 && !HasFailed && _queue.TryAddAll(all)) return;
        Array.Fill(replies, HasFailed ? Stopped : QueueFull);
        reply(replies);
    }

    /// <summary>Lets a callback add data to the next commit. The callback runs on the writer thread.</summary>
    /// <returns>
    /// Completes when the commit is on disk. Fails with an IOException if the queue is full, the replica has stopped,
    /// or the commit fails. In the last case the data may still be on disk after a restart.
    /// </returns>
    public Task AmendAsync(Action<StoreBatch> amend)
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        if (!_queue.TryAdd(new(null, 0, new ReplyCallback(Complete), amend))) Complete(QueueFull);
        return done.Task;

        void Complete(Reply reply)
        {
            if (reply is Reply.Unreachable lost) done.TrySetException(new IOException(lost.Reason));
            else done.TrySetResult();
        }
    }

    /// <summary>Pauses the writer after its next commit. Exactly one of the two functions is called.</summary>
    internal void Hold(Action<CommitHold> began, Action<string> refused)
    {
        if (!_queue.TryAdd(new(null, 0, new ReplyCallback(Complete), _ => { }))) Complete(QueueFull);

        void Complete(Reply reply)
        {
            if (reply is Reply.Unreachable lost) refused(lost.Reason);
            else _holds.Enqueue(new(this, _queue, began));
        }
    }

    /// <summary>Reads the key's local entry in the current clear epoch. It may never have been chosen.</summary>
    public EntryHint? ReadLocal(Key key)
    {
        while (true)
        {
            var entry = _store.Read(key)?.Entry;
            var epoch = ClearEpochs.Of(key, _store.State.Epoch);
            if (entry is null || entry.Epoch <= epoch) return entry?.Epoch == epoch ? new(entry) : null;

            // The row is ahead of the state only until its commit is published, unless a damaged log lost the clear.
            if (_isLost) return null;
        }
    }

    /// <summary><see cref="ReadLocal"/>, but also null if the store has failed or is closed.</summary>
    internal EntryHint? TryReadLocal(Key key) => TryRead(_ => ReadLocal(key));

    /// <summary>
    /// Reads the committed row of the key, with its ballots; null when it is absent. Only a majority's ballots can
    /// prove its entry chosen: code that does not compare them uses <see cref="ReadLocal"/>.
    /// </summary>
    /// <returns>False when the store has failed or is closed: then nothing is known.</returns>
    internal bool TryReadRow(Key key, out Register? row)
    {
        row = null;
        try
        {
            if (HasFailed) return false;
            row = _store.Read(key);
            return true;
        }
        catch (Exception e)
        {
            Fail(e);
            return false;
        }
    }

    /// <summary>Reads from the store on the thread of the caller.</summary>
    /// <returns>Null when the store has failed or is closed.</returns>
    public T? TryRead<T>(Func<IAcceptorStore, T?> read) where T : class
    {
        try
        {
            return HasFailed ? null : read(_store);
        }
        catch (Exception e)
        {
            Fail(e);
            return null;
        }
    }

    public void Dispose()
    {
        if (Interlocked.Exchange(ref _disposed, 1) != 0) return;
        _queue.Close();
        _writer.Join();
        _writer.Dispose();
        Snapshots.Dispose();
        if (HasFailed || _store is not RocksStore disk) _store.Dispose();
        else if (disk.FlushAndClose(RocksStore.LongestStop) is { } hang) _fatal(hang);
    }

    /// <summary>Handles a request from catch-up, and returns the reply as a task.</summary>
    internal Task<Reply> HandleCopyAsync(Request request, long configuration)
    {
        var done = new TaskCompletionSource<Reply>(TaskCreationOptions.RunContinuationsAsynchronously);
        Handle(request, configuration, new ReplyCallback(reply => done.TrySetResult(reply)), isCopy: true);
        return done.Task;
    }

    /// <summary>
    /// Stores an entry that a majority was seen to hold, even if this replica has promised a higher ballot (rule R147).
    /// </summary>
    /// <param name="provenSince">See <see cref="ReplicaWork.ProvenSince"/>.</param>
    internal Task<Reply> LearnAsync(Request.Accept chosen, long configuration, int provenSince)
    {
        var done = new TaskCompletionSource<Reply>(TaskCreationOptions.RunContinuationsAsynchronously);
        var receiver = new ReplyCallback(reply => done.TrySetResult(reply));
        var work = new ReplicaWork(chosen, configuration, receiver, null) { IsCopy = true, ProvenSince = provenSince };
        if (HasFailed) done.SetResult(Stopped);
        else if (!_queue.TryAdd(work)) done.SetResult(QueueFull);
        return done.Task;
    }

    /// <summary>Stores many accepts from catch-up, in the order of their keys. They share a commit.</summary>
    /// <returns>False if one was refused.</returns>
    internal Task<bool> AcceptAllAsync(IReadOnlyList<Request.Accept> accepts, long configuration)
    {
        var done = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        var left = accepts.Count;
        var isWhole = true;
        var receiver = new ReplyCallback(reply => // on the thread of the writer
        {
            isWhole &= reply is Reply.Acceptance;
            if (--left == 0) done.SetResult(isWhole);
        });
        var work = new ReplicaWork(null, configuration, receiver, null) { IsCopy = true, IsSorted = true };
        ReplicaWork[] all = [.. accepts.Select(accept => work with { Request = accept })];
        return !HasFailed && _queue.TryAddAll(all) ? done.Task : Task.FromResult(false);
    }

    /// <summary>Answers a request from committed state if possible, and otherwise queues it.</summary>
    /// <param name="isFetched">Whether the row was already fetched once; if so, it is not fetched again.</param>
    /// <returns>The reply; null if it follows later, after a commit or a fetch.</returns>
    private Reply? AnswerOrEnqueue(
        Request request, long configuration, IReplyReceiver receiver, bool isCopy, bool isFetched = false)
    {
        try
        {
            if (HasFailed) return Stopped;

            // A sender in another configuration would count the reply toward a majority of the wrong voters (rule R45).
            // The writer may store a new configuration during the read, so the check is repeated afterward.
            if (_store.ConfigurationEpoch != configuration) return OtherConfiguration;
            if (TryAnswerWithoutCommit(request, isFetched, out var cold) is { } answer)
                return _store.ConfigurationEpoch == configuration ? answer : OtherConfiguration;
            if (cold is not null)
            {
                AnswerAfterFetch(cold, configuration, receiver);
                return null;
            }
        }
        catch (Exception e)
        {
            Fail(e);
            return Stopped;
        }
        return _queue.TryAdd(new(request, configuration, receiver, null) { IsCopy = isCopy }) ? null : QueueFull;
    }

    private void AnswerAfterFetch(Request.OfKey read, long configuration, IReplyReceiver receiver) =>
        Rows.Fetch(read.Key, isFetched =>
        {
            var answer = isFetched
                ? AnswerOrEnqueue(read, configuration, receiver, isCopy: false, isFetched)
                : DiskTooSlow;
            if (answer is not null) receiver.Receive(Node, answer);
        });

    /// <summary>
    /// Answers a request that changes nothing, such as a read, from committed state. Returns null if it needs a commit
    /// or a fetch.
    /// </summary>
    /// <param name="cold">The request, if it needs no commit but its row must be fetched first; otherwise null.</param>
    private Reply? TryAnswerWithoutCommit(Request request, bool isFetched, out Request.OfKey? cold)
    {
        cold = null;
        if (request is not (Request.Read or Request.Confirm or Request.AskEpoch)) return null;
        while (true)
        {
            var state = _store.State;

            // A newer clear epoch must be synced before the reply, or a crash could bring cleared keys back (rule R22).
            if (request.Epoch > state.Epoch) return null;
            if (TryAnswerFromMemory(state, request) is { } known && _store.State == state) return known;
            if (!isFetched && request is Request.OfKey read && Rows.IsCold(read.Key))
            {
                cold = read;
                return null;
            }
            Register? row = request is Request.OfKey ofKey ? _store.Read(ofKey.Key) : null;
            LargeTraffic.Add(row?.Entry?.Value);

            // A commit between the two reads could pair an erased row with the old floor, or a new entry with the old
            // clear epoch. The reply would then hide a promise or an entry, so read both again.
            var isConsistent = _store.State == state && (row?.Entry?.Epoch ?? 0) <= state.Epoch;
            if (isConsistent) return Acceptor.On(state, row, request).Reply;
        }
    }

    /// <summary>
    /// Answers a read without loading the row, if the reader already has this replica's entry and so needs only its
    /// ballot; otherwise returns null. The acceptor would give the same reply.
    /// </summary>
    private Reply? TryAnswerFromMemory(ReplicaState state, Request request) =>
        request is Request.Read { Known: { IsNone: false } known, WithPromise: false } read
        && request.Epoch == ClearEpochs.Of(read.Key, state.Epoch)
        && _store.IsKnownToHold(read.Key, known, request.Epoch)
            ? new Reply.ReadAnswer(known, null)
            : null;

    /// <summary>The loop of the writer thread. When it ends, all unanswered requests are refused.</summary>
    private void Run()
    {
        try
        {
            while (_queue.Take() is { } taken)
                while (taken.Count > 0 || _cold.HasFetched)
                    CommitBatch(taken);
        }
        catch (Exception e)
        {
            Fail(e);
        }
        foreach (var (work, _) in _replies) work.Receiver.Receive(Node, Stopped);
        foreach (var work in _queue.End().Concat(_cold.All).Concat(Held.All)) work.Receiver.Receive(Node, Stopped);
    }

    /// <summary>
    /// Performs one group commit: applies waiting requests to a batch in memory, syncs the batch, and then replies.
    /// </summary>
    private void CommitBatch(Queue<ReplicaWork> taken)
    {
        var batch = new StoreBatch();
        batch.Rows.EnsureCapacity(Math.Min(taken.Count, MaxBatch));
        var state = _store.State;
        var bytes = 0L;
        while (_replies.Count < MaxBatch && bytes < FullBatchBytes && Held.TryTake(taken, out var work))
        {
            bytes += work.Bytes;
            _replies.Add((work, Stopped)); // it is answered even if the commit fails
            work.Amend?.Invoke(batch);
            Reply answer = work.Request is null ? Reply.Acceptance.Instance : Apply(work, work.Request);
            _replies[^1] = (work, answer);
        }
        if (_replies.Count == 0) return; // all requests wait for their rows

        // The clear epoch and the floors go into the same commit as the rows. Otherwise a crash could forget an epoch
        // that was acknowledged, or the promise of an erased row (rules R22 and R27).
        if (state != _store.State) batch.State = state;
        if (batch.Rows.TryGetValue(PolicyTable.Key, out var policies))
            Volatile.Write(ref _policyVersion, VersionOf(policies));
        if (!batch.IsEmpty) Committing?.Invoke(batch);

        // After a clear, a sweep deletes the old rows in one step. Planning it raises this batch's floors above those
        // rows, so it must precede the commit, or their promises would be lost (rule R65).
        var sweep = Sweep.Plan(_store, batch);

        // Reply only after the sync. A proposer must not count a promise or an acceptance that a crash could still undo
        // (rule R5).
        if (!batch.IsEmpty) Commit(batch);
        foreach (var (work, reply) in _replies) work.Receiver.Receive(Node, reply);
        Runs.Committed(batch);
        _commits?.Answered(_replies.Count);
        _replies.Clear();
        _queue.Release(bytes);

        // The sweep keeps only system keys and the rows of this batch. If another commit came first, the sweep would
        // delete its rows (rule R65).
        if (sweep is not null) Commit(sweep);
        Committed?.Invoke(batch);

        // A backup pauses the writer here, between commits, so that the snapshots of a majority show the same instant
        // (rule R79).
        while (_holds.TryDequeue(out var hold)) hold.Wait();

        Reply Apply(ReplicaWork work, Request request)
        {
            // The voters may have changed while the request was queued, even within this batch. Its sender would count
            // the reply toward a majority of the wrong voters (rule R45).
            var epoch = batch.Configuration?.ConfigurationEpoch ?? _store.ConfigurationEpoch;
            if (epoch != work.ConfigurationEpoch) return OtherConfiguration;
            var key = (request as Request.OfKey)?.Key;
            var row = request is Request.OfKey ofKey ? RowOf(batch, ofKey, work) : null;
            if (_store.Room >= DiskRoom.Full && _store.Room >= FullDiskRules.RefusedFrom(work, row, HasNoMajorityRoom))
                return DiskFull;

            var step = Learnable(work) is { } chosen
                ? Acceptor.Learn(state, row, chosen)
                : Acceptor.On(state, row, request);
            state = step.State;
            Prepared.Note(request);

            // Remember the erasure, or a copy that catch-up fetched earlier could bring the key back (rule R147).
            if (request is Request.Erase erase && step.Row is null && row?.Entry?.Epoch == erase.Epoch)
                Erasures.Add(erase.Key, erase.Epoch, row.Accepted);
            if (key is { } changed && !IsUnchanged(row, step.Row)) batch.Rows[changed] = step.Row;

            // Listings skip runs of deleted keys. They would miss the new value unless its key leaves its run before
            // the commit (rule R64).
            if (request is Request.Accept m && MayGainValue(row, step.Row, m.Epoch)) Runs.Storing(m.Key);

            // An entry keeps only its latest operation ids. Remember the older ones, so that a late retry can still get
            // its first result (rule R70).
            if (request is Request.Accept accept) DroppedIds.Add(row, accept);
            return step.Reply;
        }
    }

    /// <summary>
    /// The accept in this work if it is known to be chosen, and so may be stored despite a higher promise; otherwise
    /// null. Also null if the key may have been erased since the peers were asked: only the ordinary accept rule then
    /// keeps the old value from coming back (rule R147).
    /// </summary>
    private Request.Accept? Learnable(ReplicaWork work) =>
        work is { ProvenSince: > 0, Request: Request.Accept copy } && !Erasures.MayCover(copy, work.ProvenSince)
            ? copy
            : null;

    private static long VersionOf(Register? policies) => policies?.Entry?.RevisionOfValue ?? 0;

    private void Commit(StoreBatch batch)
    {
        Interlocked.Increment(ref _commitsBegun);
        if (_commits is null) _commit(batch);
        else _commits.Run(_commit, batch);
    }

    /// <summary>The row to which the writer applies a request: from this batch, or else the committed one.</summary>
    private Register? RowOf(StoreBatch batch, Request.OfKey request, ReplicaWork work)
    {
        if (batch.Rows.TryGetValue(request.Key, out var row)) return row;
        if (work.IsCopy) return _store.ReadToCopy(request.Key, work.IsSorted);
        return BallotToOverwrite(request) is { } replaced
            ? _store.ReadToOverwrite(request.Key, replaced, request.Epoch)
            : _store.Read(request.Key);
    }

    /// <summary>Whether <see cref="RowOf"/> would wait for the disk.</summary>
    private bool IsCold(Request.OfKey request, ReplicaWork work)
    {
        // Sorted copies are never deferred: they fill a disk that owns no keys yet, and one lookup serves many.
        if (work.IsSorted) return false;
        return !work.IsCopy && BallotToOverwrite(request) is { } replaced
            ? !_store.IsInMemoryToOverwrite(request.Key, replaced, request.Epoch)
            : !_store.IsInMemory(request.Key);
    }

    /// <summary>
    /// The ballot of a row that the request may overwrite without reading it (rule R67); null if the row must be read.
    /// A full disk needs the row's revision to decide on an accept, and a busy key needs its operation ids.
    /// </summary>
    private Ballot? BallotToOverwrite(Request.OfKey request)
    {
        if (request is not Request.Accept accept) return null;
        if (_store.Room != DiskRoom.Ample || DroppedIds.IsBusy(accept.Entry)) return null;
        return accept.Replaces.IsNone ? accept.Ballot.Previous() : accept.Replaces;
    }

    /// <summary>Whether the key had no unlocked value, and now gets an entry that listings must examine.</summary>
    private static bool MayGainValue(Register? before, Register? after, long epoch) =>
        after?.Entry is { IsVacant: false } && !before.HasValueIn(epoch);

    private static bool IsUnchanged(Register? a, Register? b) =>
        a?.Promised == b?.Promised && a?.Accepted == b?.Accepted && ReferenceEquals(a?.Entry, b?.Entry);

    /// <summary>
    /// Reports a failure of the store, which ends the process. A read after the replica was closed is ignored. If a
    /// disk that has already lost its vote is damaged, the node continues without reading it.
    /// </summary>
    internal void Fail(Exception e)
    {
        if (e is ObjectDisposedException && _queue.IsClosed) return;
        var isKnown = _isLost && e is StoreException { IsDamage: true };
        if (Interlocked.Exchange(ref _failed, 1) == 0 && !isKnown) _fatal(e);
    }
}
