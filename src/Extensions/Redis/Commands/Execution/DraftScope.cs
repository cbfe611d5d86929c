using OrleansKv.Redis.Lua;

namespace OrleansKv.Redis.Commands;

/// <summary>
/// The state of one attempt to run commands atomically: uncommitted copies of their keys (drafts), the script budget,
/// and the messages to publish after the commit.
/// </summary>
internal sealed class DraftScope(Dictionary<Key, KeyDraft> drafts, ScriptLimits limits, TimeProvider time)
{
    public ScriptBudget Budget => field ??= new(limits, time);

    public List<(Topic Channel, byte[] Message)> Publications { get; } = [];

    /// <summary>The versions of the keys as they are stored; empty unless they were read for a transaction.</summary>
    public IEnumerable<(Key Key, KeyVersion Version)> Versions { get; set; } = [];

    public KeyDraft this[Key key] => drafts[key];

    /// <summary>
    /// Runs an edit on the uncommitted copies of these keys. If the edit throws, its changes and pending messages are
    /// discarded.
    /// </summary>
    public T AllOrNothing<T>(KeyDraft[] keys, Func<T> edit)
    {
        var (checkpoints, published) = (keys.Distinct().Select(key => key.Checkpoint()).ToArray(), Publications.Count);
        try
        {
            return edit();
        }
        catch
        {
            foreach (var undo in checkpoints) undo();
            Publications.RemoveRange(published, Publications.Count - published);
            throw;
        }
    }
}
