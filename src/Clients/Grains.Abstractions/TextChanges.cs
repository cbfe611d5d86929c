namespace OrleansKv.Grains;

/// <summary>
/// Builds the <see cref="KeyChange"/> messages for the grains' convenience methods, which take and return text.
/// </summary>
internal static class TextChanges
{
    /// <summary>How many conflicts with other writers an update survives.</summary>
    private const int Rounds = 100;

    /// <exception cref="ArgumentException">The text cannot be stored; the message says why.</exception>
    public static KeyChange Set(string value) =>
        KeyChange.From(Change.Set(NewId(), Value.FromText(value, nameof(value))));

    /// <summary>Replaces the bytes of an existing key by a compare-and-set that keeps its expiry and type.</summary>
    /// <exception cref="ArgumentException">The new value does not fit the key's media type.</exception>
    public static async Task<KeyWrite> UpdateAsync(
        Value value, Func<CancellationToken, Task<KeyRead>> get,
        Func<KeyChange, CancellationToken, Task<KeyWrite>> change, CancellationToken cancellation)
    {
        for (var round = 0; round < Rounds; round++)
        {
            var read = await ResultOfAsync(get(cancellation));
            if (read is ReadResult.Unavailable(var reason)) return KeyWrite.From(new WriteResult.NotApplied(reason));
            if (read is not ReadResult.Found found) return KeyWrite.From(new WriteResult.ConditionFailed(null));
            if (KeptType.ProblemOf(found.Value.ContentType, value.Bytes.Span, isText: true) is { } problem)
                throw new ArgumentException($"{problem} Use SetAsync to change its type.", nameof(value));

            var set = Change.Set(
                NewId(), new(value.Bytes, found.Value.ContentType), Condition.At(found.Revision),
                found.ExpiresAt?.ToUnixTimeMilliseconds() ?? 0);
            var written = await change(KeyChange.From(set), cancellation).OrUnknown();
            if (written.Kind != WriteKind.ConditionFailed) return written;
        }
        return KeyWrite.From(new WriteResult.NotApplied("Too many concurrent changes of this key; try again."));
    }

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
    public static async Task<string?> TextOfAsync(Task<KeyRead> call) =>
        (await ResultOfAsync(call).ConfigureAwait(false)).OrThrow()?.Value.ToText();

    private static async Task<ReadResult> ResultOfAsync(Task<KeyRead> call)
    {
        try
        {
            return (await call.ConfigureAwait(false)).ToResult();
        }
        catch (Exception e) when (e is OrleansException or TimeoutException)
        {
            return new ReadResult.Unavailable(e.Message);
        }
    }

    /// <summary>Creates a random operation id. Unlike a node, a client has no allocator of ids.</summary>
    private static OperationId NewId() => OperationId.FromHash(
#pragma warning disable RS0030 // must differ from the ids of every other client
        [.. Guid.NewGuid().ToByteArray(), .. Guid.NewGuid().ToByteArray()]);
#pragma warning restore RS0030
}
