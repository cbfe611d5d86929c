using System.Text.RegularExpressions;

namespace OrleansKv.Style.Tests;

public partial class Links
{
    /// <summary>The kinds of file whose comments, messages and text refer to pages.</summary>
    private static readonly string[] Texts =
        ["*.md", "*.cs", "*.csproj", "*.props", "*.json", "*.sh", "*.yml", "*.yaml", "*.service", "kv"];

    /// <summary>Web addresses are not followed.</summary>
    [Fact]
    public void Every_link_of_a_page_leads_to_a_file_and_its_heading()
    {
        var pages = Sources.Under("", "*.md");
        var headings = pages.ToDictionary(page => Path.GetFullPath(page.Path, Sources.Root), Anchors);
        var links = (from page in pages
                     from link in LinksIn(page.Text)
                     select (page.Path, link.To, link.Anchor)).ToArray();
        Assert.NotEmpty(links);
        Offenders.None(links.Where(link => !Leads(link.Path, link.To, link.Anchor)));

        bool Leads(string from, string to, string anchor)
        {
            var here = Path.GetFullPath(from, Sources.Root);
            var target = to.Length == 0 ? here : Path.GetFullPath(to, Path.GetDirectoryName(here)!);
            return Path.Exists(target)
                && (anchor.Length == 0 || (headings.TryGetValue(target, out var known) && known.Contains(anchor)));
        }
    }

    [Fact]
    public void Links_of_every_form_are_found() => Assert.Equal(
        [("a", ""), ("b.md", "x"), ("c.png", ""), ("", "y"), ("d.md", ""), ("e.md", "z"), ("f.md", ""), ("g.svg", "")],
        LinksIn("""
            [a](a), [b](b.md#x "title"), ![c](c.png), [here](#y), [d](<d.md>), [web](https://example.com/a)
            [e]: e.md#z
            <a href="f.md"><img src="g.svg"></a>

                [code](no.md)
            """));

    [Fact]
    public void Every_path_in_the_repository_that_a_page_names_exists()
    {
        var named = (from page in Sources.Under("", "*.md")
                     where !page.Path.Contains("results")
                     from Match path in PathInPage().Matches(page.Text)
                     select (page.Path, To: path.Groups[1].Value)).ToArray();
        Assert.NotEmpty(named);
        Offenders.None(named.Where(name => !Path.Exists(Path.Combine(Sources.Root, name.To))));
    }

    /// <summary>As in "docs/operations.md, Backups": in comments, messages, alerts and scripts.</summary>
    [Fact]
    public void Every_page_and_heading_that_any_file_names_exists()
    {
        var named = (from file in Texts.SelectMany(pattern => Sources.Under("", pattern))
                     where Path.GetFileName(file.Path) != "Links.cs"
                     from Match mention in Mention().Matches(file.Text)
                     select (file.Path, Mention: mention)).ToArray();
        Assert.NotEmpty(named);
        Offenders.None(named.Where(name => !Exists(name.Mention)));
    }

    [Theory]
    [InlineData("docs/operations.md, Backups: its commands", true)]
    [InlineData("docs/internals/protocol.md, R60.", true)]
    [InlineData("See docs/operations.", false)]
    [InlineData("# docs/decisions/0031.", false)]
    [InlineData("docs/operations.md, Full disks.", false)]
    public void A_missing_page_or_heading_is_noticed(string text, bool exists) =>
        Assert.Equal(exists, Exists(Assert.Single(Mention().Matches(text))));

    [Fact]
    public void The_anchor_of_a_heading_is_that_of_GitHub() => Assert.Equal(
        ["a-node-see-docsclimd", "what-is-wrong", "what-is-wrong-1"],
        Anchors(new("a.md", "## What is wrong?\n# A `node`: see [docs/cli.md](cli.md)\n### What is wrong")).Order());

    private static IEnumerable<(string To, string Anchor)> LinksIn(string page) =>
        Link().Matches(Code().Replace(page, " ")).Select(link => (link.Groups[1].Value, link.Groups[2].Value));

    /// <summary>More text may follow the heading, or the line may end in the middle of it.</summary>
    private static bool Exists(Match mention)
    {
        var (path, rest) = (Path.Combine(Sources.Root, mention.Groups[1].Value), mention.Groups[2].Value);
        return File.Exists(path) && (rest.Length == 0 || Heading().Matches(File.ReadAllText(path))
            .Select(heading => heading.Groups[1].Value)
            .Any(heading => rest.StartsWith(heading, StringComparison.Ordinal)
                || heading.StartsWith(rest, StringComparison.Ordinal)));
    }

    /// <summary>A heading that occurs again gets a number.</summary>
    private static HashSet<string> Anchors(SourceFile page) =>
    [
        .. Heading().Matches(Code().Replace(page.Text, " "))
            .Select(heading => LinkText().Replace(heading.Groups[1].Value, "$1"))
            .Select(text => NotInAnchors().Replace(text.ToLowerInvariant(), "").Replace(' ', '-'))
            .GroupBy(anchor => anchor)
            .SelectMany(same => same.Select((anchor, i) => i == 0 ? anchor : $"{anchor}-{i}")),
    ];

    /// <summary>Inline, as the definition of a reference, or in HTML.</summary>
    [GeneratedRegex(
        """(?>\]\(<?|^\[[^\]\n]+\]: +<?|\b(?:href|src)=")(?!\w+:)([^)#\s">]*)(?:#([^)\s">]*))?""",
        RegexOptions.Multiline)]
    private static partial Regex Link();

    [GeneratedRegex("^ {4}[^\n]*|^ *```.*?^ *```", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex Code();

    [GeneratedRegex("^#+ (.+)$", RegexOptions.Multiline)]
    private static partial Regex Heading();

    [GeneratedRegex(@"\[([^\]]*)\]\([^)]*\)")]
    private static partial Regex LinkText();

    [GeneratedRegex(@"[^\w\- ]")]
    private static partial Regex NotInAnchors();

    [GeneratedRegex(@"`((?:src|tests|bench|docs|deploy|samples)/[\w/.-]+)`")]
    private static partial Regex PathInPage();

    /// <summary>Not a part of a web address; "R60" is a rule, not a heading.</summary>
    [GeneratedRegex(@"(?<!\w/?|_/)(docs/[\w/.-]*\w)(?:, (?=([A-Z][a-z ].*)))?")]
    private static partial Regex Mention();
}
