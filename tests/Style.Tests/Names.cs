using System.Text.RegularExpressions;

namespace OrleansKv.Style.Tests;

public partial class Names
{
    /// <summary>Each project has one, with its log messages.</summary>
    private const string Log = "Log";

    /// <summary>
    /// A search for a type finds that type and no other. Its members for older releases may stand in Compatibility.
    /// </summary>
    [Fact]
    public void No_two_types_of_the_product_have_the_same_name()
    {
        var types = (from file in Sources.Under("src")
                     from Match type in Declaration().Matches(Blanker.Blank(file.Text))
                     select (Name: type.Groups[1].Value, file.Path)).ToList();
        Assert.NotEmpty(types);
        Offenders.None(types.Where(type => type.Name != Log).GroupBy(type => type.Name)
            .Where(same => same.Select(type => type.Path.Replace("/Compatibility", "")).Distinct().Count() > 1)
            .Select(same => $"{same.Key}: {string.Join(", ", same.Select(type => type.Path))}"));
    }

    /// <summary>Not nested types, which are named with the type around them, and not generic ones.</summary>
    [GeneratedRegex(
        @"^(?:\w+ )*?(?:class|record struct|record|struct|interface|enum) (\w+)(?![\w<])", RegexOptions.Multiline)]
    private static partial Regex Declaration();
}
