using System.ComponentModel.DataAnnotations;
using Microsoft.Extensions.Options;

namespace OrleansKv.Client;

/// <summary>
/// How long a client retries. Every change carries the same idempotency key in all its attempts, which makes a
/// retry safe.
/// </summary>
/// <remarks>
/// Refused connections, 503 and 429 responses, reads, and changes that are conditional on a revision are retried until
/// the deadline. Any other change whose response was lost is retried <see cref="LostAnswerRetries"/> times.
/// </remarks>
public sealed class RetryPolicy
{
    private const double Shortest = 0.001;
    private const double Day = 86_400;

    /// <summary>
    /// The time limit for an operation, including retries. Default 10 s, enough for several failovers.
    /// </summary>
    [OptionRange(Shortest, Day, "seconds")]
    public TimeSpan Deadline { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// The longest wait for one answer. Default 6 s: longer than a node's own operation timeout.
    /// </summary>
    [OptionRange(Shortest, Day, "seconds")]
    public TimeSpan AttemptTimeout { get; set; } = TimeSpan.FromSeconds(6);

    /// <summary>
    /// How long all nodes may refuse connections before the operation fails, ahead of its deadline; each node is
    /// tried at least once. Default 2 s: a wrong address or a stopped cluster is reported quickly.
    /// <see cref="TimeSpan.MaxValue"/>: the deadline alone decides.
    /// </summary>
    [OptionRange(0, 1e12, "seconds")]
    public TimeSpan RefusedPatience { get; set; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// How many times a change is retried after its response was lost. Default 3. A change that is conditional on a
    /// revision is retried until the deadline instead. The store applies the change at most once. If it can no longer
    /// tell whether it has, the outcome is unknown: read the key with <see cref="Consistency.Settled"/>.
    /// </summary>
    [OptionRange(0, int.MaxValue, "retries")]
    public int LostAnswerRetries { get; set; } = 3;

    /// <summary>
    /// The initial pause, after every node has been tried once. It doubles each round. Default 50 ms.
    /// </summary>
    [OptionRange(Shortest, Day, "seconds")]
    public TimeSpan FirstPause { get; set; } = TimeSpan.FromMilliseconds(50);

    /// <summary>
    /// The maximum pause between rounds of retries. Default 1 s, because the cluster normally recovers from the loss of
    /// a node within that time.
    /// </summary>
    [OptionRange(Shortest, Day, "seconds")]
    [NotBelowFirstPause]
    public TimeSpan LongestPause { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Returns the safety margin before a deadline, during which a change that has not been applied is no longer sent.
    /// If the deadline interrupted an attempt, the outcome would be unknown.
    /// </summary>
    internal static TimeSpan ReserveOf(TimeSpan deadline) =>
        TimeSpan.FromTicks(Math.Min(deadline.Ticks / 5, TimeSpan.TicksPerSecond));

    /// <summary>
    /// Lengthens a Retry-After by up to half, so that clients that were refused together do not return together.
    /// </summary>
    /// <param name="left">
    /// The time until the deadline. Jitter uses at most half of what remains after Retry-After.
    /// </param>
    internal static TimeSpan WithJitter(TimeSpan retryAfter, TimeSpan left, Random random)
    {
        if (retryAfter <= TimeSpan.Zero || retryAfter >= left) return retryAfter;
        var spread = Math.Min(retryAfter.Ticks, (left - retryAfter).Ticks) / 2;
        return retryAfter + TimeSpan.FromTicks((long)(spread * random.NextDouble()));
    }

    /// <summary>
    /// Returns the pause after a round of attempts. It grows exponentially and is randomly shortened by up to half, so
    /// that clients that failed together do not retry together.
    /// </summary>
    internal TimeSpan Pause(int round, Random random)
    {
        var ceiling =
            Math.Min(LongestPause.TotalMilliseconds, FirstPause.TotalMilliseconds * Math.Pow(2, round));
        return TimeSpan.FromMilliseconds(ceiling * (0.5 + random.NextDouble() / 2));
    }
}

/// <summary>Checks the policy; its code is generated from the attributes.</summary>
[OptionsValidator]
internal sealed partial class RetryPolicyValidator : IValidateOptions<RetryPolicy>;

/// <summary>Validates that <see cref="RetryPolicy.LongestPause"/> is not below the first pause.</summary>
internal sealed class NotBelowFirstPauseAttribute : ValidationAttribute
{
    protected override ValidationResult? IsValid(object? value, ValidationContext validationContext)
    {
        var policy = (RetryPolicy)validationContext.ObjectInstance;
        return policy.LongestPause >= policy.FirstPause ? null : new(
            $"{validationContext.DisplayName} is {policy.LongestPause.TotalSeconds:0.###} seconds: set it to at least "
            + $"the FirstPause, {policy.FirstPause.TotalSeconds:0.###} seconds.");
    }
}
