using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis.Commands;

/// <summary>What a command, whose arguments have been checked, does to one of its keys.</summary>
/// <param name="OnDraft">The handler. It may run several times, and has no effects outside of the draft.</param>
/// <param name="Shortcut">
/// The step as a single change, if the store can decide it without a read: then it never competes with other changes.
/// </param>
/// <param name="Reply">If the shortcut was committed or its condition failed; otherwise the handler runs.</param>
internal readonly record struct KeyStep(
    Func<KeyDraft, RespReply> OnDraft, Change? Shortcut = null, Func<WriteResult, RespReply>? Reply = null)
{
    /// <summary>A <see cref="Reply"/>: 1 or 0.</summary>
    public static RespReply IsCommitted(WriteResult result) => result is WriteResult.Committed;
}
