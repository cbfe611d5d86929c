using System.Text;
using Microsoft.Extensions.Configuration;
using OrleansKv.Client.Tests.Support;

namespace OrleansKv.Client.Tests.Settings;

/// <summary>Generated documents give the settings that AddJsonFile gives. docs/integrations.md, Settings.</summary>
public sealed class SettingsDocuments
{
    private static readonly string[] Names =
        ["a", "A", "Level", "0", "", " ", "a:b", ":", "x/y", "Größe", @"\u0041b", "Microsoft.AspNetCore", "😀"];

    private static readonly string[] Scalars =
    [
        "true", "false", "null", "0", "-0", "1.50", "1E400", "12345678901234567890123", "\"\"", "\" \"", "\"true\"",
        "\"päss €😀\"", @"""\ud83d\ude00\n\u0000\\""", "\"// text\"", "\"/* text */\"", "\"[1]\"", "\"\ufeff\"",
    ];

    private static readonly string[] Blanks = ["", "", " ", "\r\n\t", "/* } ü, */", "// \"a\": 1,\n"];

    private static readonly Encoding[] Encodings =
    [
        new UTF8Encoding(false), Encoding.UTF8, Encoding.Unicode, Encoding.BigEndianUnicode, Encoding.UTF32,
        new UTF32Encoding(bigEndian: true, byteOrderMark: true),
    ];

    [Fact]
    public async Task A_document_gives_the_settings_of_the_same_file()
    {
        await using var cluster = await KvCluster.StartAsync();
        using var folder = new TempFolder();
        var log = new NotedLog();
        var store = cluster.Client(logger: log);
        using var settings = (ConfigurationRoot)new ConfigurationBuilder().AddOrleansKv(store).Build();
        int Repeats() => log.Lines.Count(line => line.Contains("more than once", StringComparison.Ordinal));
        foreach (var seed in Fuzz.Seeds(200))
        {
            var (random, repeats) = (new Random(seed), Repeats());
            var (key, value, file) = seed % 2 == 0 ? WholeFile(random) : Section(random);
            await File.WriteAllBytesAsync(folder["appsettings.json"], file);
            (await store.TrySetAsync(key, value)).OrThrow(key);
            settings.Reload();
            await store.DeleteAsync(key);
            try
            {
                using var reference = (ConfigurationRoot)new ConfigurationBuilder()
                    .AddJsonFile(folder["appsettings.json"]).Build();
                Assert.Equal($"seed {seed}\n{Show(reference)}", $"seed {seed}\n{Show(settings)}");
            }
            catch (InvalidDataException e) when (e.InnerException!.Message.Contains("duplicate key"))
            {
                Assert.True(Repeats() > repeats, $"Seed {seed} repeats a name, and no warning says so.");
            }
        }
    }

    private static string Show(IConfiguration settings) => string.Join(
        '\n',
        settings.AsEnumerable().Select(s => $"{s.Key.ToUpperInvariant()}={s.Value ?? "(null)"}")
            .Order(StringComparer.Ordinal));

    /// <summary>As 'kv set config/ @appsettings.json' stores it.</summary>
    private static (string Key, Value Value, byte[] File) WholeFile(Random random)
    {
        var encoding = Pick(random, Encodings);
        byte[] file = [.. encoding.Preamble, .. encoding.GetBytes(Json(random, 0, isObject: true, isStrict: false))];
        return ("config/", new(file, encoding is UTF8Encoding ? Value.PlainText : Value.Binary), file);
    }

    private static (string Key, Value Value, byte[] File) Section(Random random)
    {
        var json = Json(random, 0, isObject: random.Next(2) == 0, isStrict: true);
        return (
            "config/Shop/Eu", new(Encoding.UTF8.GetBytes(json), Value.Json),
            Encoding.UTF8.GetBytes($$"""{"Shop": {"Eu": {{json}} } }"""));
    }

    private static string Json(Random random, int depth, bool isObject, bool isStrict)
    {
        string Blank() => isStrict ? " " : Pick(random, Blanks);
        string Item() => Blank() + (isObject ? $"\"{Pick(random, Names)}\":" : "")
            + (depth < 3 && random.Next(2) == 0
                ? Json(random, depth + 1, random.Next(2) == 0, isStrict)
                : Pick(random, Scalars));
        var items = string.Join(',', Enumerable.Range(0, random.Next(4)).Select(_ => Item()));
        if (!isStrict && items.Length > 0 && random.Next(3) == 0) items += ",";
        return Blank() + (isObject ? $"{{{items}{Blank()}}}" : $"[{items}{Blank()}]") + Blank();
    }

    private static T Pick<T>(Random random, T[] choices) => choices[random.Next(choices.Length)];
}
