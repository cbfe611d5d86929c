namespace OrleansKv;

/// <summary>
/// The answer to a change of the voters whose outcome is unknown. Between nodes, only its last words tell it from a
/// refusal. Release 0.8 sends the same words, so they must not change.
/// </summary>
internal static class UndecidedVoterChange
{
    private const string Words = "may still take effect: try again.";

    public static string Message(string cause) => $"{cause} The change {Words}";

    public static bool IsReportedBy(string message) => message.Contains(Words, StringComparison.Ordinal);
}
