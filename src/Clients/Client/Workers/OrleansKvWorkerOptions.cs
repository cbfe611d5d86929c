using Microsoft.Extensions.Options;

namespace OrleansKv.Client;

/// <summary>How many jobs a worker does at a time, how it retries them, and how it stops.</summary>
public sealed class OrleansKvWorkerOptions
{
    /// <summary>The number of jobs that run at the same time, 1 to 1,000. Default 1.</summary>
    [OptionRange(1, 1000, "jobs")]
    public int Concurrency { get; set; } = 1;

    /// <summary>
    /// How long the job of a crashed worker stays hidden from the others; 1 s to 1 h. A job may run longer, because
    /// the worker extends its lease. Default 30 s.
    /// </summary>
    [OptionRange(1, 3600, "seconds")]
    public TimeSpan Lease { get; set; } = QueueLimits.DefaultLease;

    /// <summary>The number of attempts after which a job becomes a dead letter, 1 to 1,000. Default 5.</summary>
    [OptionRange(1, 1000, "attempts")]
    public int MaxAttempts { get; set; } = QueueLimits.DefaultAttempts;

    /// <summary>
    /// The delay after a job's first failure, 0 to 1 h. It doubles with each further failure, up to 1 h, and is
    /// shortened at random by up to 20%. Default 10 s.
    /// </summary>
    [OptionRange(0, 3600, "seconds")]
    public TimeSpan RetryDelay { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// How long running jobs may continue once the host is stopping, before they are canceled; 0 to 1 h. Keep it below
    /// the host's ShutdownTimeout, so that there is time to return them to the queue. Default 20 s.
    /// </summary>
    [OptionRange(0, 3600, "seconds")]
    public TimeSpan StopGrace { get; set; } = TimeSpan.FromSeconds(20);

    /// <summary>The name of the keyed client to use; null for the unnamed client.</summary>
    public string? ClientName { get; set; }
}

/// <summary>Checks the options; its code is generated from the attributes.</summary>
[OptionsValidator]
internal sealed partial class OrleansKvWorkerOptionsValidator : IValidateOptions<OrleansKvWorkerOptions>;
