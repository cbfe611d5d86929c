using System.Collections.Concurrent;
using Orleans.Runtime.Messaging;
using OrleansKv.Client.Retrying;
using OrleansKv.Grains;

namespace OrleansKv.Client;

/// <summary>Makes single calls of a store grain, and reports for each whether it may have taken effect.</summary>
internal sealed class GrainAttempts(IGrainFactory grains, GatewayWatch gateways, TimeProvider time)
{
    /// <summary>
    /// The time allowed for failing over from a gateway. A change with less time stays on the usual gateway, instead of
    /// also depending on that of its key's owner.
    /// </summary>
    private static readonly TimeSpan Failover = TimeSpan.FromSeconds(2);

    private static readonly AsyncLocal<bool> IsInAttempt = new();

    private readonly ConcurrentDictionary<int, IStoreGrain> _routes = new();
    private readonly ConcurrentDictionary<IStoreGrain, SharedChanges> _changes = new();
    private IStoreGrain? _store;

    /// <summary>
    /// Whether this class is making the current grain call, so the call filter must not add its own retries.
    /// </summary>
    public static bool IsAttempt => IsInAttempt.Value;

    /// <summary>
    /// Schedules the sending of queued changes. It goes behind all work that is already waiting for the thread pool,
    /// because that work may add changes to the same message.
    /// </summary>
    public Action<IThreadPoolWorkItem> Schedule { get; init; } =
        static send => ThreadPool.UnsafeQueueUserWorkItem(send, preferLocal: false);

    private OwnerRoutes Owners => field ??= new(gateways.Route, StatusAtAsync, time);

    private SlowNodeDetour.StatusSource StatusSource => field ??= StatusAtAsync;

    /// <summary>
    /// Tests the connection with one status call, and throws if it fails. The call needs no grain manifest from the
    /// cluster.
    /// </summary>
    public static async Task PingAsync(IGrainFactory grains)
    {
        IsInAttempt.Value = true;
        await StoreRoute.GrainOf(grains, 0).GetStatusAsync().ConfigureAwait(false);
    }

    /// <summary>
    /// Returns the store grain. The Orleans client knows no grain types until it has connected, and a host constructs
    /// its services before that.
    /// </summary>
    /// <returns>Null until the client has connected.</returns>
    public IStoreGrain? FindStore()
    {
        try
        {
            return _store ??= grains.GetStore();
        }
        catch (ArgumentException)
        {
            return null;
        }
    }

    /// <summary>Sends the next calls through another gateway.</summary>
    public void LeaveRoutes() => Leave(gateways.Route.Key);

    public Task<Attempt<ReadResult>> ReadAsync(
        string key, TimeSpan maxWait, CancellationToken cancellation) =>
        TryAsync<KeyRead, ReadResult>(
            (store, stop) => store.GetAsync(key, stop), Classify, maxWait, cancellation);

    public Task<Attempt<ReadResult>> ReadSettledAsync(string key, TimeSpan maxWait, CancellationToken cancellation) =>
        TryAsync<KeyRead, ReadResult>(
            (store, stop) => store.GetSettledAsync(key, stop), Classify, maxWait, cancellation);

    public Task<Attempt<HistoryRead>> GetHistoryAsync(string key, TimeSpan maxWait, CancellationToken cancellation) =>
        TryAsync<HistoryRead, HistoryRead>(
            (store, stop) => store.GetHistoryAsync(key, stop),
            read => read.Unavailable is { } reason
                ? Attempt<HistoryRead>.NotServed(reason, read.IsOverloaded)
                : new Attempt<HistoryRead>.Answered(read, true),
            maxWait, cancellation);

    public Task<Attempt<WriteResult>> ChangeAsync(
        string key, KeyChange change, TimeSpan maxWait, CancellationToken cancellation) =>
        TryAsync<KeyWrite, WriteResult>(
            (store, stop) => ChangesOf(store).ChangeAsync(key, change, stop), write => Classify(change, write), maxWait,
            cancellation, via: change.Deadline == 0 ? RouteToOwner(key, maxWait) : null,
            leavesOpen: change.Condition == (byte)ConditionKind.Revision ? LeavesRevisionOpen : LeavesOpen);

    public Task<Attempt<WriteResult>> PushAsync(
        string prefix, KeyChange put, TimeSpan maxWait, CancellationToken cancellation) =>
        TryAsync<KeyWrite, WriteResult>(
            (store, stop) => store.PushAsync(prefix, put, stop), write => Classify(put, write), maxWait, cancellation,
            via: put.Deadline == 0 ? RouteToOwner(prefix, maxWait) : null, leavesOpen: LeavesOpen);

