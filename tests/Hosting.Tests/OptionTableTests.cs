using OrleansKv.Hosting.Options;
using OrleansKv.TestKit.Processes;

namespace OrleansKv.Hosting.Tests;

/// <summary>The table in docs/configuration.md, Options, is that of the program.</summary>
public sealed class OptionTableTests
{
    [Fact]
    public void The_documentation_has_every_option_with_its_flag_variable_values_and_default()
    {
        var expected = new OptionTable().All.Where(option => option.Kind != OptionKind.Section).Select(option =>
            $"| {(option.IsInFile ? Code(option.Name) : "")} | {Code(option.Flag)} | {Code(option.Variable)}"
            + $" | {option.Allowed} | {option.Default} | ");
        var rows = File.ReadLines(Path.Combine(Repository.Root, "docs", "configuration.md"))
            .SkipWhile(line => line != "## Options").Skip(1)
            .TakeWhile(line => !line.StartsWith("## ", StringComparison.Ordinal))
            .Where(line => line.Contains("`ORLEANSKV_", StringComparison.Ordinal) && line.StartsWith('|'));
        Assert.Equal(expected, rows.Select(row => row[..(row.LastIndexOf(" | ", StringComparison.Ordinal) + 3)]));
    }

    [Fact]
    public void Every_number_has_a_range_and_every_name_is_unique()
    {
        var options = new OptionTable().All;
        Assert.All(options, option => Assert.Equal(option.Kind == OptionKind.Number, option.Range is not null));
        Assert.Equal(options.Count, options.SelectMany(o => new[] { o.Name }).Distinct().Count());
    }

    private static string Code(string? text) => text is null ? "" : $"`{text}`";
}
