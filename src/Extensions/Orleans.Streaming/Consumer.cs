using System.Reflection;
using Orleans.Streams;

namespace OrleansKv.Streaming;

/// <summary>
/// Calls one subscriber through Orleans' internal stream protocol, by reflection: see <see cref="OrleansInternals"/>.
/// </summary>
internal sealed class Consumer(IGrainFactory grains, SubscriberClasses classes, GrainId grain, Guid subscription)
{
    public GrainId Grain => grain;

    public Guid Subscription => subscription;

    /// <summary>
    /// Whether this is an implicit subscriber whose class no running silo has. It is not called, because Orleans would
    /// cache the default placement and directory for a class that it does not know.
    /// </summary>
    public bool IsAbsent => !classes.IsPresent(grain.Type) && IsImplicit(subscription);

    /// <summary>Whether a subscription is implicit. Orleans marks that in the last byte of its id.</summary>
    public static bool IsImplicit(Guid subscription) => subscription.ToByteArray()[^1] >= 0x80;

    /// <summary>Decodes Orleans' internal handshake token, which says where a subscriber is in its stream.</summary>
    /// <param name="answer">The subscriber's reply to a handshake, or to a delivery that it refused.</param>
    /// <returns>The token of the last delivery, or else the token or position at which it wants to start.</returns>
    public static (StreamSequenceToken? Token, bool IsDelivered, StreamSubscriptionStartPosition? Start) Read(
        object answer) => (
        (StreamSequenceToken?)Property(answer, "Token"), answer.GetType().Name == "DeliveryToken",
        (StreamSubscriptionStartPosition?)Property(answer, "StartPosition"));

    /// <summary>Asks the subscriber where in the stream it wants to start.</summary>
    /// <returns>Null if the subscriber takes whatever comes next.</returns>
    public async Task<object?> ShakeHandsAsync() => Property(await CallAsync(OrleansInternals.Handshake), "Result");

    /// <returns>Null if the subscriber processed the batch; otherwise its handshake token.</returns>
    public async Task<object?> DeliverAsync(object stream, object batch, object? token) =>
        Property(await CallAsync(OrleansInternals.Deliver, stream, batch, token), "Result");

    public Task ReportAsync(Exception error) => CallAsync(OrleansInternals.Error, error);

    private static object? Property(object of, string name) => of.GetType().GetProperty(name)?.GetValue(of);

    /// <summary>
    /// Calls the subscriber outside the agent's context, so that <see cref="AgentCalls"/> does not intercept the call.
    /// A call to a class that was removed succeeds without effect.
    /// </summary>
    private Task<Task> CallAsync(MethodInfo method, params object?[] arguments) => Task.Run(async () =>
    {
        if (IsAbsent)
        {
            if (classes.IsRemoved(grain.Type)) return Task.FromResult<object?>(null);
            throw new OrleansException(
                $"No running silo has the class of {grain}. If it was removed or renamed, delete the application's key "
                + $"'{SubscriberClasses.KeyOf(grain.Type)}'.");
        }
        var call = (Task)method.Invoke(
            grains.GetGrain(grain).AsReference(OrleansInternals.Extension),
            [GuidId.GetGuidId(subscription), .. arguments, CancellationToken.None])!;
        await call.ConfigureAwait(false);
        return call;
    });
}
