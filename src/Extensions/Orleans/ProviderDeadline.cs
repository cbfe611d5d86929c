using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using OrleansKv.Client;
using OrleansKv.Client.Retrying;

namespace OrleansKv.Providers;

/// <summary>Decides how long a provider's calls wait for a store that is merely busy.</summary>
internal static class ProviderDeadline
{
    /// <summary>
    /// The part of Orleans' response timeout that a call may use. The rest lets the grain's caller get the reason for a
    /// failure, instead of a timeout.
    /// </summary>
    private const double Share = 0.8;

    private static readonly RetryPolicy Default = new();

    /// <param name="retry">The retry policy of the provider's client; null for the default.</param>
    /// <returns>
    /// Null if the deadline of the policy always applies: the application has chosen its own time limits, or the
    /// response timeout is short.
    /// </returns>
    public static BusyDeadline? WhileBusy(IServiceProvider services, RetryPolicy? retry = null)
    {
        if (retry is not null && (retry.Deadline, retry.AttemptTimeout) != (Default.Deadline, Default.AttemptTimeout))
            return null;
        var timeout = services.GetService<ILocalSiloDetails>() is null
            ? services.GetRequiredService<IOptions<ClientMessagingOptions>>().Value.ResponseTimeout
            : services.GetRequiredService<IOptions<SiloMessagingOptions>>().Value.ResponseTimeout;
        var stop = services.GetRequiredService<SiloStop>();
        return Share * timeout > Default.Deadline ? new(Share * timeout, () => stop.IsOutOfTime) : null;
    }
}
