using System.Diagnostics;
using System.Text;
using System.Text.RegularExpressions;
using OrleansKv.Cli.Tests.Support;
using OrleansKv.TestKit.Processes;

namespace OrleansKv.Cli.Tests.Bulk;

/// <summary>Import and export do what the user meant, or say what they do instead: docs/cli.md.</summary>
public sealed class IntendedImportTests : IAsyncLifetime
{
    private const string Entry = """{"key":"a","revision":1,"value":"1","contentType":"text/plain"}""";

    private const string Csv = "--format=csv", Env = "--format=env";

    private ApiCluster _cluster = null!;

    private string Stored => string.Join(' ', _cluster.Entries.OrderBy(entry => entry.Key, StringComparer.Ordinal)
        .Select(entry => $"{entry.Key}={Encoding.UTF8.GetString(entry.Value.Bytes)}"));

    public async Task InitializeAsync() => _cluster = await ApiCluster.StartAsync();

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [JqFact]
    public async Task The_command_in_the_manual_stores_the_strings_of_a_settings_file_as_text()
    {
        const string Settings = """{"host":"db","port":5432,"tls":{"on":true},"raw":"{\"a\":\"ü\"}"}""";
        Assert.Contains("docs/cli.md#other-files", await ImportAsync(1, Settings));
        await RunManualAsync("settings.json", Settings);
        Assert.Equal("""host=db port=5432 raw={"a":"ü"} tls={"on":true}""", Stored);
    }

    [JqFact]
    public async Task The_command_in_the_manual_for_the_v2_API_of_etcd_keeps_values_and_expiry()
    {
        await RunManualAsync("etcd-v2.json", """
            {"action":"get","node":{"dir":true,"nodes":[{"key":"/a","value":"1"},
             {"key":"/b","value":"","expiration":"2090-12-04T12:01:21.874888581-08:00","ttl":5}]}}
            """);
        Assert.Equal("/a=1 /b=", Stored);
        Assert.Equal(2090, _cluster.Entries["/b"].ExpiresAt?.Year);
    }

    [Theory]
    [InlineData("""{"key":"a","value":"{\"x\":1}"}""", "encoded twice")]
    [InlineData("""{"key":"a","value":" [1]","contentType":"application/json"}""", "encoded twice")]
    [InlineData("""{"key":"a","value":"\"x\""}""", "encoded twice")]
    [InlineData("""{"key":"a","value":"db"}{"key":"b","value":"{db"}""", "prints their quotes")]
    [InlineData("""{"key":"a","value":"{\"x\":1}","contentType":"text/plain"}""", null)]
    [InlineData("""{"key":"a","value":"db","contentType":"application/json"}{"key":"b","value":{"x":"1"}}""", null)]
    public async Task A_string_that_is_stored_with_its_quotes_gets_a_warning(string text, string? warning)
    {
        var warnings = (await ImportAsync(0, text)).TrimEnd().Split('\n')[..^1];
        if (warning is null) Assert.Empty(warnings);
        else Assert.Contains(warning, Assert.Single(warnings));
    }

    [Fact]
    public async Task With_json_a_warning_about_an_entry_is_an_object()
    {
        var terminal = _cluster.Terminal("""{"key":"a","value":"[1]"}""");
        Assert.Equal(0, await terminal.RunAsync("import", "-", "--json"));
        Assert.StartsWith("""{"warning":"The value is a string""", $"{terminal.Error}");
    }

    [Theory]
    [InlineData("| key | value |\n|-----|-------|\n| zone | north |\n", "zone=north")]
    [InlineData("| key | value |\n|:-|-:|\n| zone | north |\n| - | - |\n", "-=- zone=north")]
    [InlineData(" key  | value \n------+-------\n zone | north\n(1 row)\n\n", "zone=north")]
    [InlineData("| key | value |\n|-----+-------|\n| - | --- |\n| : | === |\n", "-=--- :====")]
    [InlineData("key ,value\r\n----,-----\r\nzone,north\r\n\r\n(1 rows affected)\r\n", "zone=north")]
    [InlineData("key\tvalue\n===\t=====\nzone\t---\n", "zone=---")]
    [InlineData("+---+---+\n| key | value |\n+---+---+\n| a | 1 |\n+---+---+\n1 row in set (0.00 sec)\n", "a=1")]
    public async Task The_rules_and_footers_of_a_table_are_skipped(string text, string stored)
    {
        Assert.Contains("of the table are skipped", await ImportAsync(0, text, Csv));
        Assert.Equal(stored, Stored);
    }

