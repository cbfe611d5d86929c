using System.Diagnostics;
using OrleansKv.Grains;

namespace OrleansKv.Client;

/// <summary>
/// Sends the single-key changes of one route, so that those that wait at the same moment share an Orleans message. For
/// a small change, its two messages are a large part of its cost. No change waits for others to arrive: one thread pool
/// item sends whatever was queued before it ran.
/// </summary>
/// <param name="store">The store grain of the route.</param>
/// <param name="enterAttempt">Sets the request context of a shared message, which belongs to no single caller.</param>
/// <param name="schedule">Runs a work item on another thread.</param>
internal sealed class SharedChanges(IStoreGrain store, Action enterAttempt, Action<IThreadPoolWorkItem> schedule)
    : IThreadPoolWorkItem
{
    /// <summary>
    /// The size of the largest change that shares a message, in bytes of value and characters of text. With
    /// <see cref="SharedChange.MaxPerMessage"/>, it bounds the size of a message.
    /// </summary>
    public const int MaxSize = 4096;

    /// <summary>The changes that have not been sent yet. Also the lock for itself.</summary>
    private readonly List<Call> _queue = [];

    private int _inFlight;

    private ISharedChangeGrain Shared => field ??= store.AsReference<ISharedChangeGrain>();

    /// <summary>Makes one attempt of a change. It ends as <see cref="IStoreGrain.ChangeAsync"/> would.</summary>
    /// <param name="stop">Withdraws a change that has not been sent. The task may still wait for the reply.</param>
    /// <exception cref="LostResultException">The change was sent, but its result could not be obtained.</exception>
    public async Task<KeyWrite> ChangeAsync(string key, KeyChange change, CancellationToken stop)
    {
        var hasCompany = Interlocked.Increment(ref _inFlight) > 1;
        try
        {
            if (hasCompany && Traced(key, change) is var message && CanShare(message)
                && await Enqueue(message, stop).ConfigureAwait(false) is { } write)
                return write;
            return await store.ChangeAsync(key, change, stop).ConfigureAwait(false);
        }
        catch (Exception e) when (stop.IsCancellationRequested)
        {
            // The caller may have stopped waiting, and a faulted task would then count as an unobserved exception.
            throw new OperationCanceledException(e.Message, e, stop);
        }
        finally
        {
            Interlocked.Decrement(ref _inFlight);
        }
    }

    /// <summary>Sends the queued changes.</summary>
    public void Execute()
    {
        Call[] calls;
        lock (_queue)
        {
            calls = [.. _queue];
            _queue.Clear();
        }
        foreach (var message in calls.Where(call => !call.EndIfStopped()).Chunk(SharedChange.MaxPerMessage))
        {
            if (message is [var only]) only.TrySetResult(null);
            else _ = SendAsync(message);
        }
    }

    private static SharedChange Traced(string key, KeyChange change) =>
        Activity.Current is { IdFormat: ActivityIdFormat.W3C } span
            ? new(key, change, span.Id, span.TraceStateString)
            : new(key, change);

    /// <summary>
    /// Whether a change may share a message. A retry may not, because its age would not include its time in the queue
    /// (rule R60). Nor may a change that returns a value, which could make the reply large.
    /// </summary>
    private static bool CanShare(SharedChange message)
    {
        var change = message.Change;
        var size = (long)message.Key.Length + (change.Value?.Length ?? 0) + (change.ContentType?.Length ?? 0)
            + (change.ConditionTag?.Length ?? 0) + (message.TraceState?.Length ?? 0);
        return size <= MaxSize && change.Age == 0
            && OperationTable.Find((ChangeKind)change.Kind, change.Value is not null) is { Returns: not Returns.Value };
    }

    /// <returns>The result; null if no other change was waiting, so that the caller must send it alone.</returns>
    private Task<KeyWrite?> Enqueue(SharedChange message, CancellationToken stop)
    {
        var call = new Call(message, stop);
        bool isFirst;
        lock (_queue)
        {
            isFirst = _queue.Count == 0;
            _queue.Add(call);
        }
        if (isFirst) schedule(this);
        return call.Task;
    }

    /// <summary>Sends one message, and collects results until no caller waits for one.</summary>
    private async Task SendAsync(Call[] calls)
    {
        SharedReply? reply = null;
        try
        {
            enterAttempt();
            reply = await Shared.ChangeEachAsync(Array.ConvertAll(calls, call => call.Message)).ConfigureAwait(false);
            while (true)
            {
                foreach (var result in reply.Results) calls[result.Index].End(result);
                if (calls.All(call => call.Task.IsCompleted || call.EndIfStopped())) return;
                var ticket = reply.Ticket ?? throw new InvalidDataException("The node's reply lacks a result.");
                reply = await Shared.CollectAsync(ticket).ConfigureAwait(false);
            }
        }
        catch (Exception e)
        {
            // A failure of the first call means for each change what it would mean for a change that was sent alone.
            // Once there is a reply, all changes have started. A later "no connection" or rejection then concerns only
            // the collection, and must not be taken for "not applied".
            var failure = reply is null ? e : new LostResultException(e.Message, e);
            foreach (var call in calls)
                if (!call.EndIfStopped())
                    call.TrySetException(failure);
        }
    }

    /// <summary>A change and its waiting caller, which resumes on its own thread so that it delays no other.</summary>
    private sealed class Call(SharedChange message, CancellationToken stop)
        : TaskCompletionSource<KeyWrite?>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public SharedChange Message => message;

        /// <returns>Whether the attempt was canceled or has timed out.</returns>
        public bool EndIfStopped()
        {
            if (!stop.IsCancellationRequested) return false;
            TrySetCanceled(stop);
            return true;
        }

        public void End(SharedResult result)
        {
            if (EndIfStopped()) return;
            if (result.Write is { } write) TrySetResult(write);
            else if (result.IsInvalid) TrySetException(new ArgumentException(result.Error));
            else TrySetException(new LostResultException(result.Error, null));
        }
    }
}

/// <summary>A node has started a change of a shared message, but its result is unknown.</summary>
internal sealed class LostResultException(string? message, Exception? cause) : Exception(message, cause);
