using Microsoft.Extensions.Logging;

namespace OrleansKv.Engine;

/// <summary>
/// Logs who requests a change that only an admin may make, before it is made. Every such operation of the engine
/// records itself, so a door has nothing to remember. A door that knows more, such as the client's address, records
/// the request first; either way a request gets one line.
/// </summary>
public sealed class AuditLog(ILogger log, TimeProvider time)
{
    public const string Category = "OrleansKv.Audit";

    private static readonly TimeSpan RunPause = TimeSpan.FromMinutes(1);

    private long _runRecorded;

    /// <summary>Logs the request, unless it is logged already or will be refused for lack of the role.</summary>
    /// <param name="write">Writes the line, given the holder of the grant.</param>
    /// <param name="comesInRuns">One action sends thousands of these requests, so one a minute is logged.</param>
    /// <returns>The caller for the rest of this request, and for no other.</returns>
    public Caller Record(Caller caller, Action<ILogger, string> write, bool comesInRuns = false)
    {
        if (caller.IsAudited || caller.Lacks(Role.Admin) is not null) return caller;
        if (!comesInRuns || IsNewRun()) write(log, caller.Grant.Holder);
        return caller with { IsAudited = true };
    }

    internal void Record(Caller caller, string action, bool comesInRuns = false) =>
        Record(caller, (to, holder) => Log.Requested(to, holder, action), comesInRuns);

    /// <summary>It needs no admin, but can delete as much as a clear. Keys may contain line breaks.</summary>
    internal void RecordDelete(Caller caller, KeyRange range)
    {
        var action = "a delete with" + Part("prefix", range.Prefix) + Part("from", range.From) + Part("to", range.To)
            + Part("application", caller.Application);
        Log.Requested(log, caller.Grant.Holder, action);

        static string Part(string name, string? key) => key is null or "" ? "" : $" {name}={Uri.EscapeDataString(key)}";
    }

    /// <summary>Names a key or a prefix of the caller for a line of the log.</summary>
    internal static string Describe(Caller caller, string name, string keys) =>
        $" {name}={Uri.EscapeDataString(keys)}" + (caller.Application is { } owner ? $" application={owner}" : "");

    private bool IsNewRun()
    {
        var (now, last) = (time.GetTimestamp(), Interlocked.Read(ref _runRecorded));
        if (last != 0 && time.GetElapsedTime(last, now) < RunPause) return false;
        return Interlocked.CompareExchange(ref _runRecorded, now, last) == last;
    }
}