    [Theory]
    [InlineData("key,value\n-,-\n---,---\n", 0, "-=- ---=---", "looks like a rule of the table, but is stored: '---'")]
    [InlineData("key|value\n+|=\n", 0, "+==", "1 of 1"), InlineData("key,value\n-,---\n", 0, "-=---", "1 of 1")]
    [InlineData("| key | value |\n| a | 1 | why\n", 1, "", "Text after the last column is not imported")]
    [InlineData("| key | value |\n| `a` | 1 |\n", 0, "`a`=1", "backticks")]
    [InlineData("| key | value |\n| a | x \\| y |\n", 1, "", "more fields than the header")]
    public async Task Other_layout_in_a_table_is_reported(string text, int code, string stored, string said)
    {
        Assert.Contains(said, await ImportAsync(code, text, Csv));
        Assert.Equal(stored, Stored);
    }

    [Theory]
    [InlineData("key,value\n\uFEFFa,1\nb,2\n", "a=1 b=2")]
    [InlineData("key,value\n\uFEFF\"a,b\",1\n\uFEFF\"c\",2\n", "a,b=1 c=2")]
    [InlineData("value,key\r\n\uFEFF1,a\r\n\uFEFF\r\n\uFEFF", "a=1")]
    [InlineData("key,value\na,\uFEFF1\nb,\"x\n\uFEFFy\"\nü,\uFF21", "a=\uFEFF1 b=x\n\uFEFFy ü=\uFF21")]
    public async Task The_byte_order_mark_of_an_appended_file_is_not_a_part_of_its_first_row(string text, string stored)
    {
        await ImportAsync(0, text, Csv);
        Assert.Equal(stored, Stored);
    }

    [Theory]
    [InlineData("| key | value |\n|-|-|\na | 1 |\n| b | 2 |\n", 1, "b=2", "does not begin with '|'")]
    [InlineData("key,\tvalue\na,\t1\n", 0, "a=1", "without the spaces around fields")]
    [InlineData("key,value,\na,1,5\n", 1, "", "column without a name is not imported")]
    [InlineData("a,1\nb,2\nkey,value\nz,3\n", 1, "", "The header has 2 lines with fields above it")]
    [InlineData("key,value\nValue,Key\n", 0, "Value=Key", "looks like another header")]
    [InlineData("key,value\na,\"\nb,2\nc,\"\n", 0, "a=\nb,2\nc,", "lines that look like rows: 'a'")]
    [InlineData("key;value;note\r\na;1;\"x\r\nb;2;5\"\r\n", 0, "a=1", "lines that look like rows: 'a'")]
    [InlineData("\u00A0A=1\n", 0, "\u00A0A=1", "White space around a key", Env)]
    [InlineData("export\u00A0A=1\n", 0, "export\u00A0A=1", "invisible character", Env)]
    [InlineData("key,value\na\u200B,1\n", 0, "a\u200B=1", "invisible character")]
    public async Task A_row_is_not_dropped_or_changed_silently(
        string text, int code, string stored, string said, string format = Csv)
    {
        Assert.Contains(said, await ImportAsync(code, text, format));
        Assert.Equal(stored, Stored);
    }

    [Theory]
    [InlineData(",key,value\n0,a b,1\n"), InlineData("key,value,\na,1,\n"), InlineData("Title,,\nkey,value\na,1\n")]
    [InlineData("key,value\na,\"{\n \"\"x\"\": 1,\n \"\"y\"\": 2\n}\"\n"), InlineData("key,value\na,\"1,2\n\"\n")]
    public async Task An_ordinary_table_gets_no_warning(string text) =>
        Assert.Equal(["Imported 1 of 1 line."], (await ImportAsync(0, text, Csv)).TrimEnd().Split('\n')[1..]);

    [Fact]
    public async Task A_PEM_block_does_not_swallow_the_setting_after_it()
    {
        const string Pem = "-----BEGIN X-----\nYQ==\n-----END X-----";
        Assert.Contains("not NAME=value", await ImportAsync(1, $"CERT={Pem}\n{Pem}\n\nKEY=\n{Pem}\n", Env));
        Assert.Equal($"{Pem}\n{Pem}", Encoding.UTF8.GetString(_cluster.Entries["CERT"].Bytes));
    }

