using OrleansKv.Engine;

namespace OrleansKv.Grains;

/// <summary>Implements an Orleans client's calls on reliable queues, for the store grain.</summary>
internal static class QueueGrainCalls
{
    private static readonly KeyWrite Stopping = KeyWrite.From(new WriteResult.NotApplied("The silo is stopping."));

    /// <param name="stopping">Ends the wait, because a stopping silo waits for its calls to finish.</param>
    public static async Task<JobsReply> ClaimAsync(
        AdmittedCalls calls, ClaimCall call, CancellationToken stopping, CancellationToken cancellation)
    {
        using var span = ClientCalls.Trace();
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(stopping, cancellation);
        try
        {
            var claimed = await calls.ClaimAsync(call.ToRequest(), stop.Token);
            if (FailureOf(claimed.Refusal) is { } refused) return new(refused, []);
            var (failure, job) = claimed.OrThrow();
            if (failure is not null) return new(KeyWrite.From(failure.ToResult()), []);
            return new(null, job is null ? [] : [JobMessage.From(job)]);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            return new(Stopping, []);
        }
    }

    public static async Task<KeyWrite> ChangeJobAsync(
        AdmittedCalls calls, JobChange change, CancellationToken cancellation)
    {
        using var span = ClientCalls.Trace();
        var changed = await calls.ChangeJobAsync(change, cancellation);
        return FailureOf(changed.Refusal) ?? KeyWrite.From(changed.OrThrow().ToResult());
    }

    public static async Task<JobsReply> ListDeadLettersAsync(
        AdmittedCalls calls, string queue, string? cursor, CancellationToken cancellation)
    {
        using var span = ClientCalls.Trace();
        var page = await calls.ListDeadLettersAsync(queue, cursor, cancellation);
        return FailureOf(page.Refusal) is { } refused
            ? new(refused, [])
            : new(null, [.. page.OrThrow().Letters.Select(JobMessage.From)], page.Value.Cursor);
    }

    public static async Task<QueueStatusReply> GetQueueStatusAsync(
        AdmittedCalls calls, string queue, CancellationToken cancellation)
    {
        using var span = ClientCalls.Trace();
        var status = await calls.QueueStatusAsync(queue, cancellation);
        return FailureOf(status.Refusal) is { } refused ? new(refused) : QueueStatusReply.From(status.OrThrow());
    }

    /// <summary>The response to a refusal that a retry may overcome; otherwise null.</summary>
    private static KeyWrite? FailureOf(Refusal? refusal) => refusal is Refusal.Unavailable
        ? KeyWrite.From(new WriteResult.NotApplied(refusal.Message))
        : ClientCalls.IfOverloaded(refusal);
}
