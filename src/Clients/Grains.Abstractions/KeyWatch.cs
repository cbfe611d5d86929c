namespace OrleansKv.Grains;

/// <summary>A client's request for the next events of a watch; with the token, any node can resume it.</summary>
[GenerateSerializer, Immutable, Alias("OrleansKv.Watch")]
public sealed class KeyWatch
{
    internal static readonly TimeSpan ShortestWait = TimeSpan.FromSeconds(2);
    internal static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(20);

    /// <summary>The prefix of the keys to watch; empty: all.</summary>
    [Id(0)] public string Prefix { get; init; } = "";

    /// <summary>The token of the last event received; null at first.</summary>
    [Id(1)] public string? Token { get; init; }

    /// <summary>Whether a new watch, which has no token, first delivers all existing keys with the prefix.</summary>
    [Id(2)] public bool Snapshot { get; init; }

    /// <summary>Whether puts include their values.</summary>
    [Id(3)] public bool WithValues { get; init; } = true;

    /// <summary>Whether to deliver every kept revision. Check <see cref="WatchPage.History"/> of each page.</summary>
    [Id(4)] public bool History { get; init; }

    /// <summary>
    /// Whether to skip a put that repeats the value last delivered for its key. Needs <see cref="Session"/>.
    /// </summary>
    [Id(5)] public bool SkipRenewals { get; init; }

    /// <summary>The <see cref="WatchPage.Session"/> of the previous page; empty at first.</summary>
    [Id(6)] public Guid Session { get; init; }

    /// <summary>
    /// How long the node may hold the call while nothing happens, from 2 to 20 seconds. Pass the
    /// <see cref="WatchPage.NextWait"/> of the previous page.
    /// </summary>
    [Id(7)] public TimeSpan Wait { get; init; }

    /// <summary>How long a node holds this call while nothing happens.</summary>
    internal TimeSpan Hold => Bounded(Wait);

    /// <summary>
    /// How long a client waits for this call. Allows for a node without a majority, which answers two seconds late.
    /// </summary>
    internal TimeSpan Timeout => Hold + (2 * ShortestWait);

    /// <summary>Converts this request to the query that the node's store takes.</summary>
    /// <param name="heartbeat">The idle time in milliseconds after which a new resume token is sent.</param>
    internal WatchQuery ToQuery(int heartbeat) => new(Prefix, Token, Snapshot, heartbeat)
    {
        History = History,
        SkipRenewals = SkipRenewals,
        SkipsWithoutValues = SkipRenewals && !WithValues,
    };

    internal static TimeSpan Bounded(TimeSpan wait) =>
        TimeSpan.FromTicks(Math.Clamp(wait.Ticks, ShortestWait.Ticks, LongestWait.Ticks));
}

/// <summary>The next events of a watch.</summary>
[GenerateSerializer, Immutable, Alias("OrleansKv.WatchPage")]
public sealed class WatchPage
{
    /// <summary>The events in order; empty if nothing happened.</summary>
    [Id(0)] public KeyEvent[] Events { get; init; } = [];

    /// <summary>Why the watch cannot be resumed, if its token is not from this cluster; otherwise null.</summary>
    [Id(1)] public string? Gone { get; init; }

    /// <summary>The reason, if the node cannot serve the watch now.</summary>
    [Id(2)] public string? Unavailable { get; init; }

    /// <summary>Whether the node has honored <see cref="KeyWatch.History"/>.</summary>
    [Id(3)] public bool History { get; init; }

    /// <summary>
    /// Identifies the node's record of the values delivered last, which <see cref="KeyWatch.SkipRenewals"/> needs. Pass
    /// it to the next call. Empty if there is no such record.
    /// </summary>
    [Id(4)] public Guid Session { get; init; }

    /// <summary>
    /// The long-poll time to request in the next call. A node with many watches asks for fewer, longer calls.
    /// </summary>
    [Id(5)] public TimeSpan NextWait { get; init; }
}

/// <summary>One event of a watch in the form sent between processes.</summary>
[GenerateSerializer, Immutable, Alias("OrleansKv.Event")]
public sealed class KeyEvent
{
    /// <summary>The kind of event, such as a put or a delete.</summary>
    [Id(0)] public WatchKind Kind { get; init; }

    /// <summary>The token with which the watch can be resumed after this event.</summary>
    [Id(1)] public string Token { get; init; } = "";

    /// <summary>The affected key, for a put, delete, expire or gap event.</summary>
    [Id(2)] public string? Key { get; init; }

    /// <summary>The revision of the key; for a clear, the new clear epoch.</summary>
    [Id(3)] public long Revision { get; init; }

    /// <summary>The new value, for a put event of a watch that includes values.</summary>
    [Id(4)] public byte[]? Value { get; init; }

    /// <summary>The media type of the value.</summary>
    [Id(5)] public string? ContentType { get; init; }

    /// <summary>When the key expires, by the nodes' clocks; null if it never does.</summary>
    [Id(6)] public DateTimeOffset? ExpiresAt { get; init; }

    /// <summary>The reason for a resync or gap event.</summary>
    [Id(7)] public string? Reason { get; init; }

    /// <summary>In a history watch, the key's previous revision; 0 if none is known.</summary>
    [Id(8)] public long Previous { get; init; }

    /// <summary>In a history watch, when the change was made; null if that was not recorded.</summary>
    [Id(9)] public DateTimeOffset? Time { get; init; }

    /// <summary>Converts an event into the form that is sent.</summary>
    internal static KeyEvent From(WatchEvent e, bool withValues) => new()
    {
        Kind = e.Kind,
        Token = e.Token,
        Key = e.Key?.Text,
        Revision = e.Revision,
        Value = withValues ? Bytes.Of(e.Value) : null,
        ContentType = withValues ? e.Value?.ContentType : null,
        ExpiresAt = e.ExpiresAt,
        Reason = e.Reason,
        Previous = e.Previous,
        Time = e.Time,
    };
}
