using System.Text.Json;
using Microsoft.Extensions.Logging;
using OrleansKv.Client;

namespace OrleansKv.Providers.Notices;

/// <summary>Logs at the start what earlier silos have lost. From then on, such a report expires.</summary>
internal sealed class EarlierLosses(NoticeBoard board, ILogger<EarlierLosses> logger)
    : ILifecycleParticipant<ISiloLifecycle>
{
    /// <summary>How long 'kv doctor' shows a report that has been logged.</summary>
    public static readonly TimeSpan Kept = TimeSpan.FromDays(1);

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(2);

    private readonly DateTimeOffset _startedAt = RealTime.Clock.GetUtcNow();

    /// <summary>The keys that this silo has logged. It looks only until the stops that it has found are over.</summary>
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
            // Silos that start together all log it.
            if (entry.ExpiresAt - Kept < _startedAt || Read(entry.Value!) is not { } notice) continue;
            if (notice.Lease is { } lease)
            {
                // Without its lease, the silo may also have finished and deleted the notice since the listing.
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
