using Microsoft.AspNetCore.Http;

namespace OrleansKv.Api.Http;

/// <summary>
/// Maps the store's results to HTTP responses. Those for changes are derived from <see cref="ResultTable"/>.
/// </summary>
internal static class ResultMap
{
    /// <returns>The error response; null if the change is committed.</returns>
    public static Problem? ProblemOf(Outcome outcome) => ProblemOf(outcome.ToResult());

    /// <inheritdoc cref="ProblemOf(Outcome)"/>
    public static Problem? ProblemOf(WriteResult result)
    {
        if (result is WriteResult.Committed) return null;
        var failure = ResultTable.Describe(result);
        var outcome = failure.Outcome;
        return new(outcome.Status, outcome.Type, outcome.Title, outcome.Detail(failure))
        {
            IsTransient = result is WriteResult.NotApplied,
            Revision = (result as WriteResult.ConditionFailed)?.Revision,
        };
    }

    /// <summary>Answers a change whose success has no body, and which is harmless to repeat.</summary>
    public static Problem? Answer(HttpContext context, Result<Outcome> written, int status)
    {
        if (written.Value is Outcome.Unknown(var reason) { IsForgotten: var isFinal })
            return isFinal ? Overtaken(reason) : UnknownOutcome(reason);
        var problem = written.Refusal is { } refusal ? Problems.Of(refusal) : ProblemOf(written.Value);
        if (problem is null) context.Response.StatusCode = status;
        return problem;
    }

    /// <summary>Returns the error response for a change of one key; null if it committed.</summary>
    /// <param name="given">The condition as sent. If only the implied "key exists" fails, that is a 404.</param>
    public static Problem? ProblemOf(Outcome result, Key key, Change change, Condition given) =>
        result switch
        {
            Outcome.ConditionFailed when change.Condition != given => Problems.NoSuchKey(key),
            Outcome.ConditionFailed { Revision: { } revision } when MismatchOf(given) is { } mismatch =>
                ProblemOf(result)! with { Detail = $"{mismatch} (revision {revision}); nothing was changed." },
            _ => ProblemOf(result),
        };

    /// <returns>Why an existing key fails the condition; null if the reason is its revision.</returns>
    private static string? MismatchOf(Condition failed) => failed.Kind switch
    {
        ConditionKind.Absent => "The key already exists",
        ConditionKind.Value => "The key's value differs from the expected one",
        ConditionKind.AtLeast => "The key's value is below the bound, or is not an integer",
        ConditionKind.AtMost => "The key's value is above the bound, or is not an integer",
        _ => null,
    };

    /// <summary>The error response for a take from a queue that may or may not have removed the entry.</summary>
    /// <param name="entry">Writes the entry into the response, since it may no longer exist anywhere else.</param>
    public static Problem MayBeTaken(Action<System.Text.Json.Utf8JsonWriter> entry) =>
        ProblemOf(new Outcome.Unknown(""))! with
        {
            Detail = "The entry in this answer may have been deleted. If it was not, another worker will get it too.",
            Extension = entry,
        };

    public static Problem StaleReceipt() => ProblemOf(new Outcome.ConditionFailed(null))! with
    {
        Detail = "The receipt is stale: its job has been claimed again, released, acknowledged or deleted. Nothing was "
            + "changed.",
    };

    /// <summary>Reports the unknown outcome of a request that needs no idempotency key to be retried.</summary>
    public static Problem UnknownOutcome(string why) =>
        ProblemOf(new Outcome.Unknown(""))! with { Detail = $"{why} It is safe to send the request again." };

    /// <summary>Reports the unknown outcome of a command that must not be sent again unchecked.</summary>
    private static Problem Overtaken(string why) => ProblemOf(Outcome.Forgotten)! with
    {
        Detail = $"{why} Check the current state. To apply the command anyway, use a new Idempotency-Key.",
    };

    public static int StatusOf(OperationInfo operation, Outcome.Committed committed) =>
        operation.Returns == Returns.Nothing ? StatusCodes.Status204NoContent
        : committed.Created ? StatusCodes.Status201Created
        : StatusCodes.Status200OK;

    public static Problem Unavailable(string reason) => Problems.Of(new Refusal.Unavailable(reason));

    public static Problem CannotWatch(string reason) =>
        Transient("unavailable", "The node cannot accept a watch now", reason);

    public static Problem NotReady(string? reason, string? code, int? percent = null) =>
        Transient("not-ready", "The node is not ready", reason ?? "The node has not reached a majority yet.") with
        {
            Extension = json =>
            {
                json.WriteString("problemCode"u8, code);
                if (percent is { } done) json.WriteNumber("percent"u8, done);
            },
        };

    private static Problem Transient(string name, string title, string detail) =>
        new(StatusCodes.Status503ServiceUnavailable, name, title, detail) { IsTransient = true };
}
