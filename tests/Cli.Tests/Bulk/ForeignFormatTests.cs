using System.Text;
using System.Text.Json;
using OrleansKv.Cli.Bulk;
using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Bulk;

/// <summary>docs/cli.md, Files from other programs.</summary>
public class ForeignFormatTests
{
    /// <summary>From etcdctl 3.4: a binary value, an empty one, a lease, text, and a key that is not UTF-8.</summary>
    private const string Etcd =
        """{"header":{"cluster_id":14413161443660709350,"member_id":3080168156368285899,"revision":7,"raft_term":2},"""
        + """ "kvs":[{"key":"YXBwL2Jpbg==","create_revision":5,"mod_revision":5,"version":1,"value":"AP8B"},"""
        + """{"key":"YXBwL2VtcHR5","create_revision":4,"mod_revision":4,"version":1},"""
        + """{"key":"YXBwL2xlYXNlZA==","create_revision":6,"mod_revision":6,"version":1,"value":"eA==","lease":351},"""
        + """{"key":"YXBwL25hbWU=","create_revision":2,"mod_revision":2,"version":1,"value":"R3LDvMOfZQ=="},"""
        + """{"key":"YmFk/w==","create_revision":7,"mod_revision":7,"version":1,"value":"dg=="}],"count":5}""";

    private const string OneOfEtcd = """{"key":"YQ==","create_revision":"2","mod_revision":"2","value":"MQ=="}""";

    private static readonly Encoding Windows1252 = CodePagesEncodingProvider.Instance.GetEncoding(1252)!;

    [Fact]
    public async Task A_dump_of_etcd_is_decoded_and_what_it_loses_is_reported()
    {
        await using var cluster = await ApiCluster.StartAsync();
        var terminal = cluster.Terminal(Etcd);
        Assert.Equal(1, await terminal.RunAsync("import", "-", "--accept-loss"));
        var stored = cluster.Entries;
        Assert.Equal(["app/bin", "app/empty", "app/leased", "app/name"], stored.Keys.Order());
        Assert.Equal([0, 255, 1], stored["app/bin"].Bytes);
        Assert.Equal("Grüße"u8.ToArray(), stored["app/name"].Bytes);
        Assert.Equal((Value.Binary, Value.PlainText), (stored["app/bin"].Type, stored["app/name"].Type));
        var said = $"{terminal.Error}";
        Assert.Contains("leases are not imported, so the key does not expire: 'app/leased'.", said);
        Assert.DoesNotContain("--keys-only", said);
        Assert.Contains("\"key\":\"YmFk/w==\",\"reason\":\"the key, which is shown as base64, is not UTF-8\"", said);
    }

