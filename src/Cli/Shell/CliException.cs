namespace OrleansKv.Cli.Shell;

/// <summary>
/// An expected failure: its message is for the user and its code for the shell.
/// </summary>
internal sealed class CliException(int code, string message) : Exception(message)
{
    public int Code { get; } = code;

    /// <summary>The key's current revision, if the error is a failed condition.</summary>
    public long? Revision { get; init; }

    /// <inheritdoc cref="WriteResult.Unknown.RetryFailedCondition"/>
    public bool RetryFailedCondition { get; init; }

    public static CliException Usage(string message) => new(ExitCode.Usage, message);
}
