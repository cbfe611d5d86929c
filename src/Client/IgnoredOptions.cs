using System.Collections.Concurrent;
using System.Runtime.CompilerServices;

namespace OrleansKv.Client;

/// <summary>
/// Warns of options that a call accepts but does not use. Released programs may pass them, so they cannot be refused.
/// </summary>
internal static class IgnoredOptions
{
    /// <summary>The warnings that each client has logged. They are few, because no key is part of them.</summary>
    private static readonly ConditionalWeakTable<IChangeClient, ConcurrentDictionary<string, bool>> Logged = [];

    /// <summary>Logs a warning, once for each client, call and option.</summary>
    public static void Warn(IKeyValueClient client, string call, string option, string advice)
    {
        if (client is IChangeClient { Logger: { } logger } own
            && Logged.GetValue(own, _ => []).TryAdd(call + option, true))
            logger.OptionIgnored(call, option, advice);
    }

    /// <summary>Checks a single change.</summary>
    public static void Check(IKeyValueClient client, PreparedOperation prepared)
    {
        if (!prepared.IgnoresTimeToLive) return;
        var operation = prepared.Change!.Operation;
        var advice = operation.NeedsTtl ? "Pass it as the argument timeToLive." : "To delete later, use TouchAsync.";
        Warn(client, $"A {operation.CallName}", nameof(WriteOptions.TimeToLive), advice);
    }

    /// <summary>Checks the operations of a batch or a transaction.</summary>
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
