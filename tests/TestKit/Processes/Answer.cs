using System.Text.Json;

namespace OrleansKv.TestKit.Processes;

/// <summary>The answer of a node, or the reason why there is none.</summary>
/// <param name="Status">0: the connection broke, or was not to be had.</param>
/// <param name="Revision">Of the ETag; null when there is none.</param>
public sealed record Answer(int Status, string Body, long? Revision, bool TellsWhenToRetry)
{
    public bool IsSuccess => Status is >= 200 and < 300;

    /// <summary>The node promised that it was not applied and will not be.</summary>
    public bool IsSurelyNotApplied => Status == 503;

    /// <summary>A change may have been applied.</summary>
    public bool IsUnknown => Status is 0 or 504
        || (Status == 500 && Body.Contains("outcome-forgotten", StringComparison.Ordinal));

    /// <summary>The JSON value of an envelope as its text.</summary>
    public string Value() => Json().GetProperty("value").GetRawText();

    /// <summary>The expiry in an envelope; null if it has none.</summary>
    public DateTimeOffset? ExpiresAt() =>
        Json().TryGetProperty("expiresAt", out var time) ? time.Deserialize<DateTimeOffset?>() : null;

    public JsonElement Json() => JsonElement.Parse(Body);

    public static Answer None(Exception why) => new(0, why.Message, null, false);

    public Answer MustBe(int status) =>
        Status == status ? this : throw new Xunit.Sdk.XunitException($"Expected {status}, and it was {this}");

    public Answer MustSucceed() => IsSuccess ? this : throw new Xunit.Sdk.XunitException($"It failed: {this}");
}