    [Theory]
    [InlineData("{\"header\":{},\"kvs\":[" + OneOfEtcd + "],\"count\":\"1\"}\n", "a=1")]
    [InlineData("{\n  \"count\": 1,\n  \"header\": {},\n  \"kvs\": [\n    " + OneOfEtcd + "\n  ]\n}\n", "a=1")]
    [InlineData("{\"kvs\":[" + OneOfEtcd + "]}{\"kvs\":[" + OneOfEtcd + "]}", "a=1", "a=1")]
    [InlineData(OneOfEtcd + "\n[" + OneOfEtcd + "]", "a=1", "a=1")]
    [InlineData("{\"header\":{\"cluster_id\":1,\"revision\":7}}")]
    [InlineData("{\"header\":{\"title\":1}}", "!1")]
    [InlineData("{\"header\":{},\"kvs\":[" + OneOfEtcd + "],\"more\":true,\"count\":5}", "a=1", "!1")]
    [InlineData("{\"header\":{},\"kvs\":[" + OneOfEtcd, "a=1", "!1")]
    [InlineData("{\"header\":{},\"kvs\":[" + OneOfEtcd + "],\"cou", "a=1", "!1")]
    [InlineData("{\"key\":\"k\",\"value\":{\"kvs\":[1]}}", "k={\"kvs\":[1]}")]
    [InlineData("[\n\t{\n\t\t\"key\": \"a/\",\n\t\t\"flags\": 0,\n\t\t\"value\": \"\"\n\t}\n]\n", "a/=")]
    [InlineData("[{\"LockIndex\":0,\"Key\":\"a\",\"Flags\":0,\"Value\":\"MQ==\",\"ModifyIndex\":14}]", "a=1")]
    [InlineData("{\"key\":\"a\",\"flags\":0,\"value\":\"not base64!\"}", "!1")]
    [InlineData("{\"key\":\"a\",\"flags\":0,\"value\":\"MQ==\",\"contentType\":\"text/plain\"}", "!1")]
    [InlineData("nohup: ignoring input\n{\"key\":\"a\",\"value\":1}\n", "!1", "a=1")]
    [InlineData("""[{"key":"a","value":"MQ=="},{"key":"b","flags":0,"value":"Mg=="},{"key":"c","value":"Mw=="}]""",
        "a=1", "b=2", "c=3")]
    [InlineData("""[{"key":"a","value":"MQ=="}][{"key":"b","flags":0,"value":"Mg=="}]{"key":"c","value":"Mw=="}""",
        "!1", "b=2", "c=\"Mw==\"")]
    [InlineData("""[{"key":"a","value":"MQ=="},{"key":"b","flags":"0","value":"Mg=="}]""", "a=1", "b=2")]
    public Task Every_JSON_entry_is_read_exactly_or_rejected_with_its_line(string text, params string[] entries) =>
        AssertReadAsync(BulkFormat.Json, text, entries);

    [Theory]
    [InlineData("key,value\r\na,1\r\n\r\n,\r\nb,\r\n", "a=1", "b=")]
    [InlineData("key,value\ra,1\rb,2", "a=1", "b=2")]
    [InlineData("sep=;\r\nValue;Note;KEY\r\n1,5;x;a\r\n", "a=1,5")]
    [InlineData("Settings, 2026\n\n\"Key\"\t\"Value\"\na\t{\"x\": \"y\"}\nb\t5\" disk\n",
        "a={\"x\": \"y\"}", "b=5\" disk")]
    [InlineData("key,value\na,\"1\n\"\"2\"\",3\"\nb\nc,1,5\nd, 4 ,,\n", "a=1\n\"2\",3", "!4", "!5", "d= 4 ")]
    [InlineData("key, value\na , \" 1, 2\"\n", "a= 1, 2")]
    [InlineData("key,value\na,\"1\"2\nb,2\nkey,value\n,3\nc,\"3\nd,4\n",
        "!2", "b=2", "!4", "!5", "!6", "!7")]
    [InlineData("key,value\r\na,\"1\r\nb,2\r\nc,3\r\nd,\"4\"\r\ne,5\r\n", "!2", "!3", "!4", "!5", "e=5")]
    [InlineData("key,value,contentType,expiresAt\na,{,application/json,\nb,1,,tomorrow\nc,1,,\n", "!2", "!3", "c=1")]
    public Task Every_row_is_read_exactly_or_rejected_with_its_line(string text, params string[] entries) =>
        AssertReadAsync(BulkFormat.Csv, text, entries);

