using Microsoft.Extensions.DependencyInjection;
using Orleans.Streams;
using OrleansKv.Providers;

namespace OrleansKv.Streaming;

/// <summary>Finds the implicit subscriber of a resent dead letter, and makes the pulling agent serve it.</summary>
/// <remarks>
/// An agent looks up the subscribers of a stream once, so it does not know a class that has returned since.
/// </remarks>
/// <param name="classes">The manifest in which the subscribers are looked up.</param>
internal sealed class ImplicitRecipients(string provider, IClusterManifestProvider classes, IServiceProvider services)
{
    /// <summary>The recipients that wait for a cursor, with the timestamp of their last letter.</summary>
    private readonly Dictionary<(StreamId Stream, Guid Recipient), long> _parkedAt = [];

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
    /// Parks the recipients in a new page that have no cursor, so the checkpoint keeps their events until
    /// <see cref="AttachAsync"/> has given them one. Runs on the agent's scheduler.
    /// </summary>
    public void Park(Page page, QueueSubscriptions subscriptions)
    {
        foreach (var batch in page.Batches)
        {
            var stream = batch.StreamId;
            if (batch.Stored.Recipient is not { } recipient || !Consumer.IsImplicit(recipient)) continue;
            if (subscriptions.Find(stream, recipient) is not null || subscriptions.AwaitsLookup(stream)) continue;
            var lag = new Lag(Lag.NameOf(stream), recipient, Place.At(page.From).Sequence, 0);
            subscriptions.Park(stream, lag with { Since = batch.Stored.SentAt });
            _parkedAt[(stream, recipient)] = RealTime.Clock.GetTimestamp();
        }
    }

    /// <summary>
    /// Subscribes the parked recipients whose class this silo knows. The others keep waiting, since the silo that
    /// resent a letter may have learned of the class sooner. Runs on the agent's scheduler.
    /// </summary>
    /// <param name="patience">How long an unknown recipient may keep the queue from being trimmed.</param>
    public async Task AttachAsync(QueueSubscriptions subscriptions, TimeSpan patience)
    {
        if (_parkedAt.Count == 0) return;
        foreach (var ((stream, recipient), since) in _parkedAt.ToArray())
        {
            if (await FindAsync(stream, recipient) is { } found)
            {
                var agent = services.GetRequiredService<IGrainContextAccessor>().GrainContext;
                if (subscriptions.Find(stream, recipient) is null)
                    await OrleansInternals.AddSubscriberAsync(agent, found);
            }
            else if (RealTime.Clock.GetElapsedTime(since) < patience) continue;
            else subscriptions.GiveUp(stream, recipient);
            _parkedAt.Remove((stream, recipient));
        }
    }
}
