using Microsoft.Extensions.Logging;

namespace OrleansKv.Client;

/// <summary>All log messages of the clients over HTTP and Orleans, with event ids from 300 to 399.</summary>
internal static partial class ClientLog
{
    [LoggerMessage(301, LogLevel.Debug, "An attempt to {Operation} at {Node} failed: {Reason}.")]
    public static partial void AttemptFailed(
        this ILogger logger, string operation, string node, string reason);

    [LoggerMessage(
        302, LogLevel.Information, "{Node} answered in place of {Before} and is tried first from now on.")]
    public static partial void FailedOver(this ILogger logger, string node, string before);

    [LoggerMessage(303, LogLevel.Warning, "The outcome of {Operation} is unknown: {Reason}.")]
    public static partial void OutcomeUnknown(this ILogger logger, string operation, string reason);

    [LoggerMessage(304, LogLevel.Information, "The watch of '{Prefix}' at {Node} was interrupted: {Reason}.")]
    public static partial void WatchBroke(this ILogger logger, string prefix, string node, string reason);

    [LoggerMessage(305, LogLevel.Warning, "The watch of '{Prefix}' restarts with a snapshot: {Reason}.")]
    public static partial void WatchRestarts(this ILogger logger, string prefix, string reason);

    [LoggerMessage(306, LogLevel.Debug, "An attempt to {Operation} failed: {Reason}.")]
    public static partial void AttemptFailed(this ILogger logger, string operation, string reason);

    [LoggerMessage(307, LogLevel.Warning, "The work of the leader of '{Name}' failed while it was being stopped.")]
    public static partial void StoppedWorkFailed(this ILogger logger, string name, Exception exception);

    [LoggerMessage(309, LogLevel.Warning,
        "The work of the leader of '{Name}' failed in an outage of the store, and runs again after the next win.")]
    public static partial void WorkInterrupted(this ILogger logger, string name, Exception exception);

    [LoggerMessage(308, LogLevel.Information, "The client now knows these nodes: {Nodes}.")]
    public static partial void NodesLearned(this ILogger logger, string nodes);

    [LoggerMessage(340, LogLevel.Warning, "Check the certificates or the token of this client: {Problem}")]
    public static partial void CredentialProblem(this ILogger logger, string problem);

    [LoggerMessage(341, LogLevel.Warning, "The certificate of this client expires at {Expires:u}: {Advice}.")]
    public static partial void CertificateExpires(this ILogger logger, DateTimeOffset expires, string advice);

    [LoggerMessage(342, LogLevel.Warning, "The lock '{Name}' will be lost, because a renewal was refused: {Reason}")]
    public static partial void RenewalRefused(this ILogger logger, string name, string reason);

    [LoggerMessage(343, LogLevel.Warning, "The watch of '{Prefix}' cannot connect, and keeps trying: {Reasons}.")]
    public static partial void WatchCannotConnect(this ILogger logger, string prefix, string reasons);

    [LoggerMessage(310, LogLevel.Error, "The settings under '{Prefix}' are not being updated: {Reason}")]
    public static partial void SettingsStale(this ILogger logger, string prefix, string reason);

    [LoggerMessage(311, LogLevel.Warning, "The settings under '{Prefix}' have lost their connection: {Reason}")]
    public static partial void SettingsDisconnected(this ILogger logger, string prefix, string reason);

    [LoggerMessage(312, LogLevel.Information, "The settings under '{Prefix}' are being updated again.")]
    public static partial void SettingsCurrent(this ILogger logger, string prefix);

    [LoggerMessage(313, LogLevel.Error, "The settings ignore the value of the key '{Key}': {Reason}.")]
    public static partial void SettingsUnreadable(this ILogger logger, string key, string reason);

    [LoggerMessage(314, LogLevel.Warning, "Check the settings in the key '{Key}': {Reason}.")]
    public static partial void SettingsDoubtful(this ILogger logger, string key, string reason);

    [LoggerMessage(315, LogLevel.Warning, "The keys '{Used}' and '{Other}' both set '{Setting}'; the first is used.")]
    public static partial void SettingsConflict(this ILogger logger, string used, string other, string setting);

    [LoggerMessage(316, LogLevel.Error,
        "A change listener threw an exception for the new settings under '{Prefix}': check their values.")]
    public static partial void SettingsRejected(this ILogger logger, string prefix, Exception exception);

    [LoggerMessage(380, LogLevel.Warning, "The worker of '{Queue}' cannot claim jobs, and keeps trying: {Reason}")]
    public static partial void ClaimsFail(this ILogger logger, string queue, string reason);

    [LoggerMessage(381, LogLevel.Information, "The worker of '{Queue}' can claim jobs again.")]
    public static partial void ClaimsResumed(this ILogger logger, string queue);

    [LoggerMessage(382, LogLevel.Warning, "Attempt {Attempt} of the job {Key} failed; the next is in {Seconds} s.")]
    public static partial void JobFailed(
        this ILogger logger, string key, int attempt, double seconds, Exception exception);

    [LoggerMessage(383, LogLevel.Error, "Attempt {Attempt} of the job {Key} failed, so it becomes a dead letter.")]
    public static partial void JobDied(this ILogger logger, string key, int attempt, Exception exception);

    [LoggerMessage(384, LogLevel.Warning, "The job {Key} was canceled, because {Reason}.")]
    public static partial void JobInterrupted(this ILogger logger, string key, string reason);

    [LoggerMessage(385, LogLevel.Warning,
        "The result of the job {Key} was not recorded, so it may be delivered again after its lease: {Reason}")]
    public static partial void JobNotSettled(this ILogger logger, string key, string reason);
}
