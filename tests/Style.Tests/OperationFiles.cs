using System.Text.RegularExpressions;

namespace OrleansKv.Style.Tests;

/// <summary>An operation or a condition takes at most twelve files: those that CONTRIBUTING.md lists.</summary>
public partial class OperationFiles
{
    private const int Most = 12;

    private static readonly string[] Tables = File.ReadAllText(Path.Combine(Sources.Root, "CONTRIBUTING.md"))
        .Split("\n## ").Single(part => part.StartsWith("Add an operation", StringComparison.Ordinal))
        .Split("| step | files |")[1..];

    /// <summary>The Redis port has commands of the same names, which are not made from the table.</summary>
    private static readonly SourceFile[] Files =
    [
        .. from folder in new[] { "src", "tests", "bench", "samples", "docs", "deploy" }
           from pattern in new[] { "*.cs", "*.md", "*.json", "*.js", "PublicAPI.*.txt" }
           from file in Sources.Under(folder, pattern)
           let path = file.Path.Replace(Path.DirectorySeparatorChar, '/')
           where !RedisFile().IsMatch(path) && !path.EndsWith($"/{nameof(OperationFiles)}.cs", StringComparison.Ordinal)
           select file with { Path = path },
        .. Directory.GetFiles(Sources.Root, "*.md")
            .Select(path => new SourceFile(Path.GetFileName(path), File.ReadAllText(path))),
    ];

    /// <summary>Those of the first level also have methods and commands that were released before the table.</summary>
    [Fact]
    public void An_operation_is_named_only_in_the_listed_files()
    {
        var rows = Row().Matches(Files.Single(file => file.Path == "src/Core/OperationTable.cs").Text);
        Assert.Contains(rows, row => row.Groups["name"].Value == "increment");
        foreach (var row in rows.Where(row => row.Value.Contains("Level =", StringComparison.Ordinal)))
            Assert.Equal(Listed(Tables[0]), Naming(row.Groups["kind"].Value, row.Groups["name"].Value));
    }

    [Fact]
    public void The_condition_on_the_value_is_named_only_in_the_listed_files()
    {
        string[] replaced = ["src/Core/OperationTable.cs", "src/Consensus/", "src/Client/"];
        var listed = Listed(Tables[0]).Where(file => !replaced.Any(file.StartsWith)).Concat(Listed(Tables[1]));
        var naming = Matching(@"ConditionKind\.Value\b|Condition.ValueEquals|--if-value|IFEQ|""value:|value: and");
        Assert.Equal(listed.Order(StringComparer.Ordinal), naming);
        Assert.InRange(naming.Length, 1, Most);
    }

    [Fact]
    public void The_list_has_at_most_twelve_files_that_exist()
    {
        Assert.InRange(Listed(Tables[0]).Length, 1, Most);
        Offenders.None(Tables.SelectMany(Listed).Except(Files.Select(file => file.Path)));
    }

    [Fact]
    public void An_operation_that_is_named_in_more_files_is_noticed() =>
        Assert.InRange(Naming("Increment", "increment").Length, Most + 1, int.MaxValue);

    private static string[] Listed(string table) =>
        [.. FileName().Matches(table).Select(found => found.Groups[1].Value).Order(StringComparer.Ordinal)];

    /// <summary>As a kind, a row or a call of the client; or in quotes, in code font or in a query.</summary>
    private static string[] Naming(string kind, string name) => Matching(
        $@"(Kind|Table|Operation)\.{kind}\b|(?<!\w){kind}Async\b"
        + $@"|[""'`=]({name}|{name.ToUpperInvariant()})(?=[""'`&]| k| K)");

    private static string[] Matching(string pattern) =>
    [
        .. Files.Where(file => Regex.IsMatch(file.Text, pattern)).Select(file => file.Path)
            .Order(StringComparer.Ordinal),
    ];

    [GeneratedRegex(@"new\(\s*""(?<name>\w+)"", ChangeKind\.(?<kind>\w+)[^;]*;")]
    private static partial Regex Row();

    [GeneratedRegex(@"`([\w/.]+\.(?:cs|json|md|txt))`")]
    private static partial Regex FileName();

    [GeneratedRegex("^src/Redis/|/Resp/|[Rr]edis")]
    private static partial Regex RedisFile();
}
