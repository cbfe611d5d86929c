using System.IO.Compression;
using System.Text;
using System.Text.Json;
using OrleansKv.Cli.Bulk;
using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Bulk;

/// <summary>docs/cli.md, Import and export: a file is read however its entries are laid out, and saved.</summary>
public class BulkFileTests
{
    private const string Pretty =
        "{\n  \"key\": \"a\",\n  \"value\": {\n    \"x\": [\n      {\n        \"y\": 1\n      }\n    ]\n  }\n}";

    private const string PrettyArray =
        "[\r\n  {\r\n    \"key\": \"a\",\r\n    \"value\": 1\r\n  },\r\n  {\r\n    \"key\": \"b\",\r\n"
        + "    \"value\": 2\r\n  }\r\n]";

    [Theory]
    [InlineData("[{\"key\":\"a\",\"value\":1},{\"key\":\"b\",\"value\":2}]", 2)]
    [InlineData("[\n{\"key\":\"a\",\"value\":1},\n{\"key\":\"b\",\"value\":2}\n]\n", 2)]
    [InlineData("[{\"key\":\"a\",\"value\":1}\n,{\"key\":\"b\",\"value\":2}]", 2)]
    [InlineData(PrettyArray, 2)]
    [InlineData(" \n\n [ ] \n", 0)]
    [InlineData("{\"key\":\"a\",\"value\":1},\n{\"key\":\"b\",\"value\":2},\n", 2)]
    [InlineData("{\"key\":\"a\",\"value\":1}{\"key\":\"b\",\"value\":2}", 2)]
    [InlineData("\ufeff{\"key\":\"a\",\"value\":1}\n\ufeff[{\"key\":\"b\",\"value\":2}]", 2)]
    [InlineData(Pretty + "\n" + Pretty + "\n{\"key\":\"b\",\"value\":1}", 3)]
    [InlineData("[" + Pretty + "," + Pretty + "]", 2)]
    public async Task Entries_may_be_in_an_array_and_have_line_breaks(string text, int entries)
    {
        await using var cluster = await ApiCluster.StartAsync();
        var terminal = cluster.Terminal(text);
        Assert.Equal(0, await terminal.RunAsync("import", "-", "--json"));
        Assert.Equal(
            $"{{\"lines\":{entries},\"imported\":{entries},\"expired\":0,\"refused\":0}}\n", $"{terminal.Out}");
    }

    /// <summary>The good entries are a, b and so on; each refused part has the line where it begins.</summary>
    [Theory]
    [InlineData("{\"key\":\"a\",\"value\":1}\n{\"key\":\"x\",\"val\n{\"key\":\"b\",\"value\":1}", 2, 2)]
    [InlineData("{\"key\":\"x\",\"value\":1\n{\"key\":\"a\",\"value\":1}\n{\"key\":\"b\",\"value\":1}", 2, 1)]
    [InlineData("{\"key\":\"x\",\"value\":[\n{\"key\":\"a\",\"value\":1}\n{\"key\":\"b\",\"value\":1}", 2, 1)]
    [InlineData("{\"key\":\"x\",\"value\":[\n{\"key\":\"a\",\"value\":1}", 1, 1)]
    [InlineData("[\n{\"key\":\"a\",\"value\":1},\n{\"key\":\"x\" \"value\":1},\n{\"key\":\"b\",\"value\":1}\n]", 2, 3)]
    [InlineData("[\n  {\n    \"key\": \"x\",\n    \"value\": yes\n  },\n  {\"key\":\"a\",\"value\":1}\n]", 1, 2)]
    [InlineData("[\n  {\"key\":\"a\",\"value\":1},\n  {\n    \"key\": \"x\",\n    \"value\": yes\n  }\n]", 1, 3)]
    [InlineData("[{\"key\":\"a\",\"value\":1},{\"key\":\"b\",\"value\":2},", 2, 1)]
    [InlineData("[\n{\"key\":\"a\",\"value\":1},\n{\"key\":\"b\",\"value\":2}\n", 2, 4)]
    [InlineData("{\"key\":\"a\",\"value\":1}\n{\"key\":\"x\",\"value\":1", 1, 2)]
    [InlineData("{\"key\":\"a\",\"value\":1}\nkey,value\n{\"key\":\"b\",\"value\":1}\n", 2, 2)]
    [InlineData("{\"key\":\"a\",\"value\":1}\n[[1]]\n{\"key\":\"b\",\"value\":1}\n", 2, 2)]
    public async Task What_is_damaged_affects_no_other_entry_and_is_never_a_success(string text, int good, int line)
    {
        await using var cluster = await ApiCluster.StartAsync();
        var file = cluster.PathOf("in");
        await File.WriteAllTextAsync(file, text);
        var terminal = cluster.Terminal();
        Assert.Equal(1, await terminal.RunAsync("import", file));
        Assert.Equal(["a", "b"], cluster.Entries.Keys.Order().Concat(good == 1 ? ["b"] : []));
        var failed = JsonElement.Parse(Assert.Single(File.ReadAllLines(file + ".kv-failed")));
        Assert.Equal(line, failed.GetProperty("line").GetInt32());
    }

