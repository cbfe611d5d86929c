using Microsoft.Extensions.Logging;

namespace OrleansKv.Engine;

/// <summary>
/// Logs who requests a change that only an admin may make, before it is made. Every such operation of the engine
/// records itself, so no client interface can forget to. An interface that knows more, such as the client's address,
/// records the request first; either way a request gets one line.
/// </summary>
internal sealed class AuditLog(ILogger log, TimeProvider time)
{
    public const string Category = "OrleansKv.Audit";

    /// <summary>The limit on tracked request series, which any writer can start. Others are logged in full.</summary>
    private const int MaxRuns = 1024;

    private static readonly TimeSpan RunPause = TimeSpan.FromMinutes(1);

    /// <summary>
    /// When each caller's repeated action was last logged, so that a long series of requests does not flood the log.
    /// Also its own lock.
    /// </summary>
    private readonly Dictionary<(string Holder, string? Application, string Action), long> _runs = [];

    /// <summary>Logs the request, unless it is logged already or will be refused for lack of the role.</summary>
    /// <param name="write">Writes the log line, given the caller's name.</param>
    /// <param name="run">
    /// The action's name, if it is a series of many requests. Only one request per minute is then logged for each
    /// caller, application and action.
    /// </param>
    /// <returns>The caller, marked if the request is logged. Use it for the rest of this request only.</returns>
    public Caller Record(Caller caller, Action<ILogger, string> write, string? run = null)
    {
        if (caller.IsAudited || caller.Lacks(Role.Admin) is not null) return caller;
        if (run is null || IsNewRun(caller, run)) write(log, caller.Grant.Holder);
        return caller with { IsAudited = true };
    }

    internal void Record(Caller caller, string action, bool comesInRuns = false) =>
        Record(caller, (to, holder) => EngineLog.Requested(to, holder, action), comesInRuns ? action : null);

    /// <summary>
    /// Logs a range delete, which needs no admin but can remove as much as a clear. Keys are escaped, because they may
    /// contain line breaks.
    /// </summary>
    /// <param name="hasCursor">
    /// Whether the request continues a delete. Such steps are logged once a minute, because a cursor does not prove
    /// that there was a first step.
    /// </param>
    internal void RecordDelete(Caller caller, KeyRange range, bool hasCursor)
    {
        var action = "a delete with" + Part("prefix", range.Prefix) + Part("from", range.From) + Part("to", range.To)
            + Part("application", caller.Application);
        if (hasCursor) action += " (continued)";
        if (!hasCursor || IsNewRun(caller, action)) EngineLog.Requested(log, caller.Grant.Holder, action);

        static string Part(string name, string? key) => key is null or "" ? "" : $" {name}={Uri.EscapeDataString(key)}";
    }

    /// <summary>Formats a key or prefix, and the caller's application, for a log line.</summary>
    internal static string Describe(Caller caller, string name, string keys) =>
        $" {name}={Uri.EscapeDataString(keys)}" + (caller.Application is { } owner ? $" application={owner}" : "");

    private bool IsNewRun(Caller caller, string action)
    {
        lock (_runs)
        {
            foreach (var (run, loggedAt) in _runs)
                if (time.GetElapsedTime(loggedAt) >= RunPause)
                    _runs.Remove(run);
            var key = (caller.Grant.Holder, caller.Application, action);
            return _runs.Count < MaxRuns ? _runs.TryAdd(key, time.GetTimestamp()) : !_runs.ContainsKey(key);
        }
    }
}
