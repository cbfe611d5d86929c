using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace OrleansKv.Api.Http;

/// <summary>
/// The <see cref="Reservation"/> of an HTTP request. A request that is always admitted has none, and is never refused.
/// </summary>
internal static class RequestBudget
{
    /// <returns>A reservation, to be disposed when the request ends, or why the request must be retried.</returns>
    public static Parsed<Reservation> Enter(this Admission admission, HttpContext context, ClientId client)
    {
        if (!admission.IsWithinRate(client.Address)) return Problems.TooManyRequests();
        // Of a body whose length is not said, only one byte is known.
        long? changeBytes = context.Request.Method is "PUT" or "POST" or "DELETE"
            ? context.Request.ContentLength ?? (HasBody(context) ? 1 : 0)
            : null;
        if (admission.TryEnter(changeBytes, client) is not { } reservation) return Problems.Overloaded();
        context.Features.Set(reservation);
        return reservation;
    }

    /// <summary>Reserves bytes before they are held, if their number is known.</summary>
    public static bool TryTake(HttpContext context, long bytes) =>
        context.Features.Get<Reservation>() is not { } reservation || reservation.TryTake(bytes);

    /// <summary>Called when the body has arrived.</summary>
    /// <returns>False if it took so long that others have its place.</returns>
    public static bool TryStart(HttpContext context, long bodyBytes) =>
        context.Features.Get<Reservation>()?.Place is not { } place || place.TryStart(bodyBytes);

    /// <summary>Called when the result is known: the place in the limit of changes is free again.</summary>
    public static void EndWork(HttpContext context) => context.Features.Get<Reservation>()?.Place?.Dispose();

    /// <summary>Whether others may soon be refused because of what the request holds.</summary>
    public static bool IsScarce(HttpContext context) => context.Features.Get<Reservation>()?.IsScarce == true;

    public static bool HasBody(HttpContext context) =>
        context.Features.Get<IHttpRequestBodyDetectionFeature>() is { CanHaveBody: true };
}
