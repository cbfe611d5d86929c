using System.Text;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace OrleansKv.Engine;

/// <summary>
/// The entry point to a node's store for all front ends. It checks permissions, key names and capacity in the same way
/// for each. The operations in the Operations and Drafts folders are built on it.
/// </summary>
/// <remarks>A canceled change may have taken effect.</remarks>
/// <param name="time">The clock, whose time of day is the one by which keys expire (rule R46).</param>
/// <param name="system">
/// The store that holds the access tokens. If null, as in a cluster without TLS, everything is allowed.
/// </param>
internal sealed class StoreEngine(
    INodeStore store, IWatchable watches, OperationIdAllocator ids, LimitOptions options, TimeProvider time,
    ISystemStore? system = null, ILogger? audit = null) : IDisposable
{
    private static readonly Refusal Overloaded = new Refusal.Overloaded();

    /// <summary>This node's configured limits, which may be lower than the storage format's but not higher.</summary>
    public LimitOptions Options { get; } =
        options.Problem() is { } problem ? throw new ArgumentException(problem, nameof(options)) : options;

    public TimeProvider Time => time;

    public OperationIdAllocator Ids => ids;

    public Admission Admission { get; } = new(options, time);

    public ReaderPace Readers => field ??= new(Admission, Options, time);

    public AccessControl Access { get; } = new(system, time, new(audit ?? NullLogger.Instance, time));

    public AuditLog Audit => Access.Audit;

#pragma warning disable RS0030 // which calls are sampled decides nothing
    public KeySampler Sampler { get; } = new(time, Random.Shared);
#pragma warning restore RS0030

    /// <summary>
    /// Appends to sequences. All front ends use this one writer, so that their pushes can share transactions.
    /// </summary>
    public SequenceWriter Sequences => field ?? Interlocked.CompareExchange(ref field, new(this), null) ?? field;

    /// <summary>Hands out the jobs of queues, and keeps the claims that wait for one.</summary>
    public ClaimDispatcher Claims => field ?? Interlocked.CompareExchange(ref field, new(this), null) ?? field;

    /// <summary>
    /// The underlying store, without any checks, for the engine's operations that work with stored key names.
    /// </summary>
    internal INodeStore Store => store;

    /// <summary>Validates a key name for this caller. Permissions are checked later, when the key is used.</summary>
    /// <param name="mustExist">
    /// True for a read or delete, which may name a legacy key: one below the reserved "_/" that the first release
    /// accepted.
    /// </param>
    public Result<Key> KeyOf(Caller caller, string name, bool mustExist)
    {
        if (!Key.TryCreateExisting(name, out var key, out var error)) return new Refusal.NotAKey(name, error);
        return RefusalOf(caller, key, mustExist) is { } refusal ? refusal : key;
    }

    public int MaxValueBytes(Caller caller) => caller.Rules.HasNodeLimits ? Options.MaxValueBytes : Limits.ValueBytes;

    /// <summary>Checks the length of a value against the caller's limit.</summary>
    /// <returns>The refusal; null if the length is allowed.</returns>
    public Refusal? RefusalOfLength(Caller caller, long bytes) =>
        MaxValueBytes(caller) is var limit && bytes > limit ? new Refusal.ValueTooLong(limit) : null;

    public async ValueTask<Result<ReadResult>> GetAsync(
        Caller caller, Key key, Consistency consistency, CancellationToken cancellation)
    {
        // A settled read writes to the disks, and can abort another client's transaction.
        var role = consistency == Consistency.Settled ? Role.Write : Role.Read;
        if ((caller.Lacks(role, key.Text) ?? RefusalOf(caller, key, mustExist: true)) is { } refusal) return refusal;
        var stored = Sampled(caller, key, isWrite: false);
        var read = await store.GetAsync(stored, consistency, UntilEnd(caller, cancellation));
        return read is ReadResult.Unavailable { IsOverloaded: true } ? Overloaded : read;
    }

    /// <summary>Validates a change of one key, and applies it.</summary>
    /// <param name="change">The change. It gets a new operation id if it has none.</param>
    public ValueTask<Result<Outcome>> ChangeAsync(
        Caller caller, Key key, Change change, CancellationToken cancellation)
    {
        if (RefusalOf(caller, key, change) is { } refusal)
            return MayHaveBeenApplied(caller, key, change)
                ? FindEarlierAsync(caller, key, change, refusal, cancellation)
                : new(refusal);
        if (change.Id == default) change = change with { Id = ids.Next() };
        if (caller.Rules.HasNodeLimits && change.Operation.Grows) change = change.LimitedTo(Options.MaxValueBytes);
        return ApplyAsync(caller, key, change, cancellation);
    }

    /// <summary>
    /// Applies validated changes of different keys together, as far as the store can. See
    /// <see cref="INodeStore.ChangeManyAsync"/>.
    /// </summary>
    internal async ValueTask<Outcome?[]> ChangeManyAsync(
        Caller caller, List<(Key Key, Change Change)> all, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        var bytes = all.Sum(one => one.Change.Value?.Bytes.Length ?? 0);
        using var place = caller.Rules.WaitsForRoom ? await Admission.PlaceAsync(bytes, caller.Client) : null;
        if (caller.Rules.WaitsForRoom && place is null) return new Outcome?[all.Count];
        var started = time.GetTimestamp();
        var outcomes = await store.ChangeManyAsync(
            all.ConvertAll(one => (Stored(caller, one.Key), one.Change)), caller.Arrival);
        foreach (var ((key, _), outcome) in all.Zip(outcomes))
            if (outcome is not null)
                Sampled(caller, key, isWrite: true);
        if ((place is not null || caller.Reservation is not null) && outcomes.Any(outcome => outcome is not null))
            Admission.Measured(started, bytes);
        return outcomes;
    }

    /// <inheritdoc cref="INodeStore.Grace"/>
    public TimeSpan Grace => store.Grace;

    /// <summary>
    /// Runs a transaction, after checking its limits and the permission for every key. The plan's callback must itself
    /// validate the values that it writes, as Transactions and DraftTransaction do.
    /// </summary>
    /// <param name="plan">
    /// The plan, with the keys as the caller names them. It gets a new operation id if it has none.
    /// </param>
    /// <returns>See <see cref="INodeStore.TransactAsync"/>.</returns>
    public async ValueTask<Result<Outcome>> TransactAsync(
        Caller caller, TransactionPlan plan, CancellationToken cancellation)
    {
        if (plan.Keys.Count > Limits.LargeTransactionKeys) return new Refusal.TooManyKeys(plan.Keys.Count);
        foreach (var (i, key) in plan.Keys.Index())
            if ((caller.Lacks(plan.MayWrite.Contains(i) ? Role.Write : Role.Read, key.Text)
                ?? RefusalOf(caller, key, mustExist: true)) is { } refusal)
                return refusal;
        if (plan.Keys.Count == 0)
        {
            await plan.Decide([], new(time.GetUtcNow().ToUnixTimeMilliseconds()));
            return new Outcome.Committed(0, false);
        }
        using var turn =
            plan.Keys.Count > Limits.SmallTransactionKeys ? Admission.EnterLarge(plan.MayWrite.Count > 0) : null;
        if (turn is not null)
        {
            if (!await turn.Task.WaitAsync(cancellation))
                return new Outcome.NotApplied(
                    "Too many large transactions are waiting at this node: send fewer at a time.");
            if (Admission.IsStopping) return new Outcome.NotApplied("The node is stopping: use another node.");
            cancellation = CancellationToken.None; // it runs on if its client leaves, so it keeps its turn
        }
        var needsRoom = caller.Rules.WaitsForRoom && plan.MayWrite.Count > 0;
        using var place = needsRoom ? await Admission.PlaceAsync(0, caller.Client) : null;
        if (needsRoom && place is null) return Overloaded;
        var stored = plan with
        {
            Keys = caller.Application is null ? plan.Keys : [.. plan.Keys.Select(key => Stored(caller, key))],
            MoreKeys = plan.MoreKeys is { } more ? Stored(caller, more) : null,
            Identity = plan.Identity.Id == default ? plan.Identity with { Id = ids.Next() } : plan.Identity,
            MaxReadBytes = Math.Max(Options.MaxBatchAnswerBytes, Limits.ValueBytes),
        };
        for (var i = 0; i < stored.Keys.Count; i++) Sampler.Record(stored.Keys[i], plan.MayWrite.Contains(i));
        var started = time.GetTimestamp();
        var result = await store.TransactAsync(stored, caller.Arrival, UntilEnd(caller, cancellation));
        // A large transaction is slow on an idle node too, so its time says nothing about the load.
        if (turn is null && (place ?? caller.Reservation?.Place) is not null) Admission.Measured(started, 0);
        return result is Outcome.NotApplied { Cause: Cause.Overloaded } ? Overloaded : result;
    }

    /// <inheritdoc cref="IKeyValueStore.ClearAsync"/>
    public async ValueTask<Result<Outcome>> ClearAsync(
        Caller caller, long revisionFloor, CancellationToken cancellation)
    {
        if (AdmitClear(caller) is { } refusal) return refusal;
        if (caller.Command is not { } command) return await store.ClearAsync(revisionFloor, cancellation);

        // All attempts clear the same epoch, so none deletes what was written after another (rules R24 and R183).
        if (command.Version is { } claimed && revisionFloor == 0)
            return await command.ClaimAsync(claimed) ?? await store.ClearEpochAsync(claimed, cancellation);
        var current = await store.BeginClearAsync(cancellation);
        if (current is not Outcome.Committed { Revision: var epoch }) return current;
        if (await command.ClaimAsync(epoch) is { } denied) return denied;

        // A floor must be raised in the round that reads the epoch (rule R42).
        return revisionFloor == 0
            ? await store.ClearEpochAsync(epoch, cancellation)
            : await store.ClearAsync(revisionFloor, cancellation);
    }

    /// <summary>Returns the receipt of a command, not read yet; null if the store keeps none.</summary>
    public CommandReceipt? ReceiptOf(OperationId command) => store.Commands is { } all ? new(all, command) : null;

    /// <inheritdoc cref="INodeStore.BeginClearAsync"/>
    public async ValueTask<Result<Outcome>> BeginClearAsync(Caller caller, CancellationToken cancellation) =>
        RefusalOfClear(caller) is { } refusal ? refusal : await store.BeginClearAsync(cancellation);

    /// <inheritdoc cref="INodeStore.ClearEpochAsync"/>
    public async ValueTask<Result<Outcome>> ClearEpochAsync(
        Caller caller, long epoch, CancellationToken cancellation) =>
        AdmitClear(caller) is { } refusal ? refusal : await store.ClearEpochAsync(epoch, cancellation);

    /// <summary>Lists one page of keys. The page may be shorter than the limit even if more keys follow.</summary>
    public async ValueTask<Result<ListResult>> ListAsync(Caller caller, ListQuery query, CancellationToken cancellation)
    {
        if (query.IsSnapshot) return await this.ListSnapshotAsync(caller, query, cancellation);
        if (RefusalOfPrefix(caller, query.Prefix) is { } refusal) return refusal;
        // Listing one key costs no more than a read, so all workers of a queue may ask at the same time.
        var needsPermit = query.Limit > 1;
        if (needsPermit && !await caller.TryListAsync(query.Limit, cancellation)) return Overloaded;
        // Without a reservation, the caller counts toward the listing limit only while this page is read.
        var ownsPermit = caller.Reservation is null && caller.Rules.WaitsForRoom;
        if (ownsPermit
            && !await Admission.Listings.EnterAsync(Flow.OfListing(caller.Client, query.Limit), cancellation))
            return Overloaded;
        try
        {
            var page = await PageAsync(query);
            if (query.Mode == ListMode.Next)
                return await new NestedSequences(query, PageAsync, name => IsSequenceAsync(caller, name, cancellation))
                    .SkipAsync(page);
            return SequencePages.MayHaveGap(query, page) && await IsSequenceAsync(caller, query.Prefix, cancellation)
                ? await SequencePages.FillGapsAsync(query, page, PageAsync)
                : page;
        }
        finally
        {
            if (ownsPermit) Admission.Listings.Leave();
        }

        ValueTask<ListResult> PageAsync(ListQuery asked) => ListUncheckedAsync(caller, asked, cancellation);
    }

    /// <summary>Lists one page of the caller's keys, without checks, admission or the order of sequences.</summary>
    internal async ValueTask<ListResult> ListUncheckedAsync(
        Caller caller, ListQuery query, CancellationToken cancellation)
    {
        if (caller.Application is null) return await store.ListAsync(query, cancellation);
        var range = new ApplicationRange(caller.Application);
        return range.Plain(await store.ListAsync(range.Stored(query), cancellation));
    }

    /// <summary>
    /// Opens a watch. Permissions are checked only now, so a front end that keeps the watch open must recheck them with
    /// <see cref="Access"/>.
    /// </summary>
    public async ValueTask<Result<WatchOpening>> WatchAsync(
        Caller caller, WatchQuery query, CancellationToken cancellation)
    {
        if (RefusalOfPrefix(caller, query.Prefix) is { } refusal) return refusal;
        if (query.Problem is { } problem) return new Refusal.Invalid(problem);
        if (caller.Application is null) return await watches.WatchAsync(query, cancellation);
        var opening = await watches.WatchAsync(new ApplicationRange(caller.Application).Stored(query), cancellation);
        return opening is WatchOpening.Opened(var events)
            ? new WatchOpening.Opened(ApplicationRange.Plain(events, CancellationToken.None))
            : opening;
    }

    public void Dispose()
    {
        Claims.Dispose();
        Admission.Dispose();
    }

    /// <summary>Returns the time by which jobs are due, or a refusal while the nodes' clocks are unknown.</summary>
    internal Result<UnixTime> Now() => time.GetUtcNow().ToUnixTimeMilliseconds() is > 0 and var now
        ? new UnixTime(now)
        : new Refusal.Unavailable("This node has not measured the clocks of a majority yet.");

    /// <summary>Returns a new <see cref="JobKey.Tag"/>: a random number of this process, plus a counter.</summary>
    internal ulong NextTag()
    {
        var id = ids.Next();
        return unchecked(id.High + id.Low);
    }

    internal static Key Stored(Caller caller, Key key) =>
        caller.Application is { } name ? Applications.Stored(name, key) : key;

    /// <summary>
    /// Checks that a prefix is valid and that the caller may read it. A system prefix is refused, because the store
    /// would list and watch the system keys under it (rule R51).
    /// </summary>
    internal static Refusal? RefusalOfPrefix(Caller caller, string prefix) => caller.Lacks(Role.Read, prefix)
        ?? (prefix.Length == 0 || Key.TryCreateExisting(prefix, out _, out var error)
            ? null
            : new Refusal.NotAPrefix(error));

    /// <summary>
    /// Returns the cancellation token for an operation that cannot be stopped once it has begun. An admitted request
    /// waits for the operation to end even if its client has disconnected. Otherwise it would release its reserved
    /// capacity while its work continues, and impatient clients could start unlimited work.
    /// </summary>
    private static CancellationToken UntilEnd(Caller caller, CancellationToken cancellation)
    {
        if (caller.Reservation is null && !caller.Rules.WaitsForRoom) return cancellation;
        cancellation.ThrowIfCancellationRequested();
        return CancellationToken.None;
    }

    private Refusal? AdmitClear(Caller caller)
    {
        if (RefusalOfClear(caller) is { } refusal) return refusal;

        // The restore would finish without the keys that it has created so far.
        if (store.Restores?.Known.Blocking(application: null) is { } restore)
            return new Refusal.RestoreConflict(restore.Describe());
        Audit.Record(caller, EngineLog.ClearRequested);
        return null;
    }

    private static Refusal? RefusalOfClear(Caller caller) =>
        caller.Lacks(Role.Admin) ?? (caller.Application is null ? null : new Refusal.Invalid(Applications.NoClear));

    /// <summary>
    /// Checks a key's name and length. System keys are always refused (rule R51). Legacy keys below "_/" may only be
    /// read, deleted or restored, and not within an application, which never had any.
    /// </summary>
    internal Refusal? RefusalOf(Caller caller, Key key, bool mustExist)
    {
        if (key.IsSystem || (key.IsLegacy && !(mustExist && caller.Application is null)))
            return new Refusal.NotAKey(key.Text, KeyError.Reserved);
        var limit = caller.Rules.HasNodeLimits && !key.IsLegacy ? Options.MaxKeyBytes : Limits.KeyBytes;
        if (caller.Application is not null) limit = Math.Min(limit, Applications.KeyBytes);
        return limit < Limits.KeyBytes && Encoding.UTF8.GetByteCount(key.Text) > limit
            ? new Refusal.KeyTooLong(limit)
            : null;
    }

    /// <summary>Checks the permission, key and value size of a change.</summary>
    /// <remarks>
    /// A value that a change returns may exist nowhere else afterward, so the response must not fail for lack of
    /// memory. Instead, such a change is rejected in advance while memory is scarce.
    /// </remarks>
    internal Refusal? RefusalOf(Caller caller, Key key, Change change) =>
        caller.Lacks(Role.Write, key.Text)
        ?? RefusalOf(caller, key, mustExist: change.IsDelete)
        ?? RefusalOfLength(caller, change.Value?.Bytes.Length ?? 0)
        ?? (change.Operation.Returns == Returns.Value && caller.Reservation?.IsScarce == true ? Overloaded : null);

    /// <summary>
    /// Whether a rejected change is a retry that violates only this node's configured limits. Its first attempt may
    /// have been applied under different limits, at another node or before a restart (rule R109).
    /// </summary>
    internal bool MayHaveBeenApplied(Caller caller, Key key, Change change) =>
        change is { Fingerprint: not 0, RepeatAge.Ticks: > 0 }
        && RefusalOf(caller.WithoutNodeLimits(), key, change) is null;

    /// <summary>
    /// Returns the result of a retry's earlier attempt, or else the refusal. The store looks for that attempt before it
    /// checks the condition, so a condition that never holds turns the retry into a lookup.
    /// </summary>
    private async ValueTask<Result<Outcome>> FindEarlierAsync(
        Caller caller, Key key, Change retry, Refusal refusal, CancellationToken cancellation)
    {
        var lookup = retry with { Condition = Condition.At(long.MaxValue), KeepsReceipt = false };
        var found = await ApplyAsync(caller, key, lookup, cancellation);
        return found.Value is Outcome.ConditionFailed ? refusal : found;
    }

    /// <summary>
    /// Wraps the callback that adds keys to a running transaction, mapping them to their stored names. These keys
    /// cannot be checked in advance, so a forbidden one is a bug and throws.
    /// </summary>
    private static Func<IReadOnlyList<KeyState>, IReadOnlyList<Key>> Stored(
        Caller caller, Func<IReadOnlyList<KeyState>, IReadOnlyList<Key>> moreKeys) => states =>
    [
        .. moreKeys(states).Select(key => key.IsSystem || caller.Lacks(Role.Write, key.Text) is not null
            ? throw new InvalidOperationException($"The caller may not write the further key '{key}'.")
            : Stored(caller, key)),
    ];

    /// <summary>Counts the call for the statistics on busy keys, and maps the key to its stored name.</summary>
    private Key Sampled(Caller caller, Key key, bool isWrite)
    {
        var stored = Stored(caller, key);
        Sampler.Record(stored, isWrite);
        return stored;
    }

    /// <summary>
    /// Whether the prefix may be a sequence, judging by the key that holds its last position. Keys that a program
    /// numbers itself need no second listing to fill gaps.
    /// </summary>
    internal async ValueTask<bool> IsSequenceAsync(Caller caller, string prefix, CancellationToken cancellation) =>
        KeyOf(caller with { Rules = FrontEndRules.Default }, SequenceKeys.HeadOf(prefix), mustExist: false) is
        { Refusal: null, Value: var head }
        && await store.GetAsync(Stored(caller, head), Consistency.Linearizable, cancellation) is not ReadResult.Absent;

    /// <inheritdoc cref="IRestoreStore.ReadAsync"/>
    internal ValueTask<RestoreState?> RestoreStateAsync(CancellationToken cancellation) =>
        store.Restores?.ReadAsync(cancellation) ?? new(RestoreState.Empty);

    /// <summary>
    /// Sends a validated change to the store. If it is subject to admission control, its latency is measured to adapt
    /// the write limit.
    /// </summary>
    private async ValueTask<Result<Outcome>> ApplyAsync(
        Caller caller, Key key, Change change, CancellationToken cancellation)
    {
        var bytes = change.Value?.Bytes.Length ?? 0;
        using var place = caller.Rules.WaitsForRoom ? await Admission.PlaceAsync(bytes, caller.Client) : null;
        if (caller.Rules.WaitsForRoom && place is null) return Overloaded;
        var started = time.GetTimestamp();
        try
        {
            var stored = Sampled(caller, key, isWrite: true);
            return await store.ChangeAsync(stored, change, caller.Arrival, UntilEnd(caller, cancellation));
        }
        finally
        {
            if (place is not null || caller.Reservation is not null) Admission.Measured(started, bytes);
        }
    }
}