    [Theory]
    [InlineData("# settings\n\nexport A=1\r\nB = two words # why\nC=a#b\nD=\nE= # none\n",
        "A=1", "B=two words", "C=a#b", "D=", "E=")]
    [InlineData("A=\"1\\n\\\"2\\\" # \\d\" # why\nB='$x\\n'\nC=\"1\r\n\r\nD=2\"\nE=${A}",
        "A=1\n\"2\" # \\d", "B=$x\\n", "C=1\n\nD=2", "E=${A}")]
    [InlineData("A=1\nB\nC=\"1\"2\nD=`x`\nE=2\nF='3\nG=4\n", "A=1", "!2", "!3", "D=x", "E=2", "!6", "!7")]
    [InlineData("J={\"room\": \"no #4\"} # why\nK=[1]#2\nL={a}b", "J={\"room\": \"no #4\"}", "K=[1]#2", "L={a}b")]
    [InlineData("C={\r\n  \"a\": [\"}\",\n[1]\n]}\nB=2", "C={\n  \"a\": [\"}\",\n[1]\n]}", "B=2")]
    [InlineData("C={\n  a = 1\n}\nD=[\n  1,\nE=\nOPEN={\nCLOSE=}", "!1", "!2", "!4", "E=", "OPEN={", "CLOSE=}")]
    [InlineData("P=-----BEGIN X-----\nYQ==\n-----END X-----\nE=\nQ=-----BEGIN X-----\nYQ==\nB=2",
        "P=-----BEGIN X-----\nYQ==\n-----END X-----", "E=", "!5", "B=2")]
    [InlineData("OUT=\"D:\\Builds\\\"\nA=1\nB=\"2\"\nIN=\"D:\\\" # why\nC=3", "!1", "A=1", "B=2", "!4", "C=3")]
    [InlineData("A=\"say \\\"1\\\"\nmore\"\n", "A=say \"1\"\nmore")]
    [InlineData("A='it'\\''s'\nB='it'\"'\"'s'\nC='its'\\'\nD=`\"a\" 'b'`", "A=it's", "B=it's", "C=its'", "D=\"a\" 'b'")]
    [InlineData("set -a\nA=1\nB=2\n", "!1", "A=1", "B=2")]
    [InlineData("FIELDS=id,key,value\n", "FIELDS=id,key,value")]
    [InlineData("A='Let\\'s'\nB='say \\'hi\\'' # why\nC='C:\\Temp\\'\nD='D:\\' # it's\nE='a\\b'",
        "A=Let's", "B=say 'hi'", "C=C:\\Temp\\", "D=D:\\", "E=a\\b")]
    public Task Every_setting_is_read_exactly_or_rejected_with_its_line(string text, params string[] entries) =>
        AssertReadAsync(BulkFormat.Env, text, entries);

    [Theory]
    [InlineData("json", "{\"key\":\"a\",\"value\":1}\n{\"key\":\"grüße\",\"value\":1}\n{\"key\":\"b\",\"value\":2}")]
    [InlineData("csv", "key;value\r\ngrüße;1\r\na;1\r\nb;2\r\n")]
    [InlineData("env", "# für\nc=5 €\na=1\nb=2\n")]
    [InlineData("properties", "# für\ngrüße: 1\na=1\nb=2\n")]
    public async Task An_entry_that_is_not_Unicode_is_rejected_with_its_line_and_the_remedy(string format, string text)
    {
        var (at, utf16) = (text.LastIndexOfAny(['ü', '€']), Encoding.Unicode);
        await AssertRejectedAsync(Windows1252.GetBytes(text), "'iconv -f windows-1252 -t utf-8'");
        await AssertRejectedAsync([0xEF, 0xBB, 0xBF, .. Windows1252.GetBytes(text)], "Windows-1252");
        await AssertRejectedAsync(
            [0xFF, 0xFE, .. utf16.GetBytes(text[..at]), 0x3D, 0xD8, .. utf16.GetBytes(text[at..])],
            "is not valid in the encoding that the byte order mark names");

        async Task AssertRejectedAsync(byte[] file, string said)
        {
            var terminal = new FakeTerminal { RawInput = file };
            Assert.Equal(1, await terminal.RunAsync("import", "-", "--format", format, "--dry-run"));
            Assert.Equal("a = 1\nb = 2\n", $"{terminal.Out}");
            Assert.Matches($"\"line\":2,.*{said}", $"{terminal.Error}");
        }
    }

