using System.Reflection;
using Orleans.Streams;

namespace OrleansKv.Streaming;

/// <summary>The subscriber's side of Orleans' stream protocol: see <see cref="OrleansInternals"/>.</summary>
internal sealed class Consumer(IGrainFactory grains, GrainId grain, Guid subscription)
{
    public GrainId Grain => grain;

    public Guid Subscription => subscription;

    /// <summary>Orleans marks such a subscription in the last byte of its id.</summary>
    public static bool IsImplicit(Guid subscription) => subscription.ToByteArray()[^1] >= 0x80;

    /// <param name="answer">To a handshake, or to a delivery that the subscriber has refused.</param>
    /// <returns>The token of the last delivery, or else the token or position at which it wants to start.</returns>
    public static (StreamSequenceToken? Token, bool IsDelivered, StreamSubscriptionStartPosition? Start) Read(
        object answer) => (
        (StreamSequenceToken?)Property(answer, "Token"), answer.GetType().Name == "DeliveryToken",
        (StreamSubscriptionStartPosition?)Property(answer, "StartPosition"));

    /// <returns>Null if the subscriber takes whatever comes next.</returns>
    public async Task<object?> ShakeHandsAsync() => Property(await CallAsync(OrleansInternals.Handshake), "Result");

    /// <returns>Null if the subscriber has processed the batch.</returns>
    public async Task<object?> DeliverAsync(object stream, object batch, object? token) =>
        Property(await CallAsync(OrleansInternals.Deliver, stream, batch, token), "Result");

    public Task ReportAsync(Exception error) => CallAsync(OrleansInternals.Error, error);

    private static object? Property(object of, string name) => of.GetType().GetProperty(name)?.GetValue(of);

    /// <summary>Outside the agent's context, so that <see cref="AgentCalls"/> lets it pass.</summary>
    private Task<Task> CallAsync(MethodInfo method, params object?[] arguments) => Task.Run(async () =>
    {
        var call = (Task)method.Invoke(
            grains.GetGrain(grain).AsReference(OrleansInternals.Extension),
            [GuidId.GetGuidId(subscription), .. arguments, CancellationToken.None])!;
        await call.ConfigureAwait(false);
        return call;
    });
}
