namespace OrleansKv.Client;

/// <summary>
/// Implemented by this library's clients: sends the validated requests of <see cref="QueueCalls"/>, with retries.
/// </summary>
internal interface IQueueClient : IKeyValueClient
{
    /// <returns>Null if no job was due.</returns>
    /// <exception cref="KeyValueException">The claim failed, or its outcome is unknown.</exception>
    Task<ClaimedJob?> SendAsync(ClaimRequest request, CancellationToken cancellationToken);

    Task<WriteResult> SendAsync(JobChange change, CancellationToken cancellationToken);

    /// <exception cref="StoreUnavailableException">No node answered in time.</exception>
    Task<QueueStatus> ReadStatusAsync(string queue, CancellationToken cancellationToken);

    /// <param name="cursor">From the previous page; null for the first.</param>
    /// <exception cref="StoreUnavailableException">No node answered in time.</exception>
    Task<DeadLetterPage> ReadDeadLettersAsync(string queue, string? cursor, CancellationToken cancellationToken);

    Task<ClaimedJob?> IKeyValueClient.ClaimAsync(
        string queue, ClaimOptions? options, CancellationToken cancellationToken) =>
        QueueCalls.ClaimAsync(this, queue, options, cancellationToken);

    Task<bool> IKeyValueClient.AckAsync(string receipt, CancellationToken cancellationToken) =>
        QueueCalls.ChangeAsync(this, JobAction.Ack, receipt, default, cancellationToken);

    Task<bool> IKeyValueClient.NackAsync(string receipt, TimeSpan delay, CancellationToken cancellationToken) =>
        QueueCalls.ChangeAsync(this, JobAction.Nack, receipt, delay, cancellationToken);

    Task<bool> IKeyValueClient.ExtendAsync(string receipt, TimeSpan lease, CancellationToken cancellationToken) =>
        QueueCalls.ChangeAsync(this, JobAction.Extend, receipt, lease, cancellationToken);

    Task<QueueStatus> IKeyValueClient.GetQueueStatusAsync(string queue, CancellationToken cancellationToken) =>
        QueueCalls.GetStatusAsync(this, queue, cancellationToken);

    IAsyncEnumerable<DeadLetter> IKeyValueClient.ListDeadLettersAsync(
        string queue, CancellationToken cancellationToken) =>
        QueueCalls.ListDeadLettersAsync(this, queue, cancellationToken);

    Task<bool> IKeyValueClient.RetryDeadLetterAsync(string queue, string id, CancellationToken cancellationToken) =>
        QueueCalls.ChangeDeadLetterAsync(this, JobAction.RetryDead, queue, id, cancellationToken);

    Task<bool> IKeyValueClient.DeleteDeadLetterAsync(string queue, string id, CancellationToken cancellationToken) =>
        QueueCalls.ChangeDeadLetterAsync(this, JobAction.DeleteDead, queue, id, cancellationToken);
}
