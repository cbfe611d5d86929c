namespace OrleansKv;

/// <summary>Turns results into exceptions, for callers that expect success.</summary>
public static class ResultExtensions
{
    /// <summary>Throws unless the change was committed.</summary>
    /// <param name="key">The key, for the message of the exception.</param>
    /// <returns>The committed change.</returns>
    /// <exception cref="KeyValueException">The change did not commit, or its outcome is unknown.</exception>
    public static WriteResult.Committed OrThrow(this WriteResult result, string key)
    {
        ArgumentNullException.ThrowIfNull(result);
        if (result is WriteResult.Committed committed) return committed;
        var failure = ResultTable.Describe(result);
        throw failure.Outcome.Exception(failure, key);
    }

    /// <summary>Throws unless the change was committed or the key does not exist.</summary>
    /// <param name="key">The key, for the message of the exception.</param>
    /// <returns>False when there is no such key.</returns>
    /// <exception cref="KeyValueException">
    /// The revision did not match, the change did not commit, or its outcome is unknown.
    /// </exception>
    public static bool FoundOrThrow(this WriteResult result, string key) =>
        result is not WriteResult.ConditionFailed { Revision: null } && result.OrThrow(key) is not null;

    /// <summary>Throws unless the read was answered.</summary>
    /// <returns>The value with its revision; null when there is no such key.</returns>
    /// <exception cref="StoreUnavailableException">No majority answered in time.</exception>
    public static ReadResult.Found? OrThrow(this ReadResult result) => result switch
    {
        null => throw new ArgumentNullException(nameof(result)),
        ReadResult.Found found => found,
        ReadResult.Absent => null,
        ReadResult.Unavailable unavailable => throw new StoreUnavailableException(unavailable.Reason),
        _ => throw new InvalidOperationException($"The read result {result} is unknown."),
    };
}
