using OrleansKv.Consensus;

namespace OrleansKv.Replication.Replicas;

/// <summary>
/// The entry that this node's replica holds for a key. It may be outdated, or never have been chosen, so it may trigger
/// work but must not decide it (rule R162). A hint therefore does not expose its entry, or its revision as a number.
/// </summary>
internal sealed class EntryHint(Entry entry)
{
    public RevisionHint Revision => new(entry.Revision);

    /// <summary>The clear epoch under which the entry was written.</summary>
    public long Epoch => entry.Epoch;

    /// <summary>The stored value; null for a tombstone.</summary>
    public Value? Value => entry.Value;

    /// <summary>When the value expires, in Unix milliseconds; 0: never, or there is no value.</summary>
    public long ExpiresAt => entry.IsTombstone ? 0 : entry.ExpiresAt;

    /// <inheritdoc cref="Entry.Lock"/>
    public KeyLock? Lock => entry.Lock;

    /// <inheritdoc cref="Entry.HasPast"/>
    public bool HasPast => entry.HasPast;

    /// <summary>Whether a history policy covered the key at its last change.</summary>
    public bool KeepsHistory => entry.History is not null;

    /// <inheritdoc cref="Entry.Bytes"/>
    public int Bytes => entry.Bytes;

    public bool IsOverdue(long unixMilliseconds) => entry.IsOverdue(unixMilliseconds);

    /// <summary>Whether the key's tombstone may have been erased between this entry and a chosen one.</summary>
    internal bool MayBeErasedBefore(Entry chosen) => chosen.FollowsErased(entry);

    /// <inheritdoc cref="HistoryRules.TrimAt"/>
    internal long? TrimAt(HistoryRule policy) => HistoryRules.TrimAt(entry, policy);

    /// <summary>The answer to a client's get with local consistency, which is marked as unconfirmed.</summary>
    internal ReadResult ToLocalAnswer() => entry.Value is { } value
        ? new ReadResult.Found(value, entry.Revision, ExpiresAt == 0 ? null : new UnixTime(ExpiresAt).Date, false)
        : new ReadResult.Absent();
}
