namespace OrleansKv.Cli.Shell;

/// <summary>
/// An expected failure: its message is for the user and its code for the shell.
/// </summary>
internal sealed class CliException(int code, string message) : Exception(message)
{
    public int Code { get; } = code;

    /// <summary>The key's current revision, if the error is a failed condition.</summary>
    public long? Revision { get; init; }

    /// <summary>The type of the problem that a node reported, such as not-a-number.</summary>
    public string? ProblemType { get; init; }

    /// <summary>The line of standard input that the message names; null if it names none.</summary>
    public long? Line { get; init; }

    /// <inheritdoc cref="WriteResult.Unknown.RetryFailedCondition"/>
    public bool RetryFailedCondition { get; init; }

    public static CliException Usage(string message) => new(ExitCode.Usage, message);

    /// <summary>Creates a usage error whose message already names a line of standard input.</summary>
    public static CliException InLine(long line, string message) => new(ExitCode.Usage, message) { Line = line };
}
