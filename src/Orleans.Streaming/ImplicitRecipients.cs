using Microsoft.Extensions.DependencyInjection;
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
    public async Task AttachAsync(Page page, QueueSubscriptions subscriptions)
    {
        foreach (var batch in page.Batches)
        {
            var stream = batch.StreamId;
            if (batch.Stored.Recipient is not { } recipient || !Consumer.IsImplicit(recipient)) continue;
            if (subscriptions.Find(stream, recipient) is not null || subscriptions.AwaitsLookup(stream)) continue;
            var lag = new Lag(Lag.NameOf(stream), recipient, Place.At(page.From).Sequence, 0);
            subscriptions.Park(stream, lag with { Since = batch.Stored.SentAt });
            var agent = services.GetRequiredService<IGrainContextAccessor>().GrainContext;
            if (await FindAsync(stream, recipient) is { } found)
                await OrleansInternals.AddSubscriberAsync(agent, found);
        }
    }
}
