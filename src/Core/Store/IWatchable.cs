namespace OrleansKv;

/// <summary>A store whose changes can be watched.</summary>
internal interface IWatchable
{
    /// <summary>Starts a watch of the keys with a prefix, or resumes one after a token.</summary>
    ValueTask<WatchOpening> WatchAsync(WatchQuery query, CancellationToken cancellationToken);
}

/// <summary>A request for a watch.</summary>
/// <param name="Prefix">Only keys with this prefix; empty: all keys.</param>
/// <param name="Token">The token of the last event received; null: only changes from now on.</param>
/// <param name="Snapshot">Whether a watch without a token first delivers all existing keys.</param>
/// <param name="Heartbeat">
/// The idle time in milliseconds after which an Idle event is sent; null for the node's setting.
/// </param>
internal sealed record WatchQuery(
    string Prefix, string? Token = null, bool Snapshot = false, int? Heartbeat = null)
{
    /// <summary>
    /// Whether to deliver every revision that a key's history has kept, in order. <see cref="WatchKind.Gap"/> reports
    /// missing revisions.
    /// </summary>
    public bool History { get; init; }

    /// <summary>
    /// Whether to skip a put that repeats the value and content type that this watch last delivered for the key.
    /// </summary>
    public bool SkipRenewals { get; init; }

    /// <summary>
    /// Whether the watch skips puts of an unchanged value although its client is sent no values. Such a client reads
    /// the key itself, so it may hold a value that the watch never saw.
    /// </summary>
    internal bool SkipsWithoutValues { get; init; }

    /// <summary>Whether the caller ignores all puts, so that they need not wake the watch. Some still arrive.</summary>
    internal bool IgnoresPuts { get; init; }

    /// <summary>Why the options contradict each other; null if they do not.</summary>
    internal string? Problem => History && SkipRenewals
        ? "A watch of histories delivers every revision, so it cannot skip renewals: choose one of the two."
        : null;
}

/// <summary>The result of opening a watch: its stream of events, or why it could not be opened.</summary>
internal abstract record WatchOpening
{
    private WatchOpening()
    {
    }

    /// <summary>The watch is established.</summary>
    /// <param name="Events">May be enumerated once. It ends when the node stops or stalls: resume elsewhere.</param>
    public sealed record Opened(IAsyncEnumerable<WatchEvent> Events) : WatchOpening;

    /// <summary>The token belongs to another cluster, or cannot be read: start again without it.</summary>
    public sealed record Gone(string Reason) : WatchOpening;

    /// <summary>The node cannot serve the watch now: retry, or try another node.</summary>
    public sealed record Unavailable(string Reason) : WatchOpening;
}
