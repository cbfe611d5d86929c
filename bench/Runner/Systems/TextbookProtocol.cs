using System.Net;
using Orleans.Concurrency;
using OrleansKv.Load;
using OrleansKv.Textbook;

namespace OrleansKv.Runner.Systems;

/// <summary>
/// Calls the grains of the textbook design through one Orleans client, which all callers share. Like the store's
/// client, it retries a failed call until the caller cancels it.
/// </summary>
/// <param name="written">Returns the keys that a put writes in a transaction. Null: a put is a plain write.</param>
internal sealed class TextbookProtocol(IGrainFactory grains, Func<long, long[]>? written) : Protocol
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(20);

    public override ValueTask<IConnection> ConnectAsync(IPEndPoint server, CancellationToken cancellation) =>
        new(new Caller(grains, written));

    /// <summary>Orleans reports a call that expired during placement as canceled.</summary>
    private static bool IsTransient(Exception e, CancellationToken cancellation) =>
        e is OrleansException or TimeoutException
        || (e is OperationCanceledException && !cancellation.IsCancellationRequested);

    private sealed class Caller(IGrainFactory grains, Func<long, long[]>? written) : IConnection
    {
        /// <summary>
        /// The client chooses a gateway by grain id. Random ids therefore spread transactions over all silos.
        /// </summary>
        private const int Writers = 64;

        public async ValueTask<Ending> PutAsync(long key, ReadOnlyMemory<byte> value, CancellationToken cancellation)
        {
            var bytes = value.ToArray().AsImmutable();
            var keys = written is null ? null : Array.ConvertAll(written(key), KeyName);
            while (true)
            {
                try
                {
                    var call = keys is null
                        ? grains.GetGrain<IKeyGrain>(KeyName(key)).SetAsync(bytes)
                        : grains.GetGrain<IWriterGrain>(Random.Shared.Next(Writers)).SetAllAsync(new(keys), bytes);
                    await call.WaitAsync(cancellation);
                    return Ending.Success;
                }
                catch (Exception e) when (IsTransient(e, cancellation))
                {
                    await Task.Delay(RetryPause, cancellation);
                }
            }
        }

        public async ValueTask<Ending> GetAsync(long key, CancellationToken cancellation)
        {
            while (true)
            {
                try
                {
                    var value = await grains.GetGrain<IKeyGrain>(KeyName(key)).GetAsync();
                    return value.Value is null ? Ending.Absent : Ending.Success;
                }
                catch (Exception e) when (IsTransient(e, cancellation))
                {
                    await Task.Delay(RetryPause, cancellation);
                }
            }
        }

        public void Dispose()
        {
        }
    }
}
