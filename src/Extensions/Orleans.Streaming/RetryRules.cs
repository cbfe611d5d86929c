using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Runtime.Providers;

namespace OrleansKv.Streaming;

/// <summary>When a failed delivery is retried, reported and given up, according to Orleans' options.</summary>
/// <remarks>
/// By default an event is retried for an hour, because an outage easily outlasts Orleans' default of a minute. Without
/// a limit, one bad event would keep its queue from being trimmed.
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

    /// <summary>
    /// How long an event is retried before it becomes a dead letter: MaxEventDeliveryTime, or an hour if that has
    /// Orleans' default of a minute, which an outage easily outlasts.
    /// </summary>
    public TimeSpan GiveUp =>
        Report == StreamPullingAgentOptions.DEFAULT_MAX_EVENT_DELIVERY_TIME ? TimeSpan.FromHours(1) : Report;

    /// <summary>How long a client that no gateway knows keeps its subscriptions.</summary>
    public TimeSpan ClientAbsence { get; } =
        services.GetRequiredService<IOptions<SiloMessagingOptions>>().Value.ClientDropTimeout;

    public TimeSpan PauseAfter(int failures) =>
        _backoff?.Next(failures - 1) ?? TimeSpan.FromSeconds(1 << Math.Min(failures - 1, 4));
}

/// <summary>
/// Disables the pulling agent's own retries, by throwing when it asks for a retry delay. The agent cannot interrupt a
/// retry delay at shutdown, and reads nothing while it retries the lookup of a stream's subscribers.
/// </summary>
internal sealed class NoAgentRetries : IMessageDeliveryBackoffProvider
{
    public TimeSpan Next(int attempt) => throw new OrleansException(
        "The previous log entry has the cause. OrleansKv retries the event, or has kept it as a dead letter.");
}
