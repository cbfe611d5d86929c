using System.IO.Pipelines;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;

namespace OrleansKv.Api.Http;

/// <summary>
/// Sends answers, and cuts off clients that do not read them. The server's own limit is a rate for the answer as a
/// whole: at 1 KiB/s, a client could hold 1 MiB for a quarter of an hour.
/// </summary>
internal static class SlowClients
{
    /// <summary>Sends a response body in chunks, each with its own timeout.</summary>
    /// <exception cref="ClientGoneException">The client did not read in time.</exception>
    /// <exception cref="NoRoomException">The request has no reservation, and there is no memory.</exception>
    public static async ValueTask SendAsync(HttpContext context, ReadOnlyMemory<byte> answer)
    {
        RequestBudget.EndWork(context); // a change whose client is slow to read the answer must not hold up others
        var to = context.Response.BodyWriter;
        var charge = ChargeUnreserved(context, answer.Length);
        try
        {
            for (; answer.Length > EngineLimits.SentAtATime; answer = answer[EngineLimits.SentAtATime..])
                await AcceptedAsync(context, to.WriteAsync(answer[..EngineLimits.SentAtATime]));
            await AcceptedAsync(context, to.WriteAsync(answer));
        }
        finally
        {
            if (charge > 0) EngineOf(context).Admission.Connections.Return(charge);
        }
    }

    /// <summary>Flushes the response.</summary>
    /// <exception cref="ClientGoneException">The client did not read.</exception>
    /// <remarks>
    /// The server resets a connection whose flush is canceled, even one that did not have to wait. So the cancellation
    /// applies only while the client is behind; any other answer can still end properly.
    /// </remarks>
    public static async ValueTask FlushAsync(HttpContext context, CancellationToken cancellation)
    {
        var sending = context.Response.BodyWriter.FlushAsync(CancellationToken.None);
        await using (sending.IsCompleted ? default : cancellation.Register(context.Abort))
            await AcceptedAsync(context, sending);
        cancellation.ThrowIfCancellationRequested();
    }

    /// <summary>Creates the check of how fast the client sends its request's body.</summary>
    public static SenderPace PaceOfBody(HttpContext context) =>
        new(EngineOf(context).Time, () => TcpProgress.HasUnreadBytes(SocketOf(context)));

    private static StoreEngine EngineOf(HttpContext context) =>
        context.RequestServices.GetRequiredService<StoreEngine>();

    private static Socket? SocketOf(HttpContext context) => context.Features.Get<IConnectionSocketFeature>()?.Socket;

    /// <summary>
    /// Charges the response to a request that is exempt from admission, such as the metrics or a file of the console.
    /// Only the connection limit bounds the number of those requests.
    /// </summary>
    /// <returns>The bytes to return to <see cref="Admission.Connections"/>.</returns>
    private static long ChargeUnreserved(HttpContext context, long bytes)
    {
        // The response to a change cannot be refused, because the change has been made.
        if (bytes <= EngineLimits.FreeOutput || context.Request.Method != "GET" || RequestBudget.IsReserved(context))
            return 0;
        var charge = Reservation.Copies * bytes;
        return EngineOf(context).Admission.Connections.TryTake(charge) ? charge : throw new NoRoomException();
    }

    private static async ValueTask AcceptedAsync(HttpContext context, ValueTask<FlushResult> sending)
    {
        if (sending.IsCompletedSuccessfully)
        {
            await sending; // as usual, without a timer
            return;
        }
        var flush = sending.AsTask();
        var (engine, socket) = (EngineOf(context), SocketOf(context));
        if (!await engine.Readers.WaitAsync(
            flush, () => TcpProgress.AcknowledgedBytes(socket),
            () => RequestBudget.IsReserved(context)
                ? RequestBudget.IsScarce(context)
                : engine.Admission.Connections.IsScarce))
        {
            context.Abort(); // ends the transfer as well
            throw new ClientGoneException(new TimeoutException());
        }
        await flush;
    }
}

/// <summary>The node has no memory for a response. The request changed nothing, and gets a 503.</summary>
internal sealed class NoRoomException : Exception;