    [Theory]
    [InlineData("X", "X9.42 DH PARAMETERS"), InlineData("X9.42 DH PARAMETERS", "X"), InlineData("PKCS #7-A", "X")]
    public async Task A_PEM_block_may_have_any_label(string first, string second)
    {
        var pem = $"-----BEGIN {first}-----\nYQ==\n-----END {first}-----\n"
            + $"-----BEGIN {second}-----\nYWI=\n-----END {second}-----";
        await ImportAsync(0, $"CERT={pem}\n", Env);
        Assert.Equal($"CERT={pem}", Stored);
    }

    [Theory]
    [InlineData("key,value,note\na,1,x\n", "These columns are not imported")]
    [InlineData("a,1\nkey,value\nb,2\n", "The header has 1 line")]
    [InlineData("key|value\n---|---\na|1\n", "The rules and the row count")]
    [InlineData("{\"key\":\"a\",\"value\":1}\n{\"key\":\"b\",\"value\":\"YQ==\",\"flags\":0}", "Line 2 is from Consul",
        "--format=json")]
    public async Task With_json_a_warning_about_the_file_is_an_object(string text, string warning, string format = Csv)
    {
        var file = _cluster.PathOf("input");
        await File.WriteAllBytesAsync(file, Encoding.Latin1.GetBytes(text));
        var run = await _cluster.RunAsync("import", file, format, "--json", "--accept-loss");
        Assert.Contains($"{{\"warning\":\"{warning}", $"{run.Error}");
    }

    [Theory]
    [InlineData(""), InlineData("&from=a"), InlineData("&to=z&reverse=true")]
    public async Task A_listing_is_imported_as_the_node_returns_it(string range)
    {
        await using var from = await ApiCluster.StartAsync();
        from.Put("json", """{"keys": [1.0]}"""u8.ToArray(), Value.Json);
        from.Put("string", "\"text\""u8.ToArray(), Value.Json);
        from.Put("text", "text"u8.ToArray(), "text/plain");
        from.Put("bytes", [0, 255], "image/png");
        using var http = new HttpClient();
        var page = await http.GetStringAsync($"{from.A.Address}/_/keys?values=true{range}");
        Assert.Equal("Imported 4 of 4 lines.\n", await ImportAsync(0, page));
        Assert.Equal((await from.RunAsync("export")).Bytes, (await _cluster.RunAsync("export")).Bytes);
    }

    [Theory]
    [InlineData($$"""{"keys":[{{Entry}}],"cursor":"YQ","complete":false}""", 1, "a=1", "listing is incomplete")]
    [InlineData($$"""{"complete":false,"cursor":"YQ","keys":[{{Entry}}]}""", 1, "a=1", "listing is incomplete")]
    [InlineData($$"""{"keys":[{{Entry}}],"cursor":"YQ"}{"keys":[],"cursor":null,"complete":true}""",
        0, "a=1", "1 of 1")]
    [InlineData("""{"keys":[{"key":"a","revision":1}],"cursor":null,"complete":true}""", 1, "", "values=true")]
    [InlineData("""{"keys":[],"count":2,"cursor":null,"complete":true}""", 1, "", "only a count")]
    [InlineData("""{"count":2,"cursor":null,"keys":[]}""", 1, "", "only a count")]
    [InlineData("""{"keys":[],"count":0,"cursor":null,"complete":true}""", 0, "", "")]
    [InlineData($$"""{"keys":[{{Entry}}],"count":1,"cursor":"YQ"}""", 1, "a=1", "listing is incomplete")]
    [InlineData($$"""{"keys":[{{Entry}}""", 1, "a=1", "cut off")]
    public async Task A_listing_that_lacks_keys_or_values_fails(string text, int code, string stored, string said)
    {
        Assert.Contains(said, await ImportAsync(code, text));
        Assert.Equal(stored, Stored);
    }

    [Fact]
    public async Task An_export_refuses_a_file_name_that_may_be_a_prefix()
    {
        var (shop, other) = (_cluster.PathOf("shop"), _cluster.PathOf("all.jsonl"));
        await _cluster.RunAsync("mset", $"{shop}/cart", "1", "user", "2");
        Assert.Equal($"Exported 2 keys to '{other}'.\n", $"{(await _cluster.RunAsync("export", other)).Error}");
        foreach (var prefix in new[] { "shop", shop, "no-such-shop/", "no-such-shop/cart", _cluster.Folder })
        {
            var terminal = _cluster.Terminal();
            Assert.Equal(1, await terminal.RunAsync("export", prefix));
            Assert.Contains($"use --prefix '{prefix}'", $"{terminal.Error}");
            Assert.Equal(prefix == "shop", $"{terminal.Error}".Contains("write ./shop"));
            Assert.False(File.Exists(prefix));
        }
        await _cluster.RunAsync("export", "./" + Path.GetRelativePath(".", shop));
        Assert.Equal(2, File.ReadAllLines(shop).Length);
    }

