namespace OrleansKv.Client;

/// <summary>Runs a batch as one call per operation, for transports that have no batch request.</summary>
internal static class ClientBatch
{
    public const string TooLate = "The deadline of the batch had passed before this operation began.";

    /// <param name="within">The deadline of the whole batch.</param>
    /// <param name="change">Sends one change, whose deadline is set to the time that the batch has left.</param>
    public static async Task<IReadOnlyList<BatchResult>> RunAsync(
        IKeyValueClient client, PreparedOperation[] operations, TimeSpan within, TimeProvider time,
        Func<PreparedOperation, CancellationToken, Task<WriteResult>> change, CancellationToken cancellationToken)
    {
        return await BatchSchedule.RunAsync(
            operations, operation => operation.Key, within, time, RunOneAsync, NotBegun, cancellationToken)
            .ConfigureAwait(false);

        async ValueTask<BatchResult> RunOneAsync(PreparedOperation operation, TimeSpan left, CancellationToken stop)
        {
            if (operation.Change is not null && left < RetryPolicy.ReserveOf(within)) return NotBegun(operation);
            try
            {
                return operation.Change is null
                    ? new BatchResult.Read(
                        await client.TryGetAsync(operation.Key.Text, new() { Deadline = left }, stop)
                            .ConfigureAwait(false))
                    : new BatchResult.Written(
                        await change(operation with { Deadline = left }, stop).ConfigureAwait(false));
            }
            catch (RequestRefusedException e)
            {
                return new BatchResult.Refused(e);
            }
        }
    }

    private static BatchResult NotBegun(PreparedOperation operation) => operation.Change is null
        ? new BatchResult.Read(new ReadResult.Unavailable(TooLate))
        : new BatchResult.Written(new WriteResult.NotApplied(TooLate));
}
