namespace OrleansKv;

/// <summary>
/// The message for a change of the voters whose outcome is unknown. In a peer's reply, and in an HTTP response of
/// release 0.8, only its last words distinguish it from a refusal, so they must not change.
/// </summary>
internal static class UndecidedVoterChange
{
    private const string Words = "may still take effect: try again.";

    public static string Message(string cause) => $"{cause} The change {Words}";

    public static bool IsReportedBy(string message) => message.Contains(Words, StringComparison.Ordinal);
}
