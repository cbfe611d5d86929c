using System.Text;
using Orleans.Runtime;

namespace OrleansKv.Grains;

/// <summary>
/// Builds the <see cref="KeyChange"/> messages for the grains' convenience methods, which take and return text.
/// </summary>
internal static class TextChanges
{
    /// <exception cref="ArgumentException">The text cannot be stored; the message says why.</exception>
    public static KeyChange Set(string value, Condition condition = default) =>
        KeyChange.From(Change.Set(NewId(), Value.FromText(value, nameof(value)), condition));

    public static KeyChange Delete() => KeyChange.From(Change.Delete(NewId()));

    public static KeyChange Increment(long by) => KeyChange.From(Change.Increment(NewId(), by));

    /// <exception cref="ArgumentException">The date is before 1970.</exception>
    public static KeyChange Touch(DateTimeOffset? expiresAt)
    {
        if (expiresAt <= DateTimeOffset.UnixEpoch)
            throw new ArgumentException(
                "The expiry must be after 1970; null means never.", nameof(expiresAt));
        return KeyChange.From(Change.Touch(NewId(), expiresAt?.ToUnixTimeMilliseconds() ?? 0));
    }

    /// <summary>
    /// Turns the exception of a lost call into an unknown outcome. Orleans throws it in clients that were set up
    /// without the store's retries.
    /// </summary>
    public static async Task<KeyWrite> OrUnknown(this Task<KeyWrite> call)
    {
        try
        {
            return await call.ConfigureAwait(false);
        }
        catch (Exception e) when (e is OrleansException or TimeoutException)
        {
            return KeyWrite.From(new WriteResult.Unknown(e.Message));
        }
    }

    /// <exception cref="StoreUnavailableException">No node, or no majority, answered in time.</exception>
    public static async Task<string?> TextOfAsync(Task<KeyRead> call)
    {
        try
        {
            var read = await call.ConfigureAwait(false);
            return read.ToResult().OrThrow() is { } found ? Encoding.UTF8.GetString(found.Value.Bytes.Span) : null;
        }
        catch (Exception e) when (e is OrleansException or TimeoutException)
        {
            throw new StoreUnavailableException(e.Message);
        }
    }

    /// <summary>Creates a random operation id. Unlike a node, a client has no allocator of ids.</summary>
    private static OperationId NewId() => OperationId.FromHash(
#pragma warning disable RS0030 // must differ from the ids of every other client
        [.. Guid.NewGuid().ToByteArray(), .. Guid.NewGuid().ToByteArray()]);
#pragma warning restore RS0030
}