    /// <remarks>All pushes and claims of a queue go to one node, where they share transactions.</remarks>
    public Task<Attempt<JobsReply>> ClaimAsync(ClaimRequest claim, TimeSpan maxWait, CancellationToken cancellation) =>
        TryAsync<JobsReply, JobsReply>(
            (store, stop) => store.AsReference<IQueueGrain>().ClaimAsync(ClaimCall.From(claim), stop),
            reply => AttemptOf(reply, reply.Failure), maxWait, cancellation, claim.Wait,
            via: RouteToOwner(claim.Queue, maxWait), leavesOpen: reply => reply.Jobs.Length == 0);

    public Task<Attempt<WriteResult>> ChangeJobAsync(
        JobChange change, TimeSpan maxWait, CancellationToken cancellation) =>
        TryAsync<KeyWrite, WriteResult>(
            (store, stop) => store.AsReference<IQueueGrain>()
                .ChangeJobAsync(change.Action, change.Job.Key.Text, change.Duration, change.IdempotencyKey, stop),
            Classify, maxWait, cancellation, leavesOpen: LeavesRevisionOpen);

    public Task<Attempt<JobsReply>> ListDeadLettersAsync(
        string queue, string? cursor, TimeSpan maxWait, CancellationToken cancellation) =>
        TryAsync<JobsReply, JobsReply>(
            (store, stop) => store.AsReference<IQueueGrain>().ListDeadLettersAsync(queue, cursor, stop),
            reply => AttemptOf(reply, reply.Failure), maxWait, cancellation);

    public Task<Attempt<QueueStatusReply>> QueueStatusAsync(
        string queue, TimeSpan maxWait, CancellationToken cancellation) =>
        TryAsync<QueueStatusReply, QueueStatusReply>(
            (store, stop) => store.AsReference<IQueueGrain>().GetQueueStatusAsync(queue, stop),
            reply => AttemptOf(reply, reply.Failure), maxWait, cancellation);

    /// <param name="routingKey">The key whose owner should run the transaction; null for the usual route.</param>
    public Task<Attempt<TransactionResult>> TransactAsync(
        PreparedTransaction transaction, TransactionCall call, Key? routingKey, TimeSpan maxWait,
        CancellationToken cancellation)
    {
        return TryAsync<TransactionReply, TransactionResult>(
            (store, stop) => store.AsReference<ITransactionGrain>().TransactAsync(call, stop), AttemptOf, maxWait,
            cancellation, via: routingKey is { } key ? RouteToOwner(key.Text, maxWait) : null,
            leavesOpen: transaction.IsReadOnly ? null : LeavesTransactionOpen);

        bool LeavesTransactionOpen(TransactionReply reply) => reply.Outcome.Kind == WriteKind.Committed
            ? transaction.IsLeftOpenBy(ResultOf(reply))
            : LeavesOpen(reply.Outcome);

        Attempt<TransactionResult> AttemptOf(TransactionReply reply) => reply.Outcome.IsOverloaded
            ? Attempt<TransactionResult>.NotServed(reply.Outcome.Reason!, isOverloaded: true)
            : TransactionAttempts.Classify(ResultOf(reply));

        static BatchResult StepOf(StepResult step) =>
            PreparedTransaction.ResultOf(step.Read?.ToResult(), step.Written?.ToResult());

        TransactionResult ResultOf(TransactionReply reply) => reply.Outcome.Kind == WriteKind.Committed
            ? new(reply.Outcome.ToResult(), reply.Succeeded, Array.ConvertAll(reply.Results, StepOf))
            : transaction.Failed(reply.Outcome.ToResult(), reply.RefusedAt, reply.Succeeded);
    }

    public Task<Attempt<WriteResult>> BeginClearAsync(TimeSpan maxWait, CancellationToken cancellation) =>
        TryAsync<KeyWrite, WriteResult>((store, stop) => store.BeginClearAsync(stop), Classify, maxWait, cancellation);

    public Task<Attempt<WriteResult>> ClearEpochAsync(
        long epoch, TimeSpan maxWait, CancellationToken cancellation) =>
        TryAsync<KeyWrite, WriteResult>(
            (store, stop) => store.ClearEpochAsync(epoch, stop), Classify, maxWait, cancellation,
            leavesOpen: LeavesOpen);

    public Task<Attempt<KeyPage>> ListAsync(
        ListQuery query, bool withValues, TimeSpan maxWait, CancellationToken cancellation) =>
        TryAsync<KeyPage, KeyPage>(
            (store, stop) => store.ListRangeAsync(query, withValues, stop),
            page => page is { Error: { } error, IsSnapshotLost: false }
                ? Attempt<KeyPage>.NotServed(error, page.IsOverloaded)
                : new Attempt<KeyPage>.Answered(page, true),
            maxWait, cancellation);

