using System.Text.Json;
using Microsoft.Extensions.Logging;

namespace OrleansKv.Providers.Notices;

/// <summary>
/// Keeps the outcome of a stop for the next start, if the store was no longer there to take it. Only a silo with an
/// embedded replica has a folder for that.
/// </summary>
/// <param name="folder">Returns null if the silo has none.</param>
internal sealed class StopFile(Func<string?> folder, ILogger<StopFile> logger)
{
    /// <summary>A disk that hangs must not keep the process from ending.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(2);

    /// <param name="notice">Null: nothing was lost, so the key is to be deleted.</param>
    public Task KeepAsync(string key, SiloNotice? notice) => TryAsync(path =>
        Task.Run(() => File.WriteAllBytes(path, JsonSerializer.SerializeToUtf8Bytes(new Outcome(key, notice))))
            .WaitAsync(MaxWait, RealTime.Clock));

    public Task PostAsync(NoticeBoard board) => TryAsync(async path =>
    {
        if (!File.Exists(path)) return;
        var outcome = JsonSerializer.Deserialize<Outcome>(await File.ReadAllBytesAsync(path));
        if (outcome?.Key is null || await board.TryPostAsync(outcome.Key, outcome.Notice)) File.Delete(path);
    });

    private async Task TryAsync(Func<string, Task> use)
    {
        if (folder() is not { } known) return;
        var path = Path.Combine(known, "last-stop.json");
        try
        {
            await use(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or JsonException or TimeoutException)
        {
            logger.StopFileFailed(path, e.Message);
        }
    }

    private sealed record Outcome(string? Key, SiloNotice? Notice);
}
