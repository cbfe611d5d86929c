using Orleans.Streams;

namespace OrleansKv.Streaming;

/// <summary>
/// Fails the delivery of events to a grain that has no observer for their subscription. Orleans would drop them, and
/// answer as if they had been processed.
/// </summary>
internal sealed class UnobservedEvents : IIncomingGrainCallFilter
{
    public Task Invoke(IIncomingGrainCallContext context) =>
        context.InterfaceMethod == OrleansInternals.Deliver && IsOurs(context.Request.GetArgument(2))
            ? DeliverAsync(context)
            : context.Invoke();

    private static bool IsOurs(object? batch) =>
        batch is EventBatch or IBatchContainerBatch { BatchContainers: [EventBatch, ..] };

    /// <summary>
    /// Delivers a batch, and throws if the grain had no observer before or after. Both are checked, because the grain
    /// may attach its observer or unsubscribe during the call.
    /// </summary>
    private static async Task DeliverAsync(IIncomingGrainCallContext call)
    {
        var (extension, subscription) = (call.Request.GetTarget()!, (GuidId)call.Request.GetArgument(0)!);
        var wasObserved = OrleansInternals.HasObserver(extension, subscription);
        await call.Invoke();
        if (wasObserved || OrleansInternals.HasObserver(extension, subscription)) return;
        throw new OrleansException(
            $"The grain {call.TargetId} has no observer for its subscription {subscription.Guid}. "
            + (Consumer.IsImplicit(subscription.Guid)
                ? "Call ResumeAsync in IStreamSubscriptionObserver.OnSubscribed, or SubscribeAsync in OnActivateAsync."
                : "In OnActivateAsync, call ResumeAsync or UnsubscribeAsync for each of GetAllSubscriptionHandles."));
    }
}
