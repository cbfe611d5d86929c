using System.Text.Json;
using Microsoft.Extensions.Logging;
using OrleansKv.Client;

namespace OrleansKv.Providers.Notices;

/// <summary>
/// Logs, at startup, the reports of lost grain states that earlier silos stored, and then sets them to expire.
/// </summary>
internal sealed class EarlierLosses(NoticeBoard board, ILogger<EarlierLosses> logger)
    : ILifecycleParticipant<ISiloLifecycle>
{
    /// <summary>How long 'kv doctor' shows a report that has been logged.</summary>
    public static readonly TimeSpan Kept = TimeSpan.FromDays(1);

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(2);

    private readonly DateTimeOffset _startedAt = RealTime.Clock.GetUtcNow();

    /// <summary>
    /// The keys of the reports already logged. The set stays small: polling ends once no other silo is stopping.
    /// </summary>
    private readonly HashSet<string> _logged = [];

    public void Participate(ISiloLifecycle lifecycle) =>
        lifecycle.Subscribe(nameof(EarlierLosses), ServiceLifecycleStage.Active, _ =>
        {
            board.Store.Stop.RepeatUntilStop(Pause, LogAsync);
            return Task.CompletedTask;
        });

    /// <returns>Whether a silo is still stopping.</returns>
    private async Task<bool> LogAsync(CancellationToken cancellation)
    {
        var (store, isAnyStopping) = (board.Store, false);
        await foreach (var entry in store.ListAsync(SiloNotice.Losses, cancellation))
        {
            // Skip reports that were logged before this silo started. Silos that start together all log a report.
            if (entry.ExpiresAt - Kept < _startedAt || Read(entry.Value!) is not { } notice) continue;
            if (notice.Lease is { } lease)
            {
                // An unfinished stop is no loss while the silo still has its lease. If the lease is gone, read the
                // notice again: the silo may have finished and deleted it since the listing.
                var isOpen = await store.GetAsync(lease, cancellation) is not null
                    || (await store.GetAsync(entry.Key, cancellation))?.Revision != entry.Revision;
                isAnyStopping |= isOpen;
                if (isOpen) continue;
            }
            if (_logged.Add(entry.Key)) logger.StatesLostEarlier(notice.Silo, notice.Problem, notice.Advice);
            var expiring = new WriteOptions { Condition = Condition.At(entry.Revision), TimeToLive = Kept };
            if (entry.ExpiresAt is null) await store.SetAsync(entry.Key, entry.Value!, expiring, cancellation);
        }
        return isAnyStopping;
    }

    private static SiloNotice? Read(Value value)
    {
        try
        {
            return JsonRows.Decode<SiloNotice>(value);
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
