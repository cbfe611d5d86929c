using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace OrleansKv.Providers.Notices;

/// <summary>
/// Reports the problems of a running silo. Each warning is logged once, and stored while the problem lasts.
/// </summary>
internal sealed class SiloWarnings(NoticeBoard board, ILogger<SiloWarnings> logger)
    : ILifecycleParticipant<ISiloLifecycle>
{
    private static readonly TimeSpan Renewal = TimeSpan.FromSeconds(2);

    /// <summary>The time to live of a stored warning, long enough to survive a missed renewal.</summary>
    private static readonly TimeSpan Life = 3 * Renewal;

    /// <summary>The current warnings, by subject; a silo has a few subjects for each of its providers.</summary>
    private readonly ConcurrentDictionary<string, Warning> _current = new();

    public void Participate(ISiloLifecycle lifecycle) => lifecycle.Subscribe(
        nameof(SiloWarnings), ServiceLifecycleStage.Active + 1, StartAsync, _ =>
        {
            // Delete the stored warnings in the background, so as not to delay the deactivation of grains.
            foreach (var subject in _current.Keys) board.TryPostAsync(KeyOf(subject), null).Ignore();
            return Task.CompletedTask;
        });

    /// <param name="subject">
    /// Identifies the warning. A new warning replaces an earlier one with the same subject.
    /// </param>
    /// <param name="isForDoctor">False if 'kv doctor' finds the problem by itself.</param>
    public void Raise(string subject, string problem, string advice, bool isForDoctor = true)
    {
        var warning = new Warning(board.NoticeOf(problem, advice), isForDoctor);
        if (_current.GetValueOrDefault(subject) == warning) return;
        _current[subject] = warning;
        logger.Warned(problem, advice);
    }

    public void End(string subject)
    {
        if (!_current.TryRemove(subject, out var warning)) return;
        logger.WarningEnded(warning.Notice.Problem);
        board.TryPostAsync(KeyOf(subject), null).Ignore();
    }

    private async Task StartAsync(CancellationToken cancellation)
    {
        await RenewAsync(cancellation);
        board.Store.Stop.RepeatUntilStop(Renewal, RenewAsync);
    }

    private async Task<bool> RenewAsync(CancellationToken cancellation)
    {
        await Task.WhenAll(_current.Where(warning => warning.Value.IsForDoctor)
            .Select(warning => board.TryPostAsync(KeyOf(warning.Key), warning.Value.Notice, Life)))
            .WaitAsync(cancellation);
        return true;
    }

    private string KeyOf(string subject) => $"{SiloNotice.Warnings}{board.Address}/{ProviderKeys.Part(subject)}";

    private sealed record Warning(SiloNotice Notice, bool IsForDoctor);
}
