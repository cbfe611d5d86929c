using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis.Commands;

/// <summary>What a command, whose arguments have been checked, does to one of its keys.</summary>
/// <param name="OnDraft">
/// Applies the command to an uncommitted copy of the key. It may run several times, so it must have no other effects.
/// </param>
/// <param name="Shortcut">
/// An equivalent change that the store can apply without a prior read, and so without conflicts; null if none.
/// </param>
/// <param name="Reply">
/// Builds the reply if the shortcut committed or failed its condition. If the value did not allow it, OnDraft runs
/// instead.
/// </param>
internal readonly record struct KeyStep(
    Func<KeyDraft, RespReply> OnDraft, Change? Shortcut = null, Func<Outcome, RespReply>? Reply = null)
{
    /// <summary>A <see cref="Reply"/> function that answers 1 if the change committed, and otherwise 0.</summary>
    public static RespReply IsCommitted(Outcome result) => result is Outcome.Committed;
}
