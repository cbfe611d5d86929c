namespace OrleansKv.Processes;

/// <remarks>docs/cli.md, Importing.</remarks>
[Tier(2)]
public sealed class OversizedImportTests
{
    /// <summary>Each entry is shorter than the longest that is parsed, but has millions of parts.</summary>
    [Theory]
    [InlineData("json", """[{"key":"a","value":[""", "1,", """1]},{"key":"b","value":2}]""")]
    [InlineData("csv", "key,value\na", ",", "\nb,2\n")]
    [InlineData("csv", "key,value\na,\"", "x\n", "x\"\nb,2\n")]
    [InlineData("env", "a=\"", "x\n", "\"\nb=2\n")]
    [InlineData("env", "a=[", "1,", "1]\nb=2\n")]
    [InlineData("properties", "a=", "\\t", "\nb=2\n")]
    public async Task An_oversized_entry_is_rejected_within_a_small_heap(
        string format, string before, string part, string after)
    {
        using var folder = new TempFolder();
        var file = folder[$"entries.{format}"];
        await File.WriteAllTextAsync(file, before + string.Concat(Enumerable.Repeat(part, (15 << 20) / part.Length)));
        await File.AppendAllTextAsync(file, after);
        string[] words = [Repository.Command, "import", file, "--dry-run", "--server", FreePorts.NextAddress()];
        var run = await ProgramRun.EndAsync(new("dotnet", words)
        {
            Environment = { ["DOTNET_GCHeapHardLimit"] = $"{256 << 20:x}", ["KV_HOME"] = folder.Path },
        });
        Assert.True(run.Code == 1, $"{run}");
        Assert.Matches("1,048,576 bytes|65,536 fields", run.Error);
        Assert.Contains("b = 2", run.Output);
    }
}
