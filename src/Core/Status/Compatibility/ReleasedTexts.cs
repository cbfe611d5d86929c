using System.Globalization;
using System.Text.RegularExpressions;

namespace OrleansKv;

/// <summary>
/// The messages that nodes send in place of a code, and their translation into one. These texts never change, however
/// other messages of this version are worded.
/// </summary>
internal static partial class ReleasedTexts
{
    /// <summary>The advice that nodes up to 0.8 add to an unknown outcome over HTTP.</summary>
    public const string RetryAdvice = " Retry it with the same Idempotency-Key, or read the key, to find out.";

    /// <summary>
    /// Derives the problem code from an older node's message; null unless programs act on that problem.
    /// </summary>
    public static string? CodeOfProblem(string node, string? problem) =>
        problem is null ? null
        : problem.StartsWith($"{node} has no vote: ", StringComparison.Ordinal) ? ProblemCodes.NoVote
        : problem.StartsWith($"the new disk of {node} ", StringComparison.Ordinal) ? ProblemCodes.Filling
        : null;

    /// <summary>Parses an older node's progress in converting or restoring its store.</summary>
    /// <param name="detail">The detail of a "not-ready" answer.</param>
    /// <returns>No code unless the node is opening its store.</returns>
    public static (string? Code, int Percent) OpeningIn(string detail) =>
        Opening().Match(detail) is { Success: true, Groups: var found }
            ? (found["code"].Value, int.Parse(found["percent"].ValueSpan, CultureInfo.InvariantCulture))
            : default;

    [GeneratedRegex("^[A-Z] is (?<code>converting|restoring), (?<percent>[0-9]{1,3}) %")]
    private static partial Regex Opening();
}
