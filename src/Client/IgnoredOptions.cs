using System.Collections.Concurrent;
using System.Runtime.CompilerServices;

namespace OrleansKv.Client;

/// <summary>
/// Warns about options that a call accepts but does not use. Rejecting them would break existing programs.
/// </summary>
internal static class IgnoredOptions
{
    /// <summary>The warnings that each client has logged, by call and option name, so the sets stay small.</summary>
    private static readonly ConditionalWeakTable<IChangeClient, ConcurrentDictionary<string, bool>> Logged = [];

    /// <summary>Logs a warning, once for each client, call and option.</summary>
    public static void Warn(IKeyValueClient client, string call, string option, string advice)
    {
        if (client is IChangeClient { Logger: { } logger } own
            && Logged.GetValue(own, _ => []).TryAdd(call + option, true))
            logger.OptionIgnored(call, option, advice);
    }

    /// <summary>Warns if the options of a change have a time to live that the change does not use.</summary>
    public static void Check(IKeyValueClient client, PreparedOperation prepared)
    {
        if (!prepared.IgnoresTimeToLive) return;
        var operation = prepared.Change!.Operation;
        var advice = operation.NeedsTtl ? "Pass it as the argument timeToLive." : "To delete later, use TouchAsync.";
        Warn(client, $"A {operation.CallName}", nameof(WriteOptions.TimeToLive), advice);
    }

    /// <summary>Warns about an unused time to live or deadline in the operations of a batch or transaction.</summary>
    /// <param name="deadline">The deadline of the whole call.</param>
    public static void Check(IKeyValueClient client, IEnumerable<PreparedOperation> operations, TimeSpan? deadline)
    {
        foreach (var prepared in operations)
        {
            Check(client, prepared);
            if (prepared.Deadline is not null && prepared.Deadline != deadline)
                Warn(
                    client, "An operation in a batch or transaction", nameof(WriteOptions.Deadline),
                    "Set the deadline of the whole call.");
        }
    }
}