    public Task<Attempt<ClusterStatus>> StatusAsync(TimeSpan maxWait, CancellationToken cancellation) =>
        StatusAsync(null, maxWait, cancellation);

    /// <summary>
    /// Polls for the next page of watch events. A failed call returns a page marked unavailable, so that the watch asks
    /// again with the same token.
    /// </summary>
    public async Task<WatchPage> WatchAsync(KeyWatch watch, CancellationToken cancellation)
    {
        var end = await TryAsync<WatchPage, WatchPage>(
            (store, stop) => store.WatchAsync(watch, stop),
            page => page is { Gone: null, Events: null or [] } // a node that has a majority sends at least a token
                ? new Attempt<WatchPage>.Busy(page.Unavailable ?? "", null) { Reply = page }
                : new Attempt<WatchPage>.Answered(page, true),
            watch.Timeout, cancellation, watch.Hold).ConfigureAwait(false);
        return end switch
        {
            Attempt<WatchPage>.Answered(var page, _) => page,
            Attempt<WatchPage>.Busy { Reply: { } page } => page,
            Attempt<WatchPage>.Busy busy => new() { Unavailable = busy.Reason },
            _ => new() { Unavailable = "no silo could serve it" },
        };
    }

    private Task<Attempt<ClusterStatus>> StatusAsync(int? via, TimeSpan maxWait, CancellationToken cancellation) =>
        TryAsync<ClusterStatus, ClusterStatus>(
            (store, stop) => store.GetStatusAsync(stop),
            status => new Attempt<ClusterStatus>.Answered(status, true), maxWait, cancellation, via: via);

    private async Task<ClusterStatus?> StatusAtAsync(int route) =>
        await StatusAsync(route, Failover, CancellationToken.None).ConfigureAwait(false)
            is Attempt<ClusterStatus>.Answered(var status, _)
            ? status
            : null;

    /// <param name="expected">How long the node may deliberately delay its answer, as in a long poll.</param>
    /// <param name="via">The key of the store grain to call; null for the usual route.</param>
    /// <param name="leavesOpen">
    /// For a change: whether a reply says "nothing was changed", while another copy of the call could take effect.
    /// </param>
    /// <exception cref="RequestRefusedException">The store rejected the arguments.</exception>
    private async Task<Attempt<TResult>> TryAsync<TReply, TResult>(
        Func<IStoreGrain, CancellationToken, Task<TReply>> call, Func<TReply, Attempt<TResult>> classify,
        TimeSpan maxWait, CancellationToken cancellation, TimeSpan expected = default, int? via = null,
        Func<TReply, bool>? leavesOpen = null)
    {
        if (FindStore() is null)
            return new Attempt<TResult>.Refused("the Orleans client has not connected to the cluster yet");
        var route = via ?? gateways.Route.Key;
        var store = _routes.GetOrAdd(route, static (key, factory) => StoreRoute.GrainOf(factory, key), grains);
        using var stop = new CancellationTokenSource(maxWait, time);
        var lost = gateways.Lost;
        var closed = gateways.Closed;
        using var onLoss = lost.UnsafeRegister(Cancel, stop);
        using var onCancel = cancellation.UnsafeRegister(Cancel, stop);
        using var watched = gateways.WatchCall(expected, stop);
        IsInAttempt.Value = true;
        var isStatus = typeof(TReply) == typeof(ClusterStatus); // any cluster may answer that
        var isSent = false;
        try
        {
            if (!isStatus && gateways.DataId is null)
            {
                StoreContext.Replace(dataId: null);
                gateways.PinData(await store.GetStatusAsync(stop.Token).WaitAsync(stop.Token).ConfigureAwait(false));
            }
            StoreContext.Replace(isStatus ? null : gateways.DataId);
            isSent = true;
            var reply = await call(store, stop.Token).WaitAsync(stop.Token).ConfigureAwait(false);
            // Orleans sends a call again if its connection closes during the send. Both copies may arrive, and a
            // refusal speaks only for one of them.
            var mayHideChange = closed != gateways.Closed && leavesOpen is not null && leavesOpen(reply);
            var end = mayHideChange ? LostWithGateway<TResult>() : classify(reply);
            if (reply is IBudgetedAnswer { ValueBytes: > 0 and var bytes }) end = end with { Bytes = bytes };
            // Without the routes to the owners, each change would cost the overloaded nodes one more hop.
            if (end is not (Attempt<TResult>.Answered or { Cause: FailureCause.Overloaded })) Leave(route);
            if (via is null && end is Attempt<ClusterStatus>.Answered(var status, _))
                gateways.Detour.BeginCheck(route, status, StatusSource);
            else gateways.Detour.Refresh(StatusSource);
            return end;
        }
        // A derived exception is not about the arguments, but an error inside the store.
        catch (ArgumentException e) when (e.GetType() == typeof(ArgumentException))
        {
            // The node that got the other copy may have higher limits, or a newer version.
            if (closed != gateways.Closed && leavesOpen is not null) return LostWithGateway<TResult>();
            throw new RequestRefusedException(400, "bad-request", e.Message);
        }
        catch (Exception e) when (e is not (OutOfMemoryException or RequestRefusedException))
        {
            if (cancellation.IsCancellationRequested) throw Attempts.Canceled(e, cancellation);
            Leave(route);
            // A silo answers a call that it does not know with a TypeLoadException. That and a rejection speak only for
            // one copy of the call, like a refusal above.
            if (e is TypeLoadException && (closed == gateways.Closed || leavesOpen is null))
                return new Attempt<TResult>.Refused($"the node does not know this call; upgrade it ({e.Message})");
            if (StoreContext.IsRejection(e) && (closed == gateways.Closed || leavesOpen is null))
                return Attempt<TResult>.NotServed(e.Message, isOverloaded: false);
            // Orleans looks for a connection before it sends a call, and again only if that connection closes.
            if (FoundNoConnection(e) && closed is not null && closed == gateways.Closed)
                return new Attempt<TResult>.Busy($"no gateway accepts a connection ({e.Message})", null);
            if (isSent && lost.IsCancellationRequested) return LostWithGateway<TResult>();
            var reason = stop.IsCancellationRequested ? $"no answer within {maxWait.TotalSeconds:0.#} s" : e.Message;
            if (!isSent) return Attempt<TResult>.NotServed(reason, isOverloaded: false);
            var cause = e is LostResultException ? e.InnerException : e;
            return new Attempt<TResult>.Lost(reason)
            {
                IsOfGateway = cause is OrleansMessageRejectionException or ConnectionFailedException,
            };
        }
    }

