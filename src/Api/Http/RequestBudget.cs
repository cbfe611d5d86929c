using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace OrleansKv.Api.Http;

/// <summary>
/// The <see cref="Reservation"/> of an HTTP request. A request that is always admitted has none, and is never refused.
/// </summary>
internal static class RequestBudget
{
    /// <returns>A reservation, to be disposed when the request ends, or why the request must be retried.</returns>
    public static Parsed<Reservation> Enter(this Admission admission, HttpContext context)
    {
        if (!admission.IsWithinRate(context.Connection.RemoteIpAddress)) return Problems.TooManyRequests();
        // Of a body whose length is not said, only one byte is known.
        long? changeBytes = context.Request.Method is "PUT" or "POST" or "DELETE"
            ? context.Request.ContentLength ?? (HasBody(context) ? 1 : 0)
            : null;
        if (admission.TryEnter(changeBytes) is not { } reservation) return Problems.Overloaded();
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

    /// <summary>Reads pages with the values of many keys: only a few requests may do so at a time.</summary>
    public static bool TryList(HttpContext context) =>
        context.Features.Get<Reservation>() is not { } reservation || reservation.TryList();

    /// <summary>Whether others may soon be refused because of what the request holds.</summary>
    public static bool IsScarce(HttpContext context) => context.Features.Get<Reservation>()?.IsScarce == true;

    /// <inheritdoc cref="Admission.ChangeAsync"/>
    public static ValueTask<WriteResult> ChangeAsync(
        HttpContext context, IKeyValueStore store, Key key, Change change, CancellationToken cancellation) =>
        context.Features.Get<Reservation>() is { } reservation
            ? reservation.Admission.ChangeAsync(store, key, change, cancellation)
            : store.ChangeAsync(key, change, cancellation);

    /// <summary>
    /// A value that a change returns may exist nowhere else, so its answer is never refused: the change is refused
    /// instead, while memory is scarce.
    /// </summary>
    public static bool HasRoomForResult(HttpContext context, Change change) =>
        change.Operation.Returns != Returns.Value || !IsScarce(context);

    /// <inheritdoc cref="HasRoomForResult"/>
    public static void CountResult(HttpContext context, WriteResult.Committed committed)
    {
        if (committed.Value is { } value) context.Features.Get<Reservation>()?.Take(JsonBody.BytesOf(value));
    }

    public static bool HasBody(HttpContext context) =>
        context.Features.Get<IHttpRequestBodyDetectionFeature>() is { CanHaveBody: true };
}
