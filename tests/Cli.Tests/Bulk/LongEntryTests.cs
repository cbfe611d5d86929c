using System.Text;
using System.Text.Json;
using OrleansKv.Cli.Bulk;
using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Bulk;

/// <summary>docs/cli.md, Import and export: an entry that is too long to be parsed.</summary>
public class LongEntryTests
{
    private const int Longest = 200;

    [Theory]
    [InlineData("\n", false)]
    [InlineData("\r\n", true)]
    [InlineData("\r", false)]
    public async Task A_long_row_is_rejected_with_its_line_and_affects_no_other(string lineEnd, bool isPadded)
    {
        var random = new Random(1);
        string[] pieces = ["x", "é", "\"", ";", " ", lineEnd];
        for (var round = 0; round < 50; round++)
        {
            var text = $"title{lineEnd}key;value";
            var expected = new List<(long, string?)>();
            for (var row = 0; row < 8; row++)
            {
                var isLong = random.Next(3) == 0;
                var isQuoted = random.Next(2) == 0;
                var value = $"<{string.Concat(random.GetItems(isQuoted ? pieces : pieces[..3], isLong ? 300 : 9))}>";
                expected.Add((text.Split(lineEnd).Length + 1, isLong ? null : value));
                text += $"{lineEnd}k;{(isPadded ? " " : "")}"
                    + (isQuoted ? $"\"{value.Replace("\"", "\"\"")}\"" : value);
            }
            var notes = new ImportNotes(TextWriter.Null, json: false);
            using var reader = new CsvEntries(
                new Pieces(text, random.Next(1, 2000)), new(';', 1, isPadded), notes, Longest);
            Assert.Equal(expected, await ReadAsync(reader));
        }
    }

    [Theory]
    [InlineData("", "\n", "")]
    [InlineData("[", ",", "]")]
    [InlineData("{\"kvs\":[", ",", "],\"count\":8}")]
    public async Task A_long_JSON_entry_affects_no_other_even_in_its_line(string start, string between, string end)
    {
        var random = new Random(1);
        for (var round = 0; round < 50; round++)
        {
            var entries = random.GetItems([9, 400], 8)
                .Select(length => JsonSerializer.Serialize(new { value = random.GetString("x\"\\{}[],", length) }))
                .Select(json => json.Replace("\\u0022", "\\\"")).ToArray();
            var input = new Pieces(start + string.Join(between, entries) + end, random.Next(1, 100));
            Assert.Equal(
                entries.Select((json, i) => (between == "\n" ? i + 1L : 1, json.Length > Longest ? null : json)),
                await ReadAsync(new JsonEntries(input, Longest)));
        }
    }

    /// <summary>If each piece made the parser begin again, this would take hours.</summary>
    [Theory]
    [InlineData("{\"value\":\"\\n", 'x', "\"}")]
    [InlineData("{\"key\":1,", ' ', "\"value\":1}")]
    public async Task A_long_token_that_arrives_in_pieces_is_read_in_linear_time(string start, char filler, string end)
    {
        var entry = start + new string(filler, 3_000_000) + end;
        var input = new Pieces(entry + "\n" + entry, 4);
        var read = await Task.Run(() => new JsonEntries(input).NextAsync(default).AsTask()).Soon();
        Assert.Equal(entry.Length, read!.Value.Json.Length);
        Assert.InRange(input.Position, entry.Length, entry.Length + 8); // it has not waited for the next line
    }

    [Theory, Tier(2)]
    [InlineData("csv", "key,value\na,\"", "\"\nb,2\n", "b = 2")]
    [InlineData("csv", "key,value\na,\"", "\nb,2\n", "its quote is never closed")]
    [InlineData("json", "\n{\"key\":\"a\",\"value\":\"", "\"}\n{\"key\":\"b\",\"value\":2}", "b = 2")]
    [InlineData("env", "b=2\na=", "\n", "b = 2")]
    public async Task An_import_names_the_line_and_the_limit(string format, string before, string after, string said)
    {
        await using var cluster = await ApiCluster.StartAsync();
        var terminal = cluster.Terminal();
        terminal.RawInput = Encoding.UTF8.GetBytes(before + new string('é', 9 << 20) + after);
        Assert.Equal(1, await terminal.RunAsync("import", "-", "--format", format, "--dry-run"));
        Assert.Matches("(Line |\"line\":)2.*the limit for a value is 1,048,576 bytes", $"{terminal.Error}");
        Assert.Contains(said, $"{terminal.Out}{terminal.Error}");
    }

    [Fact, Tier(2)]
    public async Task A_script_continues_after_JSON_that_is_too_long()
    {
        await using var cluster = await ApiCluster.StartAsync();
        var lines = Enumerable.Repeat($"\"{new string('x', 1 << 20)}\",\n", 18);
        var terminal = cluster.Terminal($"SET a [\n{string.Concat(lines)}1]\nSET b 2\n");
        Assert.Equal(1, await terminal.RunAsync());
        Assert.Matches("^The command that begins in line 1 is longer.*$", $"{terminal.Error}");
        Assert.Equal("b", Assert.Single(await cluster.ListAsync()).Key.Text);
    }

    /// <returns>The line and the text of each entry; null for one that is too long.</returns>
    private static async Task<List<(long, string?)>> ReadAsync(IEntryReader reader)
    {
        var all = new List<(long, string?)>();
        while (await reader.NextAsync(default) is { } entry)
        {
            var text = entry.Problem ?? entry.Text?.Value ?? Encoding.UTF8.GetString(entry.Json.Span);
            if (!entry.IsBlank) all.Add((entry.Line, text.Contains($"longer than {Longest} bytes") ? null : text));
        }
        return all;
    }

    private sealed class Pieces(string text, int bytes) : MemoryStream(Encoding.UTF8.GetBytes(text))
    {
        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            base.ReadAsync(buffer[..Math.Min(bytes, buffer.Length)], cancellationToken);
    }
}
