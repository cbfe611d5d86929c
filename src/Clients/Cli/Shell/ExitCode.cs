namespace OrleansKv.Cli.Shell;

/// <summary>The exit codes of kv, which scripts rely on. They are also listed in docs/cli.md and --help.</summary>
internal static class ExitCode
{
    public const int Ok = 0;

    /// <summary>A wrong command line, or input that a node rejects (a key too long, a bad line).</summary>
    public const int Usage = 1;

    public const int NotFound = 2;
    public const int ConditionFailed = 3;

    /// <summary>A node was started and runs, but has no majority or no vote yet.</summary>
    public const int NotReady = 3;

    /// <summary>No node accepted the request: definitely not applied.</summary>
    public const int Unavailable = 4;

    /// <summary>
    /// The request was sent, but no node confirmed an outcome: it may have taken effect, or may still.
    /// </summary>
    public const int Unknown = 5;

    public const int Internal = 6;

    /// <summary>Replicas hold different entries for a key, and that could not be repaired.</summary>
    public const int Different = 7;

    /// <summary>'doctor' found a problem.</summary>
    public const int Unhealthy = 7;

    /// <summary>
    /// The lock was lost. This is EX_TEMPFAIL, which is unlikely to collide with the exit codes that 'lock' passes on
    /// from its command.
    /// </summary>
    public const int LockLost = 75;

    /// <summary>Ctrl-C: the code that shells give for SIGINT.</summary>
    public const int Interrupted = 130;

    /// <summary>The output pipe was closed, as by "| head"; the code that shells give for SIGPIPE.</summary>
    public const int PipeClosed = 141;

    public const string Help =
        """
        Exit codes:
          0  success
          1  incorrect usage, or rejected input
          2  no such key (claim: no job is due)
          3  a condition was not met (server start: running, but not ready;
             verify, import, revert, clear: incomplete;
             node: canceled, or finished but a new node is not serving;
             lock, elect: not acquired in time;
             ack, nack, extend: the receipt is stale)
          4  no node could serve the request: definitely not applied
          5  outcome unknown: the change may have taken effect, or may in the next seconds
          6  an internal error in a node or in this tool
          7  verify: replicas differ and could not be repaired;
             doctor: a problem was found
         75  lock, elect: the lock was lost
         78  config check: a node would not start with these options
        130  interrupted (Ctrl-C)
        141  the output pipe was closed (| head)
        """;

    /// <summary>The word for a code in --json output.</summary>
    public static string Name(int code) => code switch
    {
        Usage => "refused",
        NotFound => "not-found",
        ConditionFailed => "condition-failed",
        Unavailable => "unavailable",
        Unknown => "outcome-unknown",
        LockLost => "lock-lost",
        Interrupted => "interrupted",
        _ => "internal",
    };
}
