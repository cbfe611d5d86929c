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
    }

    private static IEnumerable<Message> Messages(SourceFile file)
    {
        var messages = Declaration().Matches(file.Text);
        return messages.Count == 0
            ? []
            : messages.Concat(Constant().Matches(file.Text))
                .Select(found => new Message(file.Path, int.Parse(found.Groups[1].Value)));
    }

    [GeneratedRegex(@"\[LoggerMessage\(\s*(\d+),")]
    private static partial Regex Declaration();

    /// <summary>The id of a line that is written without a logger.</summary>
    [GeneratedRegex(@"const int \w+ = (\d+);")]
    private static partial Regex Constant();

    private sealed record Message(string File, int Id);
}
