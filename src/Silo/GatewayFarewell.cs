using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;

namespace OrleansKv.Silo;

/// <summary>
/// Redirects the Orleans clients of a removed node's gateway to other gateways. A call that meets a closed gateway has
/// an unknown outcome, so this one answers calls for a moment longer.
/// </summary>
/// <remarks>
/// Orleans 10.4.2 tells only the clients that are connected when a silo begins to stop, and has no public way to tell
/// them again. If several nodes are removed together, clients go from one of them to the next.
/// </remarks>
internal static class GatewayFarewell
{
    private const string MessageCenter = "Orleans.Runtime.Messaging.MessageCenter, Orleans.Runtime";
    private const string Gateway = "Orleans.Runtime.Messaging.Gateway, Orleans.Runtime";
    private const string Grains = "Orleans.IInternalGrainFactory, Orleans.Core";

    /// <summary>
    /// How long the gateway stays open: enough for a client to try its other gateways and learn the new voters.
    /// </summary>
    private static readonly TimeSpan Duration = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    /// <summary>Repeatedly tells the connected clients to stop using this gateway.</summary>
    /// <param name="silo">The services of the silo, which must still be running.</param>
    public static async Task RunAsync(IServiceProvider silo, TimeProvider time)
    {
        var (gateway, grains) = (GatewayOf(Find(MessageCenter)), Find(Grains));
        for (var since = time.GetTimestamp(); time.GetElapsedTime(since) < Duration; await Task.Delay(Pause, time))
            await TellClientsAsync(gateway, grains, CancellationToken.None);

        object Find(string type) => silo.GetRequiredService(Type.GetType(type, throwOnError: true)!);
    }

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "get_Gateway")]
    [return: UnsafeAccessorType(Gateway)]
    private static extern object GatewayOf([UnsafeAccessorType(MessageCenter)] object center);

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "SendStopSendMessages")]
    private static extern Task TellClientsAsync(
        [UnsafeAccessorType(Gateway)] object gateway, [UnsafeAccessorType(Grains)] object grains,
        CancellationToken cancellation);
}
