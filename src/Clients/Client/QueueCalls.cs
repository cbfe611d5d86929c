using System.Runtime.CompilerServices;

namespace OrleansKv.Client;

/// <summary>Validates the calls on queues and interprets their results, in the same way for every transport.</summary>
internal static class QueueCalls
{
    public static async Task<ClaimedJob?> ClaimAsync(
        IQueueClient client, string queue, ClaimOptions? options, CancellationToken cancellationToken)
    {
        options ??= new();
        var request = new ClaimRequest(Checked(queue), options.Lease, options.Wait, options.MaxAttempts)
        {
            IdempotencyKey = options.IdempotencyKey ?? NewIdempotencyKey(),
            MayBeRetry = options.IdempotencyKey is not null,
        };
        if (request.Problem is { } problem) throw new ArgumentException(problem, nameof(options));
        return await client.SendAsync(request, cancellationToken).ConfigureAwait(false);
    }

    /// <param name="duration">The delay of a nack, or the lease of an extension.</param>
    /// <returns>False if the receipt is stale.</returns>
    public static async Task<bool> ChangeAsync(
        IQueueClient client, JobAction action, string receipt, TimeSpan duration, CancellationToken cancellationToken)
    {
        var change = new JobChange(action, JobOf(receipt), duration);
        if (change.Problem is { } problem)
            throw new ArgumentException(problem, action == JobAction.Extend ? "lease" : "delay");
        return await SendAsync(client, change, cancellationToken).ConfigureAwait(false);
    }

    /// <returns>False if there is no such dead letter.</returns>
    public static async Task<bool> ChangeDeadLetterAsync(
        IQueueClient client, JobAction action, string queue, string id, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(id);
        var job = JobKey.OfDeadLetter(Checked(queue), id) ?? throw new ArgumentException(JobKey.BadId, nameof(id));
        return await SendAsync(client, new(action, job), cancellationToken).ConfigureAwait(false);
    }

    public static async Task<QueueStatus> GetStatusAsync(
        IQueueClient client, string queue, CancellationToken cancellationToken) =>
        await client.ReadStatusAsync(Checked(queue), cancellationToken).ConfigureAwait(false);

    public static IAsyncEnumerable<DeadLetter> ListDeadLettersAsync(
        IQueueClient client, string queue, CancellationToken cancellationToken) =>
        PageThroughAsync(client, Checked(queue), cancellationToken);

    /// <exception cref="ArgumentException">The text is not a receipt.</exception>
    public static JobKey JobOf(string receipt)
    {
        ArgumentNullException.ThrowIfNull(receipt);
        return JobKey.FromReceipt(receipt) ?? throw new ArgumentException(JobKey.BadReceipt, nameof(receipt));
    }

    /// <summary>The exception for a claim that has failed, or whose outcome is unknown.</summary>
    public static KeyValueException ExceptionOf(WriteResult failure, string queue)
    {
        var described = ResultTable.Describe(failure);
        return described.Outcome.Exception(described, queue);
    }

    private static async Task<bool> SendAsync(IQueueClient client, JobChange change, CancellationToken cancellation)
    {
        var result = await client.SendAsync(change with { IdempotencyKey = NewIdempotencyKey() }, cancellation)
            .ConfigureAwait(false);

        // A retry finds the id of an attempt that was applied, and a key that is gone never returns. So a failed
        // condition is final even after a lost answer.
        return result is not WriteResult.Unknown { RetryFailedCondition: true }
            && result.FoundOrThrow(change.Job.Queue + change.Job.Name);
    }

    private static async IAsyncEnumerable<DeadLetter> PageThroughAsync(
        IQueueClient client, string queue, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        string? cursor = null;
        do
        {
            var page = await client.ReadDeadLettersAsync(queue, cursor, cancellationToken).ConfigureAwait(false);
            foreach (var letter in page.Letters) yield return letter;
            cursor = page.Cursor;
        }
        while (cursor is not null);
    }

    private static string Checked(string queue)
    {
        ArgumentNullException.ThrowIfNull(queue);
        if (JobKey.ProblemOfQueue(queue) is { } problem) throw new ArgumentException(problem, nameof(queue));
        return queue;
    }

    private static string NewIdempotencyKey() => default(PreparedOperation).ChooseIdempotencyKey();
}
