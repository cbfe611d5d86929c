using System.IO.Pipelines;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace OrleansKv.Api.Http;

/// <summary>
/// Sends answers, and cuts off clients that do not read them. The server's own limit is a rate for the answer as a
/// whole: at 1 KiB/s, a client could hold 1 MiB for a quarter of an hour.
/// </summary>
internal static class SlowClients
{
    /// <exception cref="ClientGoneException">The client did not read.</exception>
    public static async ValueTask SendAsync(HttpContext context, ReadOnlyMemory<byte> answer)
    {
        RequestBudget.EndWork(context); // a change whose client is slow to read the answer must not hold up others
        var to = context.Response.BodyWriter;
        for (; answer.Length > ApiLimits.SentAtATime; answer = answer[ApiLimits.SentAtATime..])
            await AcceptedAsync(context, to.WriteAsync(answer[..ApiLimits.SentAtATime]));
        await AcceptedAsync(context, to.WriteAsync(answer));
    }

    /// <summary>Sends what was written to the answer.</summary>
    /// <exception cref="ClientGoneException">The client did not read.</exception>
    public static ValueTask FlushAsync(HttpContext context, CancellationToken cancellation) =>
        AcceptedAsync(context, context.Response.BodyWriter.FlushAsync(cancellation));

    /// <summary>Waits until the client has accepted, or sent, the next part.</summary>
    /// <returns>False if it is too slow.</returns>
    public static async Task<bool> IsInTimeAsync(HttpContext context, Task transfer)
    {
        var services = context.RequestServices;
        var limits = services.GetRequiredService<IOptions<ApiOptions>>().Value;
        var maxWait = TimeoutOf(limits, RequestBudget.IsScarce(context));
        try
        {
            await transfer.WaitAsync(maxWait, services.GetRequiredService<TimeProvider>());
            return true;
        }
        catch (TimeoutException)
        {
            return false;
        }
    }

    /// <summary>How long a client may take for the next part.</summary>
    public static TimeSpan TimeoutOf(ApiOptions limits, bool isScarce) => TimeSpan.FromSeconds(isScarce
        ? ApiLimits.ScarceSeconds
        : Math.Clamp(
            ApiLimits.SentAtATime / limits.MinBytesPerSecond, ApiLimits.MinSendSeconds, ApiLimits.MaxSendSeconds));

    private static async ValueTask AcceptedAsync(HttpContext context, ValueTask<FlushResult> sending)
    {
        if (sending.IsCompletedSuccessfully) await sending; // as usual, without a timer
        else if (!await IsInTimeAsync(context, sending.AsTask()))
        {
            context.Abort(); // ends the transfer as well
            throw new ClientGoneException(new TimeoutException());
        }
    }
}
