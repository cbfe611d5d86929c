namespace OrleansKv;

/// <summary>One event of a watch.</summary>
/// <param name="Kind">What happened.</param>
/// <param name="Key">Set for put, delete, expire and gap.</param>
/// <param name="Revision">The revision of the key, or the clear epoch of a clear; otherwise 0.</param>
/// <param name="Value">Set for a put.</param>
/// <param name="Token">Resumes the watch after this event.</param>
/// <param name="Reason">Why a resync was needed, or a gap arose; otherwise null.</param>
internal sealed record WatchEvent(
    WatchKind Kind, string Token, Key? Key = null, long Revision = 0, Value? Value = null,
    DateTimeOffset? ExpiresAt = null, string? Reason = null)
{
    /// <summary>In a history watch, the key's previous revision; 0 if none is known.</summary>
    public long Previous { get; init; }

    /// <summary>In a history watch, when the change was made; null if that was not recorded.</summary>
    public DateTimeOffset? Time { get; init; }
}

/// <summary>The kind of a watch event. The numbers are part of the wire format.</summary>
public enum WatchKind
{
    /// <summary>The first event of a watch without a token: every later change will be delivered.</summary>
    Ready = 0,

    /// <summary>A value was written, incremented or touched.</summary>
    Put = 1,

    /// <summary>A key was deleted.</summary>
    Delete = 2,

    /// <summary>A key expired.</summary>
    Expire = 3,

    /// <summary>Every key was deleted, atomically.</summary>
    Clear = 4,

    /// <summary>
    /// Events may have been missed, so discard your cached state. All existing keys follow as puts, then Synced.
    /// </summary>
    Resync = 5,

    /// <summary>The snapshot is complete; changes follow.</summary>
    Synced = 6,

    /// <summary>Nothing has changed for a while; only the token is new.</summary>
    Idle = 7,

    /// <summary>
    /// Only in a history watch: the key's history no longer has the revisions up to this one, so they cannot be
    /// delivered. If you received this revision before a resume, you have missed nothing.
    /// </summary>
    Gap = 8,
}