    private static void Cancel(object? source) => ((CancellationTokenSource)source!).Cancel();

    private SharedChanges ChangesOf(IStoreGrain store) =>
        _changes.GetOrAdd(store, static (grain, self) => new(grain, self.EnterSharedAttempt, self.Schedule), this);

    private void EnterSharedAttempt()
    {
        IsInAttempt.Value = true;
        StoreContext.Replace(gateways.DataId);
    }

    private int? RouteToOwner(string key, TimeSpan maxWait) => maxWait > Failover ? Owners.ForChange(key) : null;

    private void Leave(int route)
    {
        gateways.Route.Leave(route);
        Owners.Forget();
    }

    private static Attempt<TResult>.Lost LostWithGateway<TResult>() =>
        new("the connection to a gateway was lost") { IsOfGateway = true };

    /// <summary>A change that is turned down leaves no id behind, so nothing stops another copy of it.</summary>
    private static bool LeavesOpen(KeyWrite write) => write.Kind is not (WriteKind.Committed or WriteKind.Unknown);

    /// <summary>The same for a compare-and-set: a revision that was read never returns once it is outdated.</summary>
    private static bool LeavesRevisionOpen(KeyWrite write) =>
        write.Kind != WriteKind.ConditionFailed && LeavesOpen(write);

    private static bool FoundNoConnection(Exception e) =>
        e is ConnectionFailedException or OrleansMessageRejectionException { Message: "No gateways available" };

    private static Attempt<ReadResult> Classify(KeyRead read) => read.ToResult() switch
    {
        ReadResult.Unavailable unavailable => Attempt<ReadResult>.NotServed(unavailable.Reason, read.IsOverloaded),
        var result => new Attempt<ReadResult>.Answered(result, true),
    };

    /// <summary>
    /// Classifies the result of a change. If the change has its own deadline, "not applied" is final, instead of being
    /// retried until the client's deadline.
    /// </summary>
    private static Attempt<WriteResult> Classify(KeyChange change, KeyWrite write) =>
        change.Deadline != 0 && write is { Kind: WriteKind.NotApplied, IsOverloaded: false }
            ? new Attempt<WriteResult>.Answered(write.ToResult(), false)
            : Classify(write);

    private static Attempt<WriteResult> Classify(KeyWrite write) => AttemptOf(write.ToResult(), write);

    /// <param name="write">The outcome in the reply; null stands for success.</param>
    private static Attempt<T> AttemptOf<T>(T reply, KeyWrite? write) => write switch
    {
        null or { Kind: WriteKind.Committed } => new Attempt<T>.Answered(reply, true),
        _ => write.ToResult() switch
        {
            WriteResult.NotApplied refused => Attempt<T>.NotServed(refused.Reason, write.IsOverloaded),
            WriteResult.Unknown { IsForgotten: false } unknown => new Attempt<T>.Lost(unknown.Reason),
            var result => new Attempt<T>.Answered(reply, result is WriteResult.Unknown),
        },
    };
}
