using System.Text.RegularExpressions;

namespace OrleansKv.Style.Tests;

/// <summary>An operator identifies a line of a log by its event id.</summary>
public partial class LogMessages
{
    private static readonly Message[] All = [.. Sources.Under("src").SelectMany(Messages)];

    [Fact]
    public void No_two_messages_have_the_same_event_id() => Offenders.None(
        All.GroupBy(message => message.Id).Where(same => same.Count() > 1).Select(same => string.Join(", ", same)));

    /// <summary>What the clients log goes to the developers of an application.</summary>
    [Fact]
    public void The_manual_says_what_to_do_about_each_warning_and_error_of_a_node_or_silo()
    {
        var page = File.ReadAllText(Path.Combine(Sources.Root, "docs", "troubleshooting.md"));
        var explained = Ids().Matches(page[page.IndexOf("## Log messages", StringComparison.Ordinal)..])
            .Select(ids => ids.Value.Split(" to ").Select(int.Parse).ToArray())
            .SelectMany(ends => Enumerable.Range(ends[0], ends[^1] - ends[0] + 1)).ToHashSet();
        var warnings = All.Where(message => message is { IsWarning: true, Id: < 300 or >= 400 }).ToArray();
        Assert.NotEmpty(warnings);
        Offenders.None(warnings.Where(message => !explained.Contains(message.Id)).Select(message => $"{message}"));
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
        Assert.Equal([(4, true), (3, false)], found.Select(message => (message.Id, message.IsWarning)));
    }

    private static IEnumerable<Message> Messages(SourceFile file)
    {
        var messages = Declaration().Matches(file.Text);
        return messages.Count == 0
            ? []
            : messages.Concat(Constant().Matches(file.Text))
                .Select(found => new Message(file.Path, int.Parse(found.Groups[1].Value), found.Groups[2].Success));
    }

    [GeneratedRegex(@"\[LoggerMessage\(\s*(\d+),(\s*LogLevel\.(?:Warning|Error|Critical))?")]
    private static partial Regex Declaration();

    /// <summary>The id of a line that is written without a logger.</summary>
    [GeneratedRegex(@"const int \w+ = (\d+);")]
    private static partial Regex Constant();

    /// <summary>An id or a range of ids in the first column of a table.</summary>
    [GeneratedRegex(@"(?<=^\| ([\d to]+, )*)\d+( to \d+)?", RegexOptions.Multiline)]
    private static partial Regex Ids();

    private sealed record Message(string File, int Id, bool IsWarning);
}
