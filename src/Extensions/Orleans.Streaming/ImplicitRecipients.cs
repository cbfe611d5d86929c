using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Streams;

namespace OrleansKv.Streaming;

/// <summary>Finds the implicit subscriber of a resent dead letter, and makes the pulling agent serve it.</summary>
/// <remarks>
/// An agent looks up the subscribers of a stream once, so it does not know a class that has returned since.
/// </remarks>
/// <param name="classes">The manifest in which the subscribers are looked up.</param>
internal sealed class ImplicitRecipients(string provider, IClusterManifestProvider classes, IServiceProvider services)
{
    private IStreamPubSub PubSub =>
        field ??= (IStreamPubSub)OrleansInternals.NewPubSub(classes, StreamPubSubType.ImplicitOnly, services);

    public static bool HasImplicitRecipient(EventBatch batch) =>
        batch.Stored.Recipient is { } recipient && Consumer.IsImplicit(recipient);

    /// <returns>Null if no class has this subscription to the stream.</returns>
    public async Task<PubSubSubscriptionState?> FindAsync(StreamId stream, Guid subscription)
    {
        // The implicit pub-sub registers nothing, and answers from memory.
        var all = await PubSub.RegisterProducer(new(provider, stream), default, CancellationToken.None);
        return all.FirstOrDefault(each => each.SubscriptionId.Guid == subscription);
    }

    /// <summary>
    /// Subscribes the recipients in a new page that have no cursor. Their positions are parked first, so the checkpoint
    /// keeps the events until they have one. Runs on the agent's scheduler.
    /// </summary>
    public async Task AttachAsync(Page page, QueueSubscriptions subscriptions, ILogger log)
    {
        foreach (var batch in page.Batches.Where(HasImplicitRecipient))
        {
            var stream = batch.StreamId;
            var recipient = batch.Stored.Recipient!.Value;
            if (await FindAsync(stream, recipient) is not { } found)
            {
                // The class was removed after the resending. A parked position would keep the queue from being trimmed.
                log.SubscriptionGone(recipient, stream);
                continue;
            }
            if (subscriptions.Find(stream, recipient) is not null || subscriptions.AwaitsLookup(stream)) continue;
            var lag = new Lag(Lag.NameOf(stream), recipient, Place.At(page.From).Sequence, 0);
            subscriptions.Park(stream, lag with { Since = batch.Stored.SentAt });
            var agent = services.GetRequiredService<IGrainContextAccessor>().GrainContext;
            await OrleansInternals.AddSubscriberAsync(agent, found);
        }
    }
}
