using System.IO.Pipelines;
using System.Text;

namespace OrleansKv;

/// <remarks>docs/cli.md, Text encodings.</remarks>
public class UnicodeTextTests
{
    [Theory]
    [InlineData("utf-8"), InlineData("utf-16"), InlineData("utf-16BE"), InlineData("utf-32"), InlineData("utf-32BE")]
    public async Task Text_is_read_in_the_encoding_of_its_mark_in_pieces_of_any_size(string name)
    {
        var random = new Random(1);
        string[] parts = ["a", "\n", "ü", "\u0A0A", "\uFFFD", "\uFFFF", "😀"];
        for (var round = 0; round < 100; round++)
        {
            var text = string.Concat(random.GetItems(parts, random.Next(20)));
            var bytes = Encoding.GetEncoding(name).GetBytes('\uFEFF' + text);
            Assert.Equal(text, UnicodeText.Decode(bytes));
            Assert.Equal(Encoding.UTF8.GetBytes(text), await ConvertAsync(bytes, random.Next(1, 9)));
        }
    }

    [Theory]
    [InlineData("610A62E4", "line 2 is not UTF-8")] // Windows-1252
    [InlineData("EFBBBF610A0AE4", "line 3 is not UTF-8")]
    [InlineData("61000A00", "line 1 has zero bytes")] // UTF-16 without a mark
    [InlineData("FFFE0A003DD86100", "line 2 is not valid in the encoding")] // an unpaired surrogate
    [InlineData("FFFE0A0061", "line 2 is not valid in the encoding")] // cut off
    [InlineData("0000FEFF00110000", "line 1 is not valid in the encoding")] // beyond Unicode
    public async Task Invalid_text_is_rejected_with_its_line(string hex, string problem)
    {
        var bytes = Convert.FromHexString(hex);
        foreach (var text in new[] { bytes, await ConvertAsync(bytes, piece: 1) })
            Assert.StartsWith(problem, Assert.Throws<FormatException>(() => UnicodeText.Decode(text)).Message);
    }

    private static async Task<byte[]> ConvertAsync(byte[] bytes, int piece)
    {
        using var utf8 = new MemoryStream();
        await (await UnicodeText.AsUtf8Async(PipeReader.Create(new Trickle(bytes, piece)), default)).CopyToAsync(utf8);
        return utf8.ToArray();
    }

    private sealed class Trickle(byte[] bytes, int piece) : MemoryStream(bytes)
    {
        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            new(Read(buffer.Span[..Math.Min(piece, buffer.Length)]));
    }
}