    [Theory]
    [InlineData("""[{"key":"motd","value":"welcome"}]""", 1, "")]
    [InlineData("""[{"key":"n","value":1},{"key":"k","value":"aGk="}]""", 1, "n=1")]
    [InlineData("""[{"key":"motd","value":"welcome","contentType":"text/plain"}]""", 0, "motd=welcome")]
    [InlineData("""{"key":"motd","value":"welcome"}""", 0, "motd=\"welcome\"")] // an export of 1.0
    public async Task A_string_in_an_array_needs_a_media_type(string text, int code, string stored)
    {
        Assert.Equal(code == 1, (await ImportAsync(code, text)).Contains("the string may be text"));
        Assert.Equal(stored, Stored);
    }

    [Theory]
    [InlineData("""[{"key":"a","flags":42,"value":"MQ=="}]""", "Consul flags", "a=1")]
    [InlineData("""[{"key":"a","flags":0,"value":"MQ==","session":"s"}]""", "Consul sessions", "a=1")]
    [InlineData("""
        [{"key":"a","flags":0,"value":"MQ==","namespace":"x"},{"key":"a","flags":0,"value":"Mg==","namespace":"y"}]
        """, "Consul namespaces", "a=2")]
    [InlineData("""{"kvs":[{"key":"YQ==","mod_revision":2,"value":"MQ==","lease":7587}]}""", "etcd leases", "a=1")]
    [InlineData("""{"kvs":[{"key":"YQ==","mod_revision":2}]}""", "--keys-only", "a=")]
    [InlineData("key,value,ttl\na,1,60\n", "does not expire", "a=1", Csv)]
    [InlineData("b,2\nkey,value\na,1\n", "above the header", "a=1", Csv)]
    [InlineData("a=\"C:\\new\"", "use single quotes", "a=C:\new", Env)]
    public async Task An_entry_that_loses_a_part_is_imported_only_if_the_user_accepts_that(
        string text, string loss, string stored, string format = "--format=json")
    {
        Assert.Matches($"{loss}.*use --accept-loss", await ImportAsync(1, text, format));
        Assert.Equal("", Stored);
        Assert.Contains(loss, await ImportAsync(0, text, format, "--accept-loss"));
        Assert.Equal(stored, Stored);
    }

    [Theory]
    [InlineData("", 1), InlineData(" \r\n", 1), InlineData("\uFEFF", 1), InlineData("[]", 0)]
    public async Task An_empty_input_is_refused_but_an_empty_list_is_not(string text, int code)
    {
        Assert.Equal(code == 1, (await ImportAsync(code, text)).Contains("is empty"));
        await File.WriteAllTextAsync(_cluster.PathOf("in"), text);
        Assert.Equal(code, await _cluster.Terminal().RunAsync("import", _cluster.PathOf("in")));
    }

    /// <summary>Runs the manual's command for a file in a shell, as a user who copies it would.</summary>
    private async Task RunManualAsync(string file, string text)
    {
        await File.WriteAllTextAsync(_cluster.PathOf(file), text);
        var manual = await File.ReadAllTextAsync(Path.Combine(Repository.Root, "docs", "cli.md"));
        var command = Regex.Match(manual, $@"jq -c '[^']*' \\\s+{file} \| kv import -").Value;
        using var shell = Process.Start(new ProcessStartInfo("sh", ["-c", $"kv() {{ cat; }}; {command}"])
        {
            WorkingDirectory = _cluster.Folder,
            RedirectStandardOutput = true,
        })!;
        Assert.StartsWith("Imported", await ImportAsync(0, await shell.StandardOutput.ReadToEndAsync()));
    }

    private async Task<string> ImportAsync(int code, string text, params string[] options)
    {
        var terminal = _cluster.Terminal(text);
        Assert.True(code == await terminal.RunAsync(["import", "-", .. options]), $"{terminal.Error}");
        return $"{terminal.Error}";
    }
}