    [Theory]
    [InlineData("a.csv", "key,value\na,1"), InlineData("A.TSV", "key\tvalue\na\t1")]
    [InlineData("a.md", "key|value\na|1")]
    [InlineData(".env", "a=1"), InlineData("prod.env", "a=1"), InlineData(".env.local", "a=1")]
    [InlineData("a.properties", "a: 1"), InlineData("a.csv.gz", "key,value\na,1")]
    [InlineData("dump", """[{"key":"a","value":1}]"""), InlineData(".env.json", """[{"key":"a","value":1}]""")]
    [InlineData("export.csv", """{"key":"a","value":1}"""), InlineData("export.env", """{"key":"a","value":1}""")]
    [InlineData("a.csv", "a=1", "--format", "env")]
    public async Task The_option_or_else_the_name_decides_the_format(string name, string text, params string[] options)
    {
        using var folder = new TempFolder();
        await File.WriteAllTextAsync(folder[name], text);
        var terminal = new FakeTerminal();
        Assert.Equal(0, await terminal.RunAsync(["import", folder[name], "--dry-run", .. options]));
        Assert.Equal("a = 1\n", $"{terminal.Out}");
    }

    [Fact]
    public async Task An_unknown_format_is_refused_with_the_known_ones()
    {
        var terminal = new FakeTerminal { Input = "a=1" };
        Assert.Equal(1, await terminal.RunAsync("import", "-", "--format", "xml", "--dry-run"));
        Assert.Matches("(?s)'xml'.*csv.*properties", $"{terminal.Error}");
    }

    [Theory]
    [InlineData("json", "key,value\na,1\n", "The input is not JSON. For another format, pass --format")]
    [InlineData("json", "host: db\nport: 5432\n", "docs/cli.md#other-files")]
    [InlineData("json", "[server]\nport=1\nhost=a\n", "The input is not JSON")]
    [InlineData("json", "PK\u0003\u0004\u0014\0[Content_Types].xml\n{", "save a spreadsheet as CSV")]
    [InlineData("csv", "key,value\na,1\0\n", "if they are padding, remove them")]
    [InlineData("csv", "name,setting\na,1\n", "no header with the columns key and value")]
    [InlineData("env", "a\0=\01\0\n\0", "Line 1 has zero bytes. If the file is UTF-16 without a byte order mark")]
    [InlineData("properties", "\0a\0=\01\0\n", "'iconv -f utf-16le -t utf-8' (or utf-16be)")]
    public async Task A_file_in_another_format_is_refused_with_one_message(string format, string text, string said)
    {
        var terminal = new FakeTerminal { Input = text };
        Assert.Equal(1, await terminal.RunAsync("import", "-", "--format", format, "--dry-run"));
        Assert.Contains(said, Assert.Single($"{terminal.Out}{terminal.Error}".TrimEnd().Split('\n')));
    }

    [Theory]
    [InlineData("json", "[{\"key\":\"a\",\"flags\":42,\"value\":\"MQ==\"}]", "Consul flags are not imported: 'a'.")]
    [InlineData("csv", "id;key;value;ttl\n1;a;1;60\n",
        "separated by ';'.\nThese columns are not imported: 'id', 'ttl'.")]
    [InlineData("env", "a=${HOME}\nb='$HOME'\nc=\"\\$HOME\"\n", "are not expanded: 'a'.")]
    [InlineData("csv", "key,value,ttl_seconds\nb,1,\na,1,60\n", "so the key does not expire: 'a'.")]
    [InlineData("env", "a=\"C:\\Apps\\node\\release\"", "use single quotes: 'a'.")]
    [InlineData("env", "a=\"C:\\temp\"", "use single quotes: 'a'.")]
    [InlineData("env", "a=\"\\\\host\\share\"", "use single quotes: 'a'.")]
    [InlineData("env", "a=room #4", "quote the value: 'a'.")]
    [InlineData("env", "a={", "never closed: 'a'.")]
    [InlineData("env", "a=`date`", "no command is run: 'a'.")]
    [InlineData("env", "a=\"1\nb=5\"", "look like settings: 'a'.")]
    [InlineData("env", "a=jdbc\\:pg\\://h/db", "*.properties: 'a'.")]
    public async Task What_is_left_out_or_assumed_is_reported(string format, string text, string warning)
    {
        await using var cluster = await ApiCluster.StartAsync();
        var terminal = cluster.Terminal(text);
        Assert.Equal(0, await terminal.RunAsync("import", "-", "--format", format, "--accept-loss"));
        Assert.Contains(warning, $"{terminal.Error}");
        Assert.Equal(Value.PlainText, cluster.Entries["a"].Type);
    }

