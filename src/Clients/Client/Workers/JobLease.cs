namespace OrleansKv.Client;

/// <summary>Extends the lease of a claimed job until it is disposed, and signals if the lease is lost.</summary>
/// <remarks>
/// The lease is timed by this machine's clock from the arrival of the claim, so it may end at the store a moment
/// earlier. That can only repeat work: the store rejects the receipt once the job has been claimed again.
/// </remarks>
internal sealed class JobLease : IAsyncDisposable
{
    private readonly CancellationTokenSource _lost;
    private readonly CancellationTokenSource _ended;
    private readonly CancellationTokenSource _disposed = new();
    private readonly Task _extending;

    /// <param name="abort">Also cancels <see cref="Ended"/>. Extensions continue while the job winds down.</param>
    public JobLease(IKeyValueClient client, string receipt, TimeSpan lease, TimeProvider time, CancellationToken abort)
    {
        _lost = new(lease, time);
        _ended = CancellationTokenSource.CreateLinkedTokenSource(_lost.Token, abort);
        Ended = _ended.Token;
        _extending = ExtendAsync(client, receipt, lease, time);
    }

    /// <summary>Canceled if the receipt is rejected, the lease runs out in an outage, or the worker aborts.</summary>
    public CancellationToken Ended { get; }

    public async ValueTask DisposeAsync()
    {
        await _disposed.CancelAsync().ConfigureAwait(false);
        await _extending.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _ended.Dispose();
        _lost.Dispose();
        _disposed.Dispose();
    }

    /// <summary>Extends after each third of the lease, which leaves two thirds for retries.</summary>
    private async Task ExtendAsync(IKeyValueClient client, string receipt, TimeSpan lease, TimeProvider time)
    {
        var pause = lease / 3;
        while (true)
        {
            await KeySignal.PauseAsync(pause, time, _disposed.Token).ConfigureAwait(false);
            if (_disposed.IsCancellationRequested || _lost.IsCancellationRequested) return;
            var sent = time.GetTimestamp();
            try
            {
                if (!await client.ExtendAsync(receipt, lease, _disposed.Token).ConfigureAwait(false)) break;
            }
            catch (KeyValueException)
            {
                pause = lease / 30;
                continue;
            }
            var left = lease - time.GetElapsedTime(sent);
            if (left <= TimeSpan.Zero) break;
#pragma warning disable RS0030 // the source has its clock
            _lost.CancelAfter(left);
#pragma warning restore RS0030
            pause = left / 3;
        }
        await _lost.CancelAsync().ConfigureAwait(false);
    }
}
