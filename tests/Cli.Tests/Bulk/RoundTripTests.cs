using System.IO.Compression;
using System.Text;
using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Bulk;

/// <summary>Whatever the store accepts is exported and imported with the same bytes, type and expiry.</summary>
public class RoundTripTests
{
    private static readonly string[] Types =
    [
        Value.Json, Value.PlainText, Value.Binary, "text/plain", "image/png", "application/problem+json",
    ];

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task Random_entries_survive_export_and_import_in_each_layout(int seed)
    {
        var random = new Random(seed);
        await using var from = await ApiCluster.StartAsync();
        for (var i = 0; i < 150; i++)
        {
            var type = Types[random.Next(Types.Length)];
            var bytes = type == Value.Json ? Encoding.UTF8.GetBytes(Json(random, 0).Trim()) : Bytes(random);
            var expires = random.Next(3) == 0
                ? DateTimeOffset.UtcNow.AddSeconds(1 + (random.NextDouble() * 3e9)).AddHours(1).ToUnixTimeMilliseconds()
                : 0;
            await from.SetAsync(Text(random, 1 + random.Next(40)), new(bytes, type), expires);
        }
        var exported = (await from.RunAsync("export")).Bytes;
        var array = Encoding.UTF8.GetString(exported).TrimEnd('\n').Replace("\n", ",\n", StringComparison.Ordinal);
        using var compressed = new MemoryStream();
        await using (var gzip = new GZipStream(compressed, CompressionLevel.Fastest, leaveOpen: true))
            await gzip.WriteAsync(exported);
        foreach (var input in new[]
        {
            exported, Encoding.UTF8.GetBytes($"[\n{array}\n]\n"), Encoding.Unicode.GetBytes($"\ufeff[{array}]"),
            compressed.ToArray(),
        })
        {
            await using var to = await ApiCluster.StartAsync();
            var terminal = to.Terminal();
            terminal.RawInput = input;
            Assert.True(await terminal.RunAsync("import", "-") == 0, $"{terminal.Error}");
            Assert.Equal((await from.ListAsync()).Select(Content), (await to.ListAsync()).Select(Content));
        }
    }

    [Theory]
    [InlineData(63)]
    [InlineData(64)]
    [InlineData(65)]
    [InlineData(1000)]
    public async Task Deeply_nested_JSON_survives_export_and_import(int depth)
    {
        await using var from = await ApiCluster.StartAsync();
        var value = new string('[', depth) + new string(']', depth);
        await from.RunAsync("set", "alone", value, "--type", Value.Json);
        await from.RunAsync("set", "other", value, "--type", Value.Json);
        await using var to = await ApiCluster.StartAsync();
        var terminal = to.Terminal();
        terminal.RawInput = (await from.RunAsync("export")).Bytes;
        Assert.True(await terminal.RunAsync("import", "-") == 0, $"{terminal.Error}");
        Assert.Equal((await from.ListAsync()).Select(Content), (await to.ListAsync()).Select(Content));
    }

    private static (Key, Value, DateTimeOffset?) Content(ListedKey listed) =>
        (listed.Key, listed.Entry.Value, listed.Entry.ExpiresAt);

    private static string Text(Random random, int length)
    {
        var text = new StringBuilder();
        while (text.Length < length)
            text.Append(random.Next(6) switch
            {
                0 => (char)random.Next(0x20),
                1 => "\"\\/,{}[]: "[random.Next(10)],
                2 => (char)random.Next(0x80, 0xD800),
                3 => char.ConvertFromUtf32(random.Next(0x10000, 0x110000)),
                _ => (object)(char)random.Next('a', 'z'),
            });
        return $"{text}";
    }

    private static byte[] Bytes(Random random)
    {
        if (random.Next(2) == 0) return Encoding.UTF8.GetBytes(Text(random, random.Next(100)));
        var bytes = new byte[random.Next(100)];
        random.NextBytes(bytes);
        return bytes;
    }

    /// <summary>Blanks, line breaks, escapes and long numbers are part of the value.</summary>
    private static string Json(Random random, int depth)
    {
        var blank = random.Next(5) == 0 ? " \r\n\t"[random.Next(4)].ToString() : "";
        return random.Next(depth > 5 ? 4 : 6) switch
        {
            0 => "null",
            1 => $"{blank}-1.0e{random.Next(500)}",
            2 => "\"\\ud83d\\u0000\\/ü\"",
            3 => System.Text.Json.JsonSerializer.Serialize(Text(random, random.Next(20))),
            4 => $"[{blank}{string.Join(',', Many(random, depth))}{blank}]",
            _ => $"{{{string.Join(',', Many(random, depth).Select((json, i) => $"{blank}\"k{i}\"{blank}:{json}"))}}}",
        };
    }

    private static IEnumerable<string> Many(Random random, int depth) =>
        [.. Enumerable.Range(0, random.Next(4)).Select(_ => Json(random, depth + 1))];
}
