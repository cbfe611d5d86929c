using System.Text;
using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Shell;

/// <summary>A binary value never looks like text: docs/cli.md, Keys and values.</summary>
public class BinaryValueTests
{
    private const string Dump = """{"key":"k","base64":"8080"}""";

    [Theory]
    [InlineData("import - --dry-run", "k = 8080", "", "as base64")]
    [InlineData("mget k", "k = 8080", "", "as base64")]
    [InlineData("""txn {"then":[{"op":"get","key":"k"}]}""", "k = 8080", "  (revision 1)", "as base64")]
    [InlineData("""txn {"then":[{"op":"getdel","key":"k"}]}""", "k: deleted, was 8080", "", "as base64")]
    [InlineData("watch --snapshot --count 1", "put k = 3 bytes", "  (revision 1)", "as its length")]
    public async Task A_terminal_marks_a_binary_value_and_a_pipe_gets_a_note_on_standard_error(
        string words, string before, string after, string form)
    {
        await using var cluster = await ApiCluster.StartAsync();
        await using var other = await ApiCluster.StartAsync();
        foreach (var each in new[] { cluster, other }) each.Put("k", Convert.FromBase64String("8080"), Value.Binary);

        var pipe = cluster.Terminal(Dump);
        Assert.Equal(0, await pipe.RunAsync(words.Split(' ')));
        Assert.Equal($"{before}{after}\n", $"{pipe.Out}");
        Assert.Contains($"(the value of 'k' is binary, 3 bytes, shown {form})", $"{pipe.Error}");

        var screen = other.Terminal(Dump);
        screen.IsTerminal = true;
        Assert.Equal(0, await screen.RunAsync(words.Split(' ')));
        Assert.Equal($"{before}  (binary, 3 bytes, shown {form}){after}\n", $"{screen.Out}");
    }

    [Fact]
    public async Task Text_has_no_mark_and_its_control_characters_are_escaped_in_a_pipe_too()
    {
        await using var cluster = await ApiCluster.StartAsync();
        await cluster.RunAsync("set", "k", "80\t80");
        var pipe = await cluster.RunAsync("mget", "k");
        Assert.Equal(("k = 80\\u000980\n", ""), ($"{pipe.Out}", $"{pipe.Error}"));
    }

    [Theory]
    [InlineData("8080", true), InlineData("true", true), InlineData("True", true), InlineData("INFO", true)]
    [InlineData("postgres", true), InlineData("/usr/bin", true), InlineData("DEADBEEF01AB", true)]
    [InlineData("ODA4MA==", false), InlineData("Zm9v", false), InlineData("AP8B", false), InlineData("", false)]
    [InlineData("/w==", false), InlineData("iVBORw0KGgoAAAANSUhEUgAA", false)]
    public async Task An_import_rejects_a_value_that_is_base64_only_by_chance(string value, bool isRejected)
    {
        var terminal = new FakeTerminal { Input = $$"""[{"key":"k","flags":0,"value":"{{value}}"}]""" };
        Assert.Equal(isRejected ? 1 : 0, await terminal.RunAsync("import", "-", "--dry-run", "--accept-loss"));
        Assert.Equal(isRejected, $"{terminal.Error}".Contains("looks like plain text"));
    }

    [Theory]
    [InlineData("ff0001"), InlineData("000102"), InlineData("6162"), InlineData("efbbbf610d0a"), InlineData("")]
    public async Task A_pipe_or_a_file_gets_exactly_the_bytes_of_a_value(string hex)
    {
        await using var cluster = await ApiCluster.StartAsync();
        var bytes = Convert.FromHexString(hex);
        foreach (var command in new[] { "get", "getdel", "take" })
        {
            cluster.Put("k", bytes, Value.Binary);
            var run = await cluster.RunAsync(command, "k");
            byte[] expected = command == "take" ? [.. "k\n"u8, .. bytes] : bytes;
            Assert.Equal(expected, Encoding.UTF8.GetBytes($"{run.Out}").Concat(run.Bytes));
            Assert.Equal("", $"{run.Error}");
        }
    }
}
