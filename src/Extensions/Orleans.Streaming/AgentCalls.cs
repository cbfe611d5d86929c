using System.Runtime.CompilerServices;
using Orleans.Streams;
using OrleansKv.Providers;

namespace OrleansKv.Streaming;

/// <summary>
/// Intercepts the outgoing calls of Orleans' pulling agents, so that slow subscribers cannot block them. Otherwise an
/// agent reads nothing until a new stream's subscribers have answered, and a stopping silo waits for all of the agent's
/// calls before it deactivates any grain.
/// </summary>
/// <remarks>An agent of our own would lose Orleans' filters, balancers and pub-sub.</remarks>
internal sealed class AgentCalls : IOutgoingGrainCallFilter, IDisposable
{
    /// <summary>How long after shutdown begins the agents may keep calling UnregisterProducer.</summary>
    private static readonly TimeSpan UnregisterTime = TimeSpan.FromSeconds(1);

    private readonly ConditionalWeakTable<IGrainContext, QueueReader> _readers = [];

    /// <summary>
    /// Limits concurrent UnregisterProducer calls, so that few are still running when grains save their final states.
    /// </summary>
    private readonly SemaphoreSlim _unregistering = new(64);
    private readonly Countdown _late = new();

    public AgentCalls(SiloStop stop) => stop.Begun.Register(() => _late.Start(UnregisterTime));

    public void Dispose() => _late.Dispose();

    public void Add(IGrainContext agent, QueueReader reader) => _readers.AddOrUpdate(agent, reader);

    public Task Invoke(IOutgoingGrainCallContext context) =>
        context.SourceContext is SystemTarget agent && _readers.TryGetValue(agent, out var reader)
        && context.InterfaceMethod.Module == OrleansInternals.Extension.Module
            ? InvokeAsync(context, reader)
            : context.Invoke();

    /// <param name="abandon">Ends the wait, but not the call.</param>
    private static Task SendAsync(IOutgoingGrainCallContext call, CancellationToken abandon)
    {
        var sent = call.Invoke();
        sent.Ignore();
        return sent.WaitAsync(abandon);
    }

    private async Task InvokeAsync(IOutgoingGrainCallContext call, QueueReader reader)
    {
        var subscriptions = reader.Cache.Subscriptions;
        StreamId? lookup = call.MethodName == "RegisterProducer" ? Argument<QualifiedStreamId>(0).StreamId : null;
        try
        {
            // Skip the agent's handshake. Delivery asks the subscriber later, when that blocks no other stream.
            if (call.InterfaceMethod == OrleansInternals.Handshake) call.Result = null;
            else if (call.InterfaceMethod == OrleansInternals.Deliver)
                await subscriptions.Find(Argument<QualifiedStreamId>(1), Argument<GuidId>(0).Guid)!.Delivery!
                    .RunAsync(call);
            else if (call.MethodName == "UnregisterProducer") await UnregisterAsync(call);
            else if (call.InterfaceMethod == OrleansInternals.Error
                && Consumer.IsImplicit(Argument<GuidId>(0).Guid) && !reader.Classes.IsPresent(call.TargetId.Type))
                call.Result = null; // see Consumer.IsAbsent
            else await SendAsync(call, reader.Stopping);
        }
        catch (Exception) when (reader.Stopping.IsCancellationRequested)
        {
            // Pretend success while stopping: the agent would report an exception to the subscriber, and might end the
            // subscription.
            call.Result = lookup is null ? null : new HashSet<PubSubSubscriptionState>();
        }
        catch (Exception e) when (lookup is { } stream)
        {
            subscriptions.NoteFailedLookup(stream, e, reader.Cache.Now);
            throw;
        }

        T Argument<T>(int index) => (T)call.Request.GetArgument(index)!;
    }

    /// <summary>
    /// Sends an UnregisterProducer call, unless shutdown has no time left for it. Each call costs a write. Skipping one
    /// is harmless: the next agent replaces the registration, as it does after a crash.
    /// </summary>
    private async Task UnregisterAsync(IOutgoingGrainCallContext call)
    {
        // Wait without a token: cancellation would throw an exception for each of perhaps 100,000 calls.
        await _unregistering.WaitAsync(CancellationToken.None);
        if (!_late.Token.IsCancellationRequested)
            await SendAsync(call, _late.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _unregistering.Release();
        call.Result = null;
    }
}

/// <summary>Wraps the application's stream failure handler, so that a stopping agent does not wait for it.</summary>
internal sealed class InterruptibleHandler(IStreamFailureHandler handler, Func<CancellationToken> stopping)
    : IStreamFailureHandler
{
    public bool ShouldFaultSubsriptionOnError => handler.ShouldFaultSubsriptionOnError;

    public Task OnDeliveryFailure(
        GuidId subscriptionId, string streamProviderName, StreamId streamIdentity,
        StreamSequenceToken? sequenceToken) =>
        handler.OnDeliveryFailure(subscriptionId, streamProviderName, streamIdentity, sequenceToken)
            .WaitAsync(stopping());

    public Task OnSubscriptionFailure(
        GuidId subscriptionId, string streamProviderName, StreamId streamIdentity,
        StreamSequenceToken? sequenceToken) =>
        handler.OnSubscriptionFailure(subscriptionId, streamProviderName, streamIdentity, sequenceToken);
}
