using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace OrleansKv.Providers;

/// <summary>
/// Decides when a stopping silo abandons its grains. That is at the host's ShutdownTimeout, unless it has .NET's
/// default, which knows nothing of the number of grains: then the stop continues for as long as it makes progress.
/// </summary>
/// <remarks>A longer default would also apply to the web server, and to a stop that hangs.</remarks>
#pragma warning disable CA1001 // the source has no timer, and its token is in use until the process ends
internal sealed class StopDeadline(IOptions<HostOptions> host, ILogger<StopDeadline> logger, TimeProvider time)
#pragma warning restore CA1001
{
    /// <summary>A stop that has made no progress for this long is stuck.</summary>
    private static readonly TimeSpan Silence = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan Longest = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan Default = new HostOptions().ShutdownTimeout;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    /// <summary>The host starts its timer a moment before it tells its services.</summary>
    private static readonly TimeSpan Slack = TimeSpan.FromSeconds(2);

    private readonly CancellationTokenSource _passed = new();
    private int _isFollowing;

    /// <summary>A timestamp; 0: none yet.</summary>
    private long _progressAt;

    public bool HasPassed => _passed.IsCancellationRequested;

    private bool MakesProgress =>
        Volatile.Read(ref _progressAt) is not 0 and var last && time.GetElapsedTime(last) < Silence;

    /// <summary>The first call marks the beginning of the stop; later ones only return the token.</summary>
    /// <param name="timeout">The token that the host passes to its services when it stops.</param>
    /// <returns>The token to use instead.</returns>
    public CancellationToken Follow(CancellationToken timeout)
    {
        var begun = time.GetTimestamp();
        if (Interlocked.Exchange(ref _isFollowing, 1) == 0) timeout.Register(() => ExtendAsync(begun).Ignore());
        return _passed.Token;
    }

    /// <summary>A grain has been deactivated, or a silo that needs this one's replica is still at work.</summary>
    public void NoteProgress() => Volatile.Write(ref _progressAt, time.GetTimestamp());

    private async Task ExtendAsync(long begun)
    {
        // A caller of StopAsync may have canceled it sooner.
        var isDefault = host.Value.ShutdownTimeout == Default && time.GetElapsedTime(begun) >= Default - Slack;
        if (isDefault && MakesProgress) logger.StopExtended(Default.TotalSeconds);
        while (isDefault && MakesProgress && time.GetElapsedTime(begun) < Longest)
            await Task.Delay(Pause, time, CancellationToken.None).ConfigureAwait(false);
        await _passed.CancelAsync();
    }
}
