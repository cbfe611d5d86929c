using System.Text.Json;
using Microsoft.Extensions.Logging;

namespace OrleansKv.Providers.Notices;

/// <summary>
/// A file that keeps the shutdown report until the next start, if the store was unavailable. It is in the data folder,
/// so only a silo with an embedded replica has one.
/// </summary>
/// <param name="folder">Returns the data folder, or null if the silo has none.</param>
internal sealed class StopFile(Func<string?> folder, ILogger<StopFile> logger)
{
    /// <summary>The timeout for writing the file, so that a hung disk cannot keep the process from exiting.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(2);

    /// <param name="notice">The report to store under the key; null if nothing was lost, which deletes the key.</param>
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
