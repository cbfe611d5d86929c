using System.Text.RegularExpressions;

namespace OrleansKv.Style.Tests;

/// <summary>An operator identifies a line of a log by its event id.</summary>
public partial class LogMessages
{
    private static readonly Message[] All = [.. Sources.Under("src").SelectMany(Messages)];

    [Fact]
    public void Each_project_has_its_messages_in_one_file()
    {
        Assert.InRange(All.Length, 50, 500);
        Offenders.None(All.GroupBy(message => message.File.Split(Path.DirectorySeparatorChar)[1])
            .Select(project => project.Select(message => message.File).Distinct().ToArray())
            .Where(files => files.Length > 1).Select(files => string.Join(", ", files)));
    }

    [Fact]
    public void No_two_messages_have_the_same_event_id() => Offenders.None(
        All.GroupBy(message => message.Id).Where(same => same.Count() > 1).Select(same => string.Join(", ", same)));

    /// <summary>Those of the client, its integrations and the providers are for the programs that use them.</summary>
    [Fact]
    public void Troubleshooting_explains_every_warning_and_error_of_a_node()
    {
        var page = File.ReadAllText(Path.Combine(Sources.Root, "docs", "troubleshooting.md"));
        var section = page.Split("\n## ").Single(part => part.StartsWith("Log messages\n", StringComparison.Ordinal));
        var lines = Row().Matches(section)
            .SelectMany(row => row.Groups[1].Value.Split(", "), (row, id) => (Id: int.Parse(id), row.Groups[2].Value))
            .ToLookup(row => row.Id, row => row.Value);
        var node = All.Where(message => !message.File.Contains("Client", StringComparison.Ordinal))
            .Where(message => message.File != Path.Combine("src", "AspNetCore", "Log.cs"))
            .Where(message => message.File != Path.Combine("src", "Orleans", "Log.cs")).ToArray();
        Offenders.None(node.Where(message => message.IsWarning && !lines.Contains(message.Id)));
        Offenders.None(node.Where(message => lines[message.Id].Any(line => !message.IsIn(line))));
        Offenders.None(lines.Select(line => line.Key).Except(node.Select(message => message.Id)));
    }

    [Fact]
    public void Messages_are_found()
    {
        const string code = """
            public const int Last = 3;
            [LoggerMessage(
                4, LogLevel.Warning, "{Node} is slow: "
                + "{Reason}")]
            """;
        var found = Messages(new("src/A/Log.cs", code)).ToArray();
        Assert.Equal([4, 3], found.Select(message => message.Id));
        Assert.Equal([true, false], found.Select(message => message.IsWarning));
        Assert.True(found[0].IsIn("`A is slow: no answer`"));
        Assert.False(found[0].IsIn("`A is fast: no answer`"));
    }

    private static IEnumerable<Message> Messages(SourceFile file)
    {
        var messages = Declaration().Matches(file.Text).Select(found => new Message(
            file.Path, int.Parse(found.Groups[1].Value), found.Groups[2].Value, found.Groups[3].Value)).ToArray();
        return messages.Length == 0
            ? []
            : messages.Concat(Constant().Matches(file.Text).Select(
                found => new Message(file.Path, int.Parse(found.Groups[1].Value), "", "")));
    }

    [GeneratedRegex("""\[LoggerMessage\(\s*(\d+),\s*LogLevel\.(\w+),\s*"((?:[^"\\]|\\.)*)""")]
    private static partial Regex Declaration();

    /// <summary>The id of a line that is written without a logger.</summary>
    [GeneratedRegex(@"const int \w+ = (\d+);")]
    private static partial Regex Constant();

    [GeneratedRegex(@"^\| ([\d, ]+) \| (.+?) \|", RegexOptions.Multiline)]
    private static partial Regex Row();

    /// <summary>Not those in a placeholder.</summary>
    [GeneratedRegex(@"(?<!\{)\b[a-zA-Z]+\b(?![^{]*\})")]
    private static partial Regex Word();

    /// <param name="Text">The first literal of the message.</param>
    private sealed record Message(string File, int Id, string Level, string Text)
    {
        public bool IsWarning => Level is "Warning" or "Error" or "Critical";

        /// <summary>Whether a quoted line has the first words of the message, with values between them.</summary>
        public bool IsIn(string line) => Regex.IsMatch(line, string.Join(".*", Word().Matches(Text).Take(4)));
    }
}
