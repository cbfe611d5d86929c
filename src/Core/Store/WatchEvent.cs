namespace OrleansKv;

/// <summary>One event of a watch.</summary>
/// <param name="Kind">What happened.</param>
/// <param name="Key">Set for put, delete and expire.</param>
/// <param name="Revision">The revision of the key, or the clear epoch of a clear; otherwise 0.</param>
/// <param name="Value">Set for a put.</param>
/// <param name="Token">Resumes the watch after this event.</param>
/// <param name="Reason">Why a resync was needed; otherwise null.</param>
public sealed record WatchEvent(
    WatchKind Kind, string Token, Key? Key = null, long Revision = 0, Value? Value = null,
    DateTimeOffset? ExpiresAt = null, string? Reason = null);

/// <summary>What an event of a watch says. The numbers are part of the wire format.</summary>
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
    /// Something may have been missed: discard what you know. The whole state follows as puts, then Synced.
    /// </summary>
    Resync = 5,

    /// <summary>The snapshot is complete; changes follow.</summary>
    Synced = 6,

    /// <summary>Nothing has changed for a while; only the token is new.</summary>
    Idle = 7,
}
