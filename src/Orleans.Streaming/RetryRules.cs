using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Runtime.Providers;

namespace OrleansKv.Streaming;

/// <summary>When a failed delivery is retried, reported and given up, according to Orleans' options.</summary>
/// <remarks>
/// The default is an hour, because an outage easily outlasts Orleans' minute. Without a limit, one bad event would keep
/// its queue from being trimmed.
/// </remarks>
internal sealed class RetryRules(string provider, IServiceProvider services)
{
    private readonly IMessageDeliveryBackoffProvider? _backoff = services
        .GetKeyedServices<IMessageDeliveryBackoffProvider>(provider).LastOrDefault(each => each is not NoAgentRetries);

    /// <summary>The time between calls of OnErrorAsync and of the failure handler.</summary>
    public TimeSpan Report { get; } =
        services.GetOptionsByName<StreamPullingAgentOptions>(provider).MaxEventDeliveryTime is { Ticks: > 0 } time
            ? time
            : TimeSpan.MaxValue;

    /// <summary>Orleans' default would give up after a minute, which an outage easily takes.</summary>
    public TimeSpan GiveUp =>
        Report == StreamPullingAgentOptions.DEFAULT_MAX_EVENT_DELIVERY_TIME ? TimeSpan.FromHours(1) : Report;

    /// <summary>How long a client that no gateway knows keeps its subscriptions.</summary>
    public TimeSpan ClientAbsence { get; } =
        services.GetRequiredService<IOptions<SiloMessagingOptions>>().Value.ClientDropTimeout;

    public TimeSpan PauseAfter(int failures) =>
        _backoff?.Next(failures - 1) ?? TimeSpan.FromSeconds(1 << Math.Min(failures - 1, 4));
}

/// <summary>
/// Ends the agent's own retries at their first pause. It cannot interrupt a pause when the silo stops, and it reads
/// nothing while it retries the lookup of a stream's subscribers.
/// </summary>
internal sealed class NoAgentRetries : IMessageDeliveryBackoffProvider
{
    public TimeSpan Next(int attempt) => throw new OrleansException(
        "The previous log entry has the cause. OrleansKv retries the event, or has kept it as a dead letter.");
}
