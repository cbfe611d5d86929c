using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace OrleansKv.Providers;

/// <summary>
/// Decides when a stopping silo abandons its grains: normally at the host's ShutdownTimeout. If that is still .NET's
/// default, which may be too short for many grains, shutdown continues while it makes progress, for up to 5 minutes.
/// </summary>
/// <remarks>Raising the default instead would also affect the web server, and prolong a shutdown that hangs.</remarks>
#pragma warning disable CA1001 // the source has no timer, and its token is in use until the process ends
internal sealed class StopDeadline(IOptions<HostOptions> host, ILogger<StopDeadline> logger, TimeProvider time)
#pragma warning restore CA1001
{
    /// <summary>How long a shutdown may go without progress before it counts as stuck.</summary>
    private static readonly TimeSpan Silence = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan Longest = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan Default = new HostOptions().ShutdownTimeout;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// A tolerance for recognizing the host's timeout, whose timer starts a moment before services are notified.
    /// </summary>
    private static readonly TimeSpan Slack = TimeSpan.FromSeconds(2);

    private readonly CancellationTokenSource _passed = new();
    private int _isFollowing;

    /// <summary>The timestamp of the latest progress; 0 if there was none.</summary>
    private long _progressAt;

    public bool HasPassed => _passed.IsCancellationRequested;

    private bool MakesProgress =>
        Volatile.Read(ref _progressAt) is not 0 and var last && time.GetElapsedTime(last) < Silence;

    /// <summary>
    /// Derives the extended deadline from the host's shutdown token. The first call marks the start of shutdown; later
    /// calls only return the same token.
    /// </summary>
    /// <param name="timeout">The token that the host passes to its services when it stops.</param>
    /// <returns>The token to use instead.</returns>
    public CancellationToken Follow(CancellationToken timeout)
    {
        var begun = time.GetTimestamp();
        if (Interlocked.Exchange(ref _isFollowing, 1) == 0) timeout.Register(() => ExtendAsync(begun).Ignore());
        return _passed.Token;
    }

    /// <summary>
    /// Records progress, which extends the deadline: a grain was deactivated, or a stopping silo that needs this
    /// replica is still working.
    /// </summary>
    public void NoteProgress() => Volatile.Write(ref _progressAt, time.GetTimestamp());

    private async Task ExtendAsync(long begun)
    {
        // Extend only if the default timeout ran out, not if a caller of StopAsync canceled the token earlier.
        var isDefault = host.Value.ShutdownTimeout == Default && time.GetElapsedTime(begun) >= Default - Slack;
        if (isDefault && MakesProgress) logger.StopExtended(Default.TotalSeconds);
        while (isDefault && MakesProgress && time.GetElapsedTime(begun) < Longest)
            await Task.Delay(Pause, time, CancellationToken.None).ConfigureAwait(false);
        await _passed.CancelAsync();
    }
}
