using Microsoft.Extensions.Diagnostics.HealthChecks;
using OrleansKv;
using OrleansKv.Client;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Registers the health check of the store.</summary>
public static class OrleansKvHealthChecks
{
    /// <summary>
    /// Adds a check that is healthy while the store answers a linearizable read, which takes a majority of the nodes.
    /// </summary>
    /// <param name="builder">The result of services.AddHealthChecks().</param>
    /// <param name="name">The name of the check in reports.</param>
    /// <param name="clientName">
    /// The name under which AddKeyedOrleansKvHttp registered the client; null for the unnamed client.
    /// </param>
    /// <param name="failureStatus">What the check reports when the read fails; null: unhealthy.</param>
    /// <param name="tags">Tags by which checks can be selected.</param>
    /// <param name="timeout">The longest wait for the read, above 0; null: 2 s.</param>
    public static IHealthChecksBuilder AddOrleansKv(
        this IHealthChecksBuilder builder, string name = "orleanskv", string? clientName = null,
        HealthStatus? failureStatus = null, IEnumerable<string>? tags = null, TimeSpan? timeout = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(name);
        OptionChecks.CheckDeadline(timeout, nameof(timeout));
        return builder.Add(new HealthCheckRegistration(
            name,
            services => new StoreHealthCheck(
                clientName is null
                    ? services.GetRequiredService<IKeyValueClient>()
                    : services.GetRequiredKeyedService<IKeyValueClient>(clientName),
                timeout ?? TimeSpan.FromSeconds(2)),
            failureStatus, tags));
    }
}

/// <summary>Checks that a majority of the nodes answers, by a linearizable read of a key that need not exist.</summary>
internal sealed class StoreHealthCheck(IKeyValueClient client, TimeSpan deadline) : IHealthCheck
{
    private const string Key = "orleanskv/health";

    public async Task<HealthCheckResult> CheckHealthAsync(
        HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        try
        {
            await ReadAsync(cancellationToken).ConfigureAwait(false);
            return HealthCheckResult.Healthy("The store answers linearizable reads.");
        }
        catch (KeyValueException e)
        {
            return new(context.Registration.FailureStatus, $"The store does not answer reads: {e.Message}");
        }
    }

    private async Task ReadAsync(CancellationToken cancellation)
    {
        try
        {
            var read = await client.TryGetAsync(Key, new() { Deadline = deadline }, cancellation).ConfigureAwait(false);
            read.OrThrow();
        }
        catch (RequestRefusedException e) when (e.Type == "forbidden")
        {
            // The token is valid, but limited to prefixes that the client does not know.
            var probe = client is HttpKeyValueClient http
                ? http.ProbeMajorityAsync(deadline, cancellation)
                : CheckStatusAsync(cancellation);
            await probe.ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Asks a node whether it reaches a majority. This is the fallback for a wrapped client, which cannot send the HTTP
    /// client's probe.
    /// </summary>
    private async Task CheckStatusAsync(CancellationToken cancellation)
    {
        var status = await client.GetStatusAsync(cancellation).WaitAsync(deadline, RealClock.Time, cancellation)
            .ConfigureAwait(false);
        if (!status.Ready) throw new StoreUnavailableException(status.Problem ?? $"{status.Node} is not ready.");
    }
}
