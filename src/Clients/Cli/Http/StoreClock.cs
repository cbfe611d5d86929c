namespace OrleansKv.Cli.Http;

/// <summary>
/// The cluster's clock, by which keys expire; this machine's clock may be wrong. The cluster is asked once, on first
/// use, and elapsed time is added after that.
/// </summary>
internal sealed class StoreClock(StoreClient client, ServerChoice servers, TimeProvider machine)
{
    /// <summary>How long a command that also works without a cluster waits for one.</summary>
    private static readonly TimeSpan OptionalWait = TimeSpan.FromSeconds(2);

    private readonly Lock _gate = new();
    private Task<Reading>? _reading;

    /// <summary>
    /// If set, a cluster that does not answer is no error: this callback gets a warning, and this machine's clock is
    /// used.
    /// </summary>
    public Action<string>? WithoutCluster { get; init; }

    /// <summary>This machine's clock, for durations.</summary>
    public TimeProvider Machine => machine;

    /// <exception cref="CliException">No server answered.</exception>
    public async ValueTask<DateTimeOffset> NowAsync(CancellationToken cancellation)
    {
        lock (_gate) _reading ??= ReadAsync(cancellation);
        var reading = await _reading;
        return reading.Time + machine.GetElapsedTime(reading.Timestamp);
    }

    /// <returns>The time until a key expires, zero or less if it has; null if it never does.</returns>
    /// <inheritdoc cref="NowAsync" path="/exception"/>
    public async ValueTask<TimeSpan?> UntilAsync(DateTimeOffset? expiry, CancellationToken cancellation) =>
        expiry is { } end ? end - await NowAsync(cancellation) : null;

    private async Task<Reading> ReadAsync(CancellationToken cancellation)
    {
        DateTimeOffset? time = null;
        try
        {
            using var impatient = WithoutCluster is null ? null : client.WithAttemptsOf(OptionalWait, OptionalWait);
            time = await AskAsync(impatient ?? client, cancellation);
        }
        catch (CliException) when (WithoutCluster is not null)
        {
            WithoutCluster("No node answers, so the clock of this machine decides what has expired.");
        }
        // The timestamp is taken after the response, so this clock is never ahead, and never treats a live key as
        // expired.
        return new(time ?? machine.GetUtcNow(), machine.GetTimestamp());
    }

    /// <returns>Null if the nodes are of a release that does not send its time.</returns>
    private async Task<DateTimeOffset?> AskAsync(StoreClient asking, CancellationToken cancellation)
    {
        var reply = await asking.SendAsync(servers, new(HttpMethod.Get, "/_/cluster"), cancellation);
        if (reply.StoreTime is { } time) return time;

        // Only a node that is ready knows the time. The others answer this with a 503, so the client fails over.
        var ready = await asking.SendAsync(servers, new(HttpMethod.Get, "/_/health/ready"), cancellation);
        var known = new ServerChoice([ready.Server], Failover: false);
        return (await asking.SendAsync(known, new(HttpMethod.Get, "/_/cluster"), cancellation)).StoreTime;
    }

    private sealed record Reading(DateTimeOffset Time, long Timestamp);
}
