using Microsoft.Extensions.Logging;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Integrity;

/// <summary>Checks the store's files every 2 s, so that writes to deleted files are not acknowledged.</summary>
internal sealed class FileWatch(RocksStore store, NodeId self, OperationClock clock, ILogger log)
{
    private const int PauseMilliseconds = 2000;

    public async Task RunAsync(CancellationToken cancellation)
    {
        while (!cancellation.IsCancellationRequested)
        {
            if (store.CheckFiles()) Log.LogReplaced(log, self);
            await clock.PauseAsync(PauseMilliseconds, cancellation);
        }
    }
}
