namespace OrleansKv.Client;

/// <summary>Options of a watch.</summary>
public sealed record WatchOptions
{
    /// <summary>
    /// Whether to watch only the key that equals the prefix. The client drops the events of longer keys, which the node
    /// still sends.
    /// </summary>
    public bool ExactKey { get; init; }

    /// <summary>Whether puts include their values. Default true.</summary>
    public bool Values { get; init; } = true;

    /// <summary>
    /// Whether to begin with everything that exists, as puts, followed by <see cref="StoreEvent.Synced"/>. Ignored if
    /// the watch resumes after a token.
    /// </summary>
    public bool Snapshot { get; init; }

    /// <summary>
    /// Whether to deliver every revision in a key's history, in order, and a <see cref="StoreEvent.Gap"/> for missing
    /// ones.
    /// </summary>
    public bool History { get; init; }

    /// <summary>
    /// Whether to skip a put with the same value and content type as the key's last event, such as after a touch. If in
    /// doubt, such as after a reconnect, the put is delivered. Cannot be combined with <see cref="History"/>.
    /// </summary>
    public bool SkipRenewals { get; init; }

    /// <summary>The token of the last event that an earlier watch of the same prefix received.</summary>
    public string? ResumeAfter { get; init; }

    /// <summary>
    /// Whether to emit <see cref="StoreEvent.Disconnected"/> and <see cref="StoreEvent.Reconnected"/>. Default false.
    /// </summary>
    public bool ReportConnection { get; init; }

    internal WatchQuery ToQuery(string prefix) => new(prefix, ResumeAfter, Snapshot)
    {
        History = History,
        SkipRenewals = SkipRenewals,
        SkipsWithoutValues = SkipRenewals && !Values,
    };
}