    [Fact]
    public async Task An_entry_longer_than_the_limit_is_refused_and_the_next_one_is_read()
    {
        var text = $"{{\"key\":\"{new string('x', 200_000)}\"}}\n{{\"key\":\"a\"}}\n";
        var entries = new JsonEntries(new MemoryStream(Encoding.UTF8.GetBytes(text)), longest: 100_000);
        Assert.Contains("is longer than 100,000 bytes", (await entries.NextAsync(default))!.Value.Problem);
        var next = (await entries.NextAsync(default))!.Value;
        Assert.Equal((2, 2, "{\"key\":\"a\"}"), (next.Number, next.Line, Encoding.UTF8.GetString(next.Json.Span)));
        Assert.Null(await entries.NextAsync(default));
    }

    /// <summary>It would otherwise end at the first rejected line: 1 of 5,001 keys.</summary>
    [Fact]
    public async Task An_import_whose_rejected_lines_cannot_be_saved_shows_them_and_continues()
    {
        await using var cluster = await ApiCluster.StartAsync();
        var file = cluster.PathOf("in");
        await File.WriteAllLinesAsync(
            file, ["bad", "worse", .. Enumerable.Range(0, 1_000).Select(i => $"{{\"key\":\"k{i}\",\"value\":{i}}}")]);
        Directory.CreateDirectory(file + ".kv-failed");
        Directory.CreateDirectory(file + ".kv-progress");
        var terminal = cluster.Terminal();
        Assert.Equal(1, await terminal.RunAsync("import", file));
        Assert.Equal(1_000, cluster.Entries.Count);
        var said = $"{terminal.Error}".Split('\n');
        Assert.Single(said, line => line.Contains("rejected lines are shown here", StringComparison.Ordinal));
        Assert.Contains(said, line => line.StartsWith("{\"line\":2,", StringComparison.Ordinal));
        Assert.Contains("Imported 1,000 of 1,002 lines.", said);
    }

    [Fact]
    public async Task An_interrupted_import_of_an_array_continues_after_its_last_entry()
    {
        const int Count = 3_000;
        await using var cluster = await ApiCluster.StartAsync();
        var file = cluster.PathOf("in");
        var entries = Enumerable.Range(0, Count).Select(i => $"{{\"key\":\"k{i}\",\"value\":{i}}}");
        await File.WriteAllTextAsync(file, $"[{string.Join(',', entries)}]");
        await cluster.InterruptImportAsync(file, $"k{Count - 1}");
        var again = await cluster.RunAsync("import", file);
        Assert.Matches("Continuing after entry [0-9,]+\\.", $"{again.Error}");
        Assert.Equal(Count, cluster.Entries.Count);
    }

    [Theory]
    [InlineData("utf-16")]
    [InlineData("utf-16BE")]
    [InlineData("utf-32")]
    public async Task A_file_in_another_Unicode_encoding_needs_its_byte_order_mark(string name)
    {
        const string text = "{\"key\":\"grüße\",\"value\":\"😀\"}\r\n";
        await using var cluster = await ApiCluster.StartAsync();
        var (file, encoding) = (cluster.PathOf("in"), Encoding.GetEncoding(name));
        await File.WriteAllTextAsync(file, text, encoding);
        await cluster.RunAsync("import", file);
        Assert.Equal("\"😀\""u8.ToArray(), cluster.Entries["grüße"].Bytes);
        var unmarked = cluster.Terminal();
        unmarked.RawInput = encoding.GetBytes(text);
        Assert.Equal(1, await unmarked.RunAsync("import", "-"));
        Assert.StartsWith("Line 1 has zero bytes", $"{unmarked.Error}");
    }

    [Fact]
    public async Task A_compressed_file_is_read_and_one_that_was_cut_off_is_not_a_success()
    {
        await using var cluster = await ApiCluster.StartAsync();
        var random = new Random(1);
        var lines = string.Concat(Enumerable.Range(0, 2_000)
            .Select(i => $"{{\"key\":\"k{i}\",\"value\":{random.NextInt64()}}}\n"));
        using var whole = new MemoryStream();
        await using (var gzip = new GZipStream(whole, CompressionLevel.Fastest, leaveOpen: true))
            await gzip.WriteAsync(Encoding.UTF8.GetBytes(lines));
        var file = cluster.PathOf("in.gz");
        await File.WriteAllBytesAsync(file, whole.ToArray());
        await cluster.RunAsync("import", file);
        Assert.Equal(2_000, cluster.Entries.Count);
        foreach (var length in new[] { whole.Length - 12, whole.Length / 2 })
        {
            await File.WriteAllBytesAsync(file, whole.ToArray()[..(int)length]);
            Assert.Equal(1, await cluster.Terminal().RunAsync("import", file));
        }
    }

    [Theory]
    [InlineData(new byte[] { 0x28, 0xB5, 0x2F, 0xFD, 0 }, "Unpack an archive first")]
    [InlineData(new byte[] { 0x50, 0x4B, 3, 4, 0 }, "Unpack an archive first")]
    [InlineData(new byte[] { 0x4F, 0x4B, 0x56, 0x42, 0x41, 0x4B }, "'kv restore' reads it")]
    public async Task What_must_be_converted_is_refused_once_with_advice(byte[] head, string advice)
    {
        await using var cluster = await ApiCluster.StartAsync();
        var file = cluster.PathOf("in");
        await File.WriteAllBytesAsync(file, head);
        var terminal = cluster.Terminal();
        Assert.Equal(1, await terminal.RunAsync("import", file));
        Assert.Contains(advice, Assert.Single($"{terminal.Error}".TrimEnd().Split('\n')), StringComparison.Ordinal);
        Assert.False(File.Exists(file + ".kv-failed"));
    }
}
