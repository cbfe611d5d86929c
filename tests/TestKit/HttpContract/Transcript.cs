using OrleansKv.TestKit.Processes;

namespace OrleansKv.TestKit.HttpContract;

/// <summary>
/// The fenced console blocks of a page: lines that begin with "$ " are run, and what follows must come out.
/// A line "..." stands for any lines, ... within a line for any text.
/// </summary>
public static class Transcript
{
    private const string Written = "127.0.0.1:3000";

    public static IReadOnlyList<(string Command, List<string> Output)> In(string page) =>
        [.. new ManualPage(File.ReadAllText(page)).Code("console").SelectMany(block => Steps(block, "$ "))];

    public static IEnumerable<(string Command, List<string> Output)> Steps(string block, string prompt) =>
        from step in $"\n{block}".Split($"\n{prompt}").Skip(1)
        let lines = step.Split('\n')
        select (lines[0], lines.Skip(1).ToList());

    /// <summary>Whether a command printed what its step expects, ignoring empty lines.</summary>
    public static bool Shows(List<string> expected, string output) => Matches(
        [.. expected.Where(line => line.Length > 0)],
        [.. output.Replace("\r", "").Split('\n', StringSplitOptions.RemoveEmptyEntries)]);

    /// <returns>What differed; empty when every command printed what the page says.</returns>
    public static async Task<IReadOnlyList<string>> DifferencesAsync(string page, string address)
    {
        var differences = new List<string>();
        foreach (var (command, expected) in In(page))
        {
            var output = await RunAsync(command.Replace(Written, address).Replace("curl ", "curl -sS "));
            if (!Shows(expected, output)) differences.Add($"$ {command}\n{output}");
        }
        return differences;
    }

    private static bool Matches(List<string> expected, List<string> lines)
    {
        if (expected.Count == 0) return lines.Count == 0;
        if (expected[0] == "...")
            return Enumerable.Range(0, lines.Count + 1).Any(i => Matches(expected[1..], lines[i..]));
        return lines.Count > 0
            && Pattern.Matches(expected[0], lines[0]) && Matches(expected[1..], lines[1..]);
    }

    private static async Task<string> RunAsync(string command)
    {
        var run = await ProgramRun.EndAsync(new("bash", ["-c", command]));
        return $"{run.Output}\n{run.Error}".Trim();
    }
}