    [Theory]
    [InlineData("! why\\\nurl=jdbc\\:pg\\://h/db\r\n  a\\ b : \\u00fc\\t\"#\"", "url=jdbc:pg://h/db", "a b=ü\t\"#\"")]
    [InlineData("a=1,\\\n   #2\nb=C:\\\\\nc 3\nd\ne==\\", "a=1,#2", "b=C:\\", "c=3", "d=", "e==")]
    [InlineData("a=C:\\users\nb=\\ud83d\n=1\nc=\\ud83d\\ude00", "!1", "!2", "!3", "c=😀")]
    public async Task A_properties_file_is_read_as_Java_reads_it(string text, params string[] entries) =>
        Assert.Equal(entries, await ReadAsync(Encoding.UTF8.GetBytes(text), BulkFormat.Properties));

    [Fact]
    public async Task An_interrupted_import_of_a_table_resumes_and_keeps_its_rejected_rows()
    {
        const int Count = 3_000;
        await using var cluster = await ApiCluster.StartAsync();
        var file = cluster.PathOf("in.csv");
        await File.WriteAllLinesAsync(
            file, ["key,value", "a,\"1\n2\"", "bad", .. Enumerable.Range(1, Count - 1).Select(i => $"k{i},\"{i}\n\"")]);
        await cluster.InterruptImportAsync(file, $"k{Count - 1}");
        var again = cluster.Terminal();
        Assert.Equal(1, await again.RunAsync("import", file));
        Assert.Matches("Continuing after entry [0-9,]+\\.(.*\n)*Imported 3,000 of 3,001", $"{again.Error}");
        Assert.Equal(Count, cluster.Entries.Count);
        Assert.StartsWith("{\"line\":4,\"key\":\"bad\"", Assert.Single(File.ReadAllLines(file + ".kv-failed")));
    }

