using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace OrleansKv.Api.Http;

/// <summary>
/// Applies admission control to an HTTP request, through its <see cref="Reservation"/>. A request that is exempt has no
/// reservation, and is never refused.
/// </summary>
internal static class RequestBudget
{
    /// <param name="key">The key of a request for a single key; null for other requests.</param>
    /// <returns>A reservation, to be disposed when the request ends, or why the request must be retried.</returns>
    public static Parsed<Reservation> Enter(this Admission admission, HttpContext context, ClientId client, string? key)
    {
        if (!admission.IsWithinRate(client.Address)) return Problems.TooManyRequests();
        // A body without a Content-Length counts as one byte until it has arrived.
        var demand = context.Request.Method is "PUT" or "POST" or "DELETE"
            ? Demand.Write(context.Request.ContentLength ?? (HasBody(context) ? 1 : 0))
            : Demand.Read;
        var isUrgent = UrgentKeys.IsUrgent(key, creates: context.Request.Headers.IfNoneMatch == "*");
        if (admission.TryEnter(demand with { IsUrgent = isUrgent }, client) is not { } reservation)
            return Problems.Overloaded();
        context.Features.Set(reservation);
        return reservation;
    }

    public static bool IsReserved(HttpContext context) => context.Features.Get<Reservation>() is not null;

    /// <summary>Reserves memory for the request; returns false if the budget is exhausted.</summary>
    public static bool TryTake(HttpContext context, long bytes) =>
        context.Features.Get<Reservation>() is not { } reservation || reservation.TryTake(bytes);

    /// <summary>Confirms the request's write capacity once its body has arrived.</summary>
    /// <returns>False if the body was slow or longer than declared, and there is no capacity for it now.</returns>
    public static bool TryStart(HttpContext context, long bodyBytes) =>
        context.Features.Get<Reservation>()?.Place is not { } place || place.TryStart(bodyBytes);

    /// <summary>Releases the request's write capacity as soon as its result is known.</summary>
    public static void EndWork(HttpContext context) => context.Features.Get<Reservation>()?.Place?.Dispose();

    /// <summary>
    /// Whether a budget that the request draws on is more than half used, so that others may soon be refused.
    /// </summary>
    public static bool IsScarce(HttpContext context) => context.Features.Get<Reservation>()?.IsScarce == true;

    public static bool HasBody(HttpContext context) =>
        context.Features.Get<IHttpRequestBodyDetectionFeature>() is { CanHaveBody: true };
}
