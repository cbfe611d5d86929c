using System.Text.RegularExpressions;
using OrleansKv.TestKit.Processes;

namespace OrleansKv.TestKit;

/// <summary>A page of the manual, or a section of one, for tests that run its examples.</summary>
public sealed partial record ManualPage(string Text)
{
    public IReadOnlyList<CodeBlock> Blocks =>
    [
        .. Fenced().Matches(Text).Select(block => new CodeBlock(
            block.Groups["language"].Value,
            block.Groups["code"].Value.Replace($"\n{block.Groups["indent"]}", "\n")[1..],
            block.Index)),
    ];

    /// <param name="path">From the root of the repository.</param>
    public static ManualPage Read(string path) =>
        new(File.ReadAllText(Path.Combine(Repository.Root, path)).ReplaceLineEndings("\n"));

    /// <param name="heading">With its marks, as in "## Backups".</param>
    public ManualPage Section(string heading)
    {
        if (Text.Split($"\n{heading}\n") is not [_, var rest])
            throw new InvalidDataException($"The page must have exactly one heading '{heading}'.");
        return new(Regex.Split(rest, $"\n#{{2,{heading.IndexOf(' ')}}} ")[0]);
    }

    /// <exception cref="InvalidDataException">There is no such block, so a test would check nothing.</exception>
    public IReadOnlyList<string> Code(string language)
    {
        string[] code = [.. Blocks.Where(block => block.Language == language).Select(block => block.Code)];
        return code.Length > 0 ? code : throw new InvalidDataException($"The page has no block of {language}.");
    }

    public IEnumerable<string> Lines(string language) => Code(language).SelectMany(code => code.Split('\n'));

    /// <summary>The paragraphs of the samples that a source file lacks, ignoring indentation and empty lines.</summary>
    public static IEnumerable<string> MissingFrom(string sourceFile, IEnumerable<string> samples)
    {
        var source = Trimmed(File.ReadAllText(Path.Combine(Repository.Root, sourceFile)));
        return samples.SelectMany(sample => sample.Split("\n\n")).Where(part => !source.Contains(Trimmed(part)));

        static string Trimmed(string code) => Regex.Replace(code.Trim(), @"\s*\n\s*", "\n");
    }

    /// <summary>A block within a list is indented.</summary>
    [GeneratedRegex(@"^(?<indent> *)```(?<language>\w*)(?<code>(\n.*)+?)\n\k<indent>```$", RegexOptions.Multiline)]
    private static partial Regex Fenced();
}

/// <param name="Position">Where it begins in the text of its page or section.</param>
public sealed record CodeBlock(string Language, string Code, int Position);