    [Fact]
    public async Task Random_entries_are_read_back_from_every_format_in_pieces_of_any_size()
    {
        string[] parts = ["a", " ", "\"", "'", "\\", "\n", "#", "=", ",", ";", "\t", "$", "ü", "à", "😀", "]", "n"];
        for (var seed = 0; seed < 200; seed++)
        {
            var random = new Random(seed);
            var entries = Enumerable.Range(0, random.Next(1, 6))
                .Select(i => (Key: $"k{i}", Value: string.Concat(random.GetItems(parts, random.Next(8))))).ToList();
            var separator = ",;\t"[seed % 3];
            var kvs = entries.Select(e => new { key = Bytes(e.Key), mod_revision = 1, value = Bytes(e.Value) });
            string[] files =
            [
                Lines(entries.Select(e => $"{e.Key}{separator}\"{e.Value.Replace("\"", "\"\"")}\"")
                    .Prepend($"key{separator}value")),
                Lines(entries.Select(e => $"{e.Key}={Quoted(e.Value)}{(random.Next(2) == 0 ? " # it's" : "")}")),
                Lines(entries.Select(e => $"{e.Key}='{e.Value.Replace("'", "'\\''")}'")),
                JsonSerializer.Serialize(new { header = new { }, kvs, count = 1 }, seed % 2 == 0 ? Indented : null),
            ];
            foreach (var (file, format) in files.Zip([BulkFormat.Csv, BulkFormat.Env, BulkFormat.Env, BulkFormat.Json]))
                Assert.Equal(
                    entries.Select(e => $"{e.Key}={e.Value}"),
                    await ReadAsync(Bytes(file), format, piece: random.Next(1, 50)));
            var java = Lines(entries.Select(e => $"{e.Key}{"=: "[seed % 3]}{string.Concat(e.Value.Select(Java))}"));
            Assert.Equal(
                entries.Select(e => $"{e.Key}={e.Value}"), await ReadAsync(Bytes(java), BulkFormat.Properties));

            string Java(char c) => (random.Next(4) == 0 ? "\\\n  " : "")
                + (c is < ' ' or > '~' ? $"\\u{(int)c:x4}" : char.IsLetter(c) ? $"{c}" : $"\\{c}");

            string Lines(IEnumerable<string> lines) => string.Join(seed % 2 == 0 ? "\n" : "\r\n", lines);

            string Quoted(string value) => !value.Contains('\'') && random.Next(2) == 0
                ? $"'{value}'"
                : $"\"{value.Replace("\\", "\\\\").Replace("\"", "\\\"").Replace("\t", "\\t")}\"";
        }

        static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);
    }

    [Theory]
    [InlineData(1), InlineData(2), InlineData(3), InlineData(11)]
    public async Task A_byte_order_mark_before_a_row_may_arrive_in_pieces(int piece)
    {
        var rows = Enumerable.Range(0, 20).ToArray();
        var text = $"key,value\n{string.Concat(rows.Select(row => $"\uFEFF\"a\",{row}\n\uFF21,{row}\n"))}";
        Assert.Equal(
            rows.SelectMany(row => new[] { $"a={row}", $"\uFF21={row}" }),
            await ReadAsync(Encoding.UTF8.GetBytes(text), BulkFormat.Csv, piece));
    }

    [Fact]
    public async Task A_dump_of_etcd_may_be_longer_than_any_entry()
    {
        var dump = $"{{\"kvs\":[{string.Join(',', Enumerable.Repeat(OneOfEtcd, 3_000))}]}}";
        var reader = new JsonEntries(new MemoryStream(Encoding.UTF8.GetBytes(dump)), longest: 1_000);
        var count = 0;
        for (; await reader.NextAsync(default) is { } entry; count++) Assert.Null(entry.Problem);
        Assert.Equal(3_000, count);
    }

    private static JsonSerializerOptions Indented { get; } = new() { WriteIndented = true };

    /// <param name="entries">An entry is "key=value", and a rejected one "!" with its line.</param>
    private static async Task AssertReadAsync(BulkFormat format, string text, string[] entries)
    {
        Assert.Equal(entries, await ReadAsync(Encoding.UTF8.GetBytes(text), format));
        Assert.Equal(entries, await ReadAsync([0xFF, 0xFE, .. Encoding.Unicode.GetBytes(text)], format, piece: 1));
    }

    private static async Task<List<string>> ReadAsync(byte[] bytes, BulkFormat format, int piece = int.MaxValue)
    {
        await using var input = await BulkInput.OpenAsync(
            new Trickle(bytes, piece), format, new(TextWriter.Null, json: false), default);
        var found = new List<string>();
        while (await input.Entries.NextAsync(default) is { } raw)
        {
            if (raw.IsBlank) continue;
            try
            {
                var entry = BulkLine.Parse(raw);
                found.Add($"{entry.Key}={Encoding.UTF8.GetString(entry.Value.Bytes.Span)}");
            }
            catch (FormatException)
            {
                found.Add($"!{raw.Line}");
            }
        }
        return found;
    }

    private sealed class Trickle(byte[] bytes, int piece) : MemoryStream(bytes)
    {
        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            new(Read(buffer.Span[..Math.Min(piece, buffer.Length)]));
    }
}
