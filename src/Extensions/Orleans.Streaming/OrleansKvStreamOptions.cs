namespace Orleans.Configuration;

/// <summary>Options of a stream provider. They are named options, with the provider's name.</summary>
/// <remarks>An Orleans client whose options name no store sends its events through a silo.</remarks>
public sealed class OrleansKvStreamOptions : OrleansKvProviderOptions
{
    /// <summary>
    /// How long an event is kept after it was delivered, so that consumers can resume from its token; zero to 100
    /// years. Default one hour. An event that has not been delivered is always kept.
    /// </summary>
    public TimeSpan Retention { get; set; } = TimeSpan.FromHours(1);

    /// <summary>
    /// The number of queues that the streams share, 1 to 256; each is read by one silo. The number is stored at the
    /// first start, and a different one later fails at startup. Default null: the stored number, or 1 at the first
    /// start.
    /// </summary>
    public int? QueueCount { get; set; }
}
