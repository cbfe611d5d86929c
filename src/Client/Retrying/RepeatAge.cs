namespace OrleansKv.Client.Retrying;

/// <summary>
/// How old a change is when it is repeated after a lost answer. The store then knows whether the key may have forgotten
/// the first attempt, and does not apply it twice.
/// </summary>
internal sealed class RepeatAge(TimeProvider time)
{
    private long? _sent;

    /// <summary>Of the first attempt whose outcome is unknown: that of a later one says nothing about it.</summary>
    public string? Received { get; private set; }

    /// <param name="attempt">Gets the age; null while no answer was lost.</param>
    public async Task<Attempt<TReply>> TryAsync<TReply>(Func<TimeSpan?, Task<Attempt<TReply>>> attempt)
    {
        var start = time.GetTimestamp();
        var end = await attempt(_sent is { } sent ? time.GetElapsedTime(sent) : null).ConfigureAwait(false);
        if (end is Attempt<TReply>.Lost lost && _sent is null) (_sent, Received) = (start, lost.Received);
        return end;
    }
}
