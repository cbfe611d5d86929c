using System.IO.Pipelines;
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
    public static async ValueTask SendAsync(HttpContext context, ReadOnlyMemory<byte> answer)
    {
        RequestBudget.EndWork(context); // a change whose client is slow to read the answer must not hold up others
        var to = context.Response.BodyWriter;
        for (; answer.Length > EngineLimits.SentAtATime; answer = answer[EngineLimits.SentAtATime..])
            await AcceptedAsync(context, to.WriteAsync(answer[..EngineLimits.SentAtATime]));
        await AcceptedAsync(context, to.WriteAsync(answer));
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

    /// <summary>Waits, with a timeout, until the client has sent the next chunk of its request.</summary>
    /// <returns>False if it is too slow.</returns>
    public static async Task<bool> IsInTimeAsync(HttpContext context, Task transfer)
    {
        var engine = context.RequestServices.GetRequiredService<StoreEngine>();
        try
        {
            await transfer.WaitAsync(engine.Admission.SendTimeout(RequestBudget.IsScarce(context)), engine.Time);
            return true;
        }
        catch (TimeoutException)
        {
            return false;
        }
    }

    private static async ValueTask AcceptedAsync(HttpContext context, ValueTask<FlushResult> sending)
    {
        if (sending.IsCompletedSuccessfully)
        {
            await sending; // as usual, without a timer
            return;
        }
        var flush = sending.AsTask();
        var socket = context.Features.Get<IConnectionSocketFeature>()?.Socket;
        var readers = context.RequestServices.GetRequiredService<StoreEngine>().Readers;
        if (!await readers.WaitAsync(
            flush, () => TcpProgress.AcknowledgedBytes(socket), () => RequestBudget.IsScarce(context)))
        {
            context.Abort(); // ends the transfer as well
            throw new ClientGoneException(new TimeoutException());
        }
        await flush;
    }
}
