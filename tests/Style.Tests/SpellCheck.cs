using System.Text.RegularExpressions;
using WeCantSpell.Hunspell;

namespace OrleansKv.Style.Tests;

/// <summary>
/// American English in pages, comments, messages and the names of tests. Words that the dictionary lacks are in
/// Spelling/words.txt: add the terms of the field there, in lower case.
/// </summary>
[Trait("Tier", "2")]
public partial class SpellCheck
{
    private static readonly string Folder =
        Path.Combine(Sources.Root, "tests", "Style.Tests", "Spelling");

    private static readonly HashSet<string> Terms =
        [.. File.ReadAllLines(Path.Combine(Folder, "words.txt"))];

    private static readonly Lazy<WordList> English =
        new(() => WordList.CreateFromFiles(DictionaryFactAttribute.Installed!));

    [DictionaryFact]
    public void Every_word_is_spelled_as_in_the_dictionary()
    {
        var words = Pages().SelectMany(page => Words(page.Path, Prose(page.Text)))
            .Concat(Sources.All.SelectMany(file => Words(file.Path, Comments(file.Text))))
            .Concat(Sources.Shipped.SelectMany(file => Words(file.Path, Messages(file.Text))))
            .Concat(Sources.Under("tests").SelectMany(file => Words(file.Path, TestNames(file.Text))))
            .DistinctBy(word => word.Text)
            .ToList();
        Assert.NotEmpty(words);
        Offenders.None(words.Where(word => !IsKnown(word.Text)).Select(word => $"{word.Text} ({word.File})"));
    }

    [DictionaryFact]
    public void A_misspelled_word_is_found_and_code_is_not_read()
    {
        const string text = "The `recieve` of a rounf-trip, see recieve.cs and https://recieve.org: seperate.";
        string[] wrong = [.. Words("", Prose(text)).Select(word => word.Text).Where(word => !IsKnown(word))];
        Assert.Equal(["rounf", "seperate"], wrong);
    }

    /// <summary>Without recorded results, which are not edited.</summary>
    private static IEnumerable<SourceFile> Pages() =>
        Sources.Under("", "*.md").Where(page => !page.Path.Contains("results"));

    private static bool IsKnown(string word)
    {
        var own = word.EndsWith("'s", StringComparison.Ordinal) ? word[..^2] : word;
        return Terms.Contains(own.ToLowerInvariant()) || English.Value.Check(word) || English.Value.Check(own);
    }

    /// <summary>Words of letters only: what holds digits, capitals inside, dots or slashes is a name.</summary>
    private static IEnumerable<(string Text, string File)> Words(string file, string text) =>
        from token in Space().Split(text)
        where !token.StartsWith('-') && !token.Contains('/')
        from part in token.Split('-', '–', '—')
        let word = part.Trim('.', ',', ';', ':', '!', '?', '(', ')', '[', ']', '"', '\'', '*', '…')
        where Word().IsMatch(word)
        select (word, file);

    private static string Prose(string page) => Code().Replace(page, " ");

    private static string Comments(string code) =>
        Prose(string.Join('\n', Comment().Matches(code).Select(m => m.Groups[1].Value)));

    /// <summary>Literals with a space in them: others are names and paths.</summary>
    private static string Messages(string code) => string.Join('\n', Literal().Matches(code)
        .Select(m => m.Groups[1].Value)
        .Where(text => text.Trim().Contains(' '))
        .Select(text => Quoted().Replace(text, " 0 ")));

    private static string TestNames(string code) =>
        string.Join('\n', TestName().Matches(code).Select(m => m.Groups[1].Value.Replace('_', ' ')));

    [GeneratedRegex(@"\s+")]
    private static partial Regex Space();

    [GeneratedRegex("^[A-Za-z][a-z]+('[a-z]+)?$")]
    private static partial Regex Word();

    [GeneratedRegex(@"^ {4}[^\n]*|```.*?```|`[^`]*`|\]\([^)]*\)|https?://\S+|&\w+;|<[^>]*>",
        RegexOptions.Singleline | RegexOptions.Multiline)]
    private static partial Regex Code();

    [GeneratedRegex("(?<!:)//+(.*)")]
    private static partial Regex Comment();

    [GeneratedRegex("""
        "((?:[^"\\\n]|\\.)*)"
        """)]
    private static partial Regex Literal();

    [GeneratedRegex(@"\{[^}]*\}|`[^`]*`|'[^']*'")]
    private static partial Regex Quoted();

    [GeneratedRegex(@"public (?:async )?(?:Task|void) (\w+_\w+)\(")]
    private static partial Regex TestName();
}

/// <summary>Skipped without Hunspell's American dictionary, in a folder of DICPATH or where Linux has it.</summary>
public sealed class DictionaryFactAttribute : FactAttribute
{
    public DictionaryFactAttribute() =>
        Skip = Installed is null ? "en_US.dic is missing: install hunspell-en-us, or set DICPATH." : null;

    public static string? Installed { get; } = (Environment.GetEnvironmentVariable("DICPATH") ?? "")
        .Split(Path.PathSeparator, StringSplitOptions.RemoveEmptyEntries).Append("/usr/share/hunspell")
        .Select(folder => Path.Combine(folder, "en_US.dic")).FirstOrDefault(File.Exists);
}
