using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using OrleansKv.Client.Retrying;

namespace OrleansKv.Cli.Http;

/// <summary>Why a node sent no status.</summary>
/// <param name="Reason">The explanation for the user. Code decides by the kind, never by this text.</param>
/// <param name="Percent">The progress of a node that is converting or restoring.</param>
internal sealed record Silence(SilenceKind Kind, string Reason, int Percent = 0)
{
    /// <summary>
    /// The progress of a node that is opening its store, such as "converting, 40 %" or "restoring, 40 %"; otherwise
    /// null.
    /// </summary>
    public string? Conversion => Kind switch
    {
        SilenceKind.Converting => $"converting, {Percent} %",
        SilenceKind.Restoring => $"restoring, {Percent} %",
        _ => null,
    };

    /// <param name="attempt">A request for the status that did not return one.</param>
    public static Silence Of(Attempt<KvReply> attempt) => attempt switch
    {
        Attempt<KvReply>.Answered({ Succeeded: false } reply, _) => Of(reply, ProblemText.Describe(reply).TrimEnd('.')),
        Attempt<KvReply>.Busy { Reply: { } reply } busy => Of(reply, busy.Reason),
        Attempt<KvReply>.Refused(var reason) => new(KindOf(attempt.Cause, reason), reason),
        Attempt<KvReply>.Lost(var reason, _) => new(KindOf(attempt.Cause, reason), reason),
        _ => new(SilenceKind.Other, "something that is not a node answers there"),
    };

    private static SilenceKind KindOf(FailureCause cause, string reason) => cause switch
    {
        FailureCause.ConnectionRefused => SilenceKind.Down,
        FailureCause.ForeignServer or FailureCause.Proxy => SilenceKind.NotANode,
        FailureCause.UnresolvedName or FailureCause.SlowDns => SilenceKind.UnresolvedName,
        // .NET names this flag only in the message of its exception.
        _ when reason.Contains(nameof(X509ChainStatusFlags.NotTimeValid), StringComparison.Ordinal) =>
            SilenceKind.CertificateExpired,
        _ => SilenceKind.Other,
    };

    private static Silence Of(KvReply problem, string reason) => ProblemText.TypeOf(problem.Body) switch
    {
        "no-token" or "wrong-token" => new(SilenceKind.RefusesCaller, reason),
        "unavailable" => new(SilenceKind.CannotCheckToken, reason), // the status itself needs no majority
        "not-ready" => OpeningIn(problem) switch
        {
            (ProblemCodes.Converting, var percent) => new(SilenceKind.Converting, reason, percent),
            (ProblemCodes.Restoring, var percent) => new(SilenceKind.Restoring, reason, percent),
            _ => new(SilenceKind.Other, reason),
        },
        _ => new(SilenceKind.Other, reason),
    };

    /// <returns>The problem code and progress in a "not ready" response; no code if it has none.</returns>
    private static (string? Code, int Percent) OpeningIn(KvReply problem)
    {
        using var json = JsonDocument.Parse(problem.Body);
        if (!json.RootElement.TryGetProperty("problemCode", out var code)) return default;
        json.RootElement.TryGetProperty("percent", out var number);
        return ($"{code}", number.ValueKind == JsonValueKind.Number && number.TryGetInt32(out var done) ? done : 0);
    }
}

internal enum SilenceKind
{
    Other,

    /// <summary>The connection was refused. A node that is busy or hangs is not down.</summary>
    Down,
    NotANode,
    UnresolvedName,
    CertificateExpired,
    RefusesCaller,
    CannotCheckToken,
    Converting,
    Restoring,
}
