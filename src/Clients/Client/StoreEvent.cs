namespace OrleansKv.Client;

/// <summary>An event of a watch.</summary>
/// <param name="Token">
/// Resumes a watch of the same prefix after this event, also on another node or in another process. Null if the
/// client itself created the event.
/// </param>
public abstract record StoreEvent(string? Token)
{
    /// <summary>
    /// When the key was changed. Null without <see cref="WatchOptions.History"/>, or if the time was not recorded.
    /// </summary>
    public DateTimeOffset? Time { get; init; }

    /// <summary>The watch is established: every later write will be delivered.</summary>
    public sealed record Ready(string? Token) : StoreEvent(Token);

    /// <summary>
    /// A value was stored, incremented or touched. A typed watch never has this event: match <see cref="Put{T}"/>.
    /// </summary>
    /// <param name="Key">The key.</param>
    /// <param name="Value">The new value, or null if the watch was requested without values.</param>
    /// <param name="Revision">The revision of the key after the change.</param>
    /// <param name="ExpiresAt">When the key expires, by the nodes' clocks; null if it never does.</param>
    /// <param name="Token">The token with which a watch resumes after this event.</param>
    public sealed record Put(
        string Key, Value? Value, long Revision, DateTimeOffset? ExpiresAt, string? Token)
        : StoreEvent(Token);

    /// <summary>A key was deleted.</summary>
    public sealed record Deleted(string Key, long Revision, string? Token) : StoreEvent(Token);

    /// <summary>A key expired.</summary>
    public sealed record Expired(string Key, long Revision, string? Token) : StoreEvent(Token);

    /// <summary>
    /// Only with <see cref="WatchOptions.History"/>: changes of the key up to this revision are missing, because they
    /// are not kept. Its later changes follow.
    /// </summary>
    public sealed record Gap(string Key, long Revision, string Reason, string? Token) : StoreEvent(Token);

    /// <summary>Every key was deleted, atomically.</summary>
    public sealed record Cleared(long Epoch, string? Token) : StoreEvent(Token);

    /// <summary>
    /// Changes may have been missed, so discard your cached state. All keys with the prefix follow as puts, then
    /// <see cref="Synced"/>.
    /// </summary>
    public sealed record Resync(string Reason, string? Token) : StoreEvent(Token);

    /// <summary>The end of a snapshot: changes follow.</summary>
    public sealed record Synced(string? Token) : StoreEvent(Token);

    /// <summary>In a typed watch, in place of <see cref="Put"/>: a value of the type was stored or touched.</summary>
    public sealed record Put<T>(string Key, T Value, long Revision, DateTimeOffset? ExpiresAt, string? Token)
        : StoreEvent(Token);

    /// <summary>In a typed watch: the key now has a value that is not JSON of the type.</summary>
    /// <param name="Value">The value as it is stored.</param>
    /// <param name="Error">Why it could not be read.</param>
    public sealed record Unreadable(string Key, Value Value, long Revision, string Error, string? Token)
        : StoreEvent(Token);

    /// <summary>
    /// Only with <see cref="WatchOptions.ReportConnection"/>: no node serves the watch, so your state may be stale. The
    /// client keeps trying.
    /// </summary>
    public sealed record Disconnected(string Reason, string? Token) : StoreEvent(Token);

    /// <summary>The watch has reconnected after <see cref="Disconnected"/>; missed events follow.</summary>
    public sealed record Reconnected(string? Token) : StoreEvent(Token);
}
