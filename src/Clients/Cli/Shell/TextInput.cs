using System.IO.Pipelines;
using System.Text;

namespace OrleansKv.Cli.Shell;

/// <summary>Standard input as lines of text, each validated separately.</summary>
internal sealed class TextInput(Stream stream) : TextReader
{
    private ByteLines? _lines;

    /// <exception cref="CliException">The line is not Unicode or too long; the next one can be read.</exception>
    public override string? ReadLine()
    {
#pragma warning disable RS0030 // a TextReader is synchronous
        return NextAsync().GetAwaiter().GetResult();
#pragma warning restore RS0030
    }

    private async Task<string?> NextAsync()
    {
        _lines ??= new((await UnicodeText.AsUtf8Async(PipeReader.Create(stream), CancellationToken.None)).AsStream());
        if (await _lines.NextAsync(CancellationToken.None) is not { } line) return null;
        var subject = $"Line {_lines.Number} of standard input";
        if (line.IsCut) throw CliException.InLine(_lines.Number, $"{subject} {ByteLines.TooLong()}.");
        var text = Encoding.UTF8.GetString(line.Bytes.Span).TrimStart('\uFEFF'); // of a file that was appended
        // A comment is never executed, so its encoding does not matter.
        if (text.AsSpan().TrimStart(" \t") is ['#', ..] || UnicodeText.ProblemOf(line.Bytes.Span) is not { } problem)
            return text;
        throw CliException.InLine(
            _lines.Number, $"{subject} was not executed: it {problem}. Store a binary value with @file.");
    }
}
