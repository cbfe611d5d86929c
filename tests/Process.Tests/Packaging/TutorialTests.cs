using System.Diagnostics;
using System.Text;
using System.Text.RegularExpressions;
using OrleansKv.TestKit.HttpContract;

namespace OrleansKv.Processes;

/// <summary>Follows the first pages as a newcomer does, on other ports.</summary>
/// <remarks>
/// It works in a copy of the sources, because packing rebuilds what other tests run. There, ./kv starts the programs of
/// this build, or the installed ones; CloneTests has the script that builds them.
/// </remarks>
[Tier(2)]
public sealed class TutorialTests : IAsyncLifetime
{
    private readonly string _clone = Path.Combine(Reaper.Folder, Guid.NewGuid().ToString("N"), "clone");
    private readonly int _port = FreePorts.NextCluster();
    private string _installed = "";

    public async Task InitializeAsync()
    {
        Directory.CreateDirectory(_clone);
        await File.WriteAllTextAsync(Path.Combine(_clone, "kv"), $"""
            #!/usr/bin/env bash
            [[ $1 != up ]] || set -- "$@" --ports {_port}
            export KV_HOME=$PWD/.kv KV_CONTEXT=local
            [[ -z $INSTALLED_KV ]] || exec "$INSTALLED_KV" "$@"
            KV_NODE_DLL=$BUILT_NODE exec dotnet "$BUILT_KV" "$@"
            """);
        await OkAsync("""
            (cd "$SOURCES" && tar -cf - --exclude bin --exclude obj \
              src docs assets LICENSE *.txt pack.sh .editorconfig *.props *.json) | tar -xf -
            chmod +x kv
            git init --quiet
            """);
    }

    public async Task DisposeAsync()
    {
        await RunAsync("./kv server kill all");
        Directory.Delete(Path.GetDirectoryName(_clone)!, recursive: true);
    }

    [LongFact]
    public async Task Every_step_of_the_tutorial_prints_what_the_page_shows()
    {
        await FollowAsync(Read("docs/tutorial.md"));
        var version = (await RunAsync("./kv --version")).Output;
        await OkAsync($"test -f obj/packages/OrleansKv.Core.{version}.nupkg"); // although the clone has no tags
    }

    /// <summary>The .NET program does not depend on how kv was installed, so a command stands in for it.</summary>
    [Theory, InlineData(true), LongData(false)]
    public async Task The_tool_and_the_archive_print_what_the_tutorial_shows(bool isTool)
    {
        _installed = await (isTool ? InstalledKv.Tool : InstalledKv.Archive).Program;
        await FollowAsync(new(Regex.Replace(
            Read("docs/tutorial.md").Text, @"(?s)## Write a \.NET program.*?(?=\n## )",
            "```sh\nmkdir ../hello-kv\n./kv incr accounts/ada 100\n```\n")));
    }

    [Fact]
    public async Task The_key_of_the_README_survives_a_crash()
    {
        await OkAsync("./kv up --detach");
        await PromptAsync(Read("README.md").Section("## Try it").Code("text").Single());
        await ShellAsync(Read("README.md").Code("console").Single());
    }

    private async Task FollowAsync(ManualPage page)
    {
        Assert.NotEmpty(page.Blocks);
        foreach (var block in page.Blocks)
            await (block.Language switch
            {
                "sh" => OkAsync(block.Code),
                "console" => ShellAsync(block.Code),
                "text" => PromptAsync(block.Code),
                _ => File.WriteAllTextAsync(Path.Combine(_clone, FileNamedBefore(block)), block.Code),
            });

        string FileNamedBefore(CodeBlock block) =>
            Regex.Matches(page.Text[..block.Position], @"`(\.\./\S+)`")[^1].Groups[1].Value;
    }

    private ManualPage Read(string path) => new(Regex.Replace(
        ManualPage.Read(path).Text, @"(?<=127\.0\.0\.1:)3(\d{3})",
        port => $"{_port + int.Parse(port.Groups[1].Value)}"));

    private async Task ShellAsync(string transcript)
    {
        foreach (var (command, expected) in Transcript.Steps(transcript, "$ "))
            Check(command, expected, await RunAsync(command.Replace("curl ", "curl -sS ")));
    }

    private async Task PromptAsync(string transcript)
    {
        foreach (var (command, expected) in Transcript.Steps(transcript, "A> "))
        {
            // The pipe makes the command a script, whose errors name their line, unlike those at a terminal.
            var run = await RunAsync("./kv --server A", $"{command}\n");
            Check(command, expected, run with { Bytes = Encoding.UTF8.GetBytes(run.Output.Replace("Line 1: ", "")) });
        }
    }

    private static void Check(string command, List<string> expected, ProgramRun run) =>
        Assert.True(Transcript.Shows(expected, run.Output), $"{command} ended with {run}");

    private async Task OkAsync(string commands)
    {
        var run = await RunAsync(commands);
        Assert.True(run.Code == 0, $"{commands} ended with {run}");
    }

    private async Task<ProgramRun> RunAsync(string commands, string input = "")
    {
        var start = new ProcessStartInfo("bash", ["-ec", $"exec 2>&1\n{commands}"])
        {
            WorkingDirectory = _clone,
            Environment =
            {
                ["SOURCES"] = Repository.Root,
                ["INSTALLED_KV"] = _installed,
                ["BUILT_KV"] = Repository.Command,
                ["BUILT_NODE"] = Repository.Node,
                // In the user's cache, the packages of this run would hide those of the next.
                ["NUGET_PACKAGES"] = Path.Combine(_clone, "obj", "cache"),
                ["NUGET_FALLBACK_PACKAGES"] = Environment.GetEnvironmentVariable("NUGET_PACKAGES") ?? Path.Combine(
                    Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".nuget", "packages"),
                ["RunAnalyzers"] = "false", // as for a newcomer, also in .ci/run
                // Build servers would outlive the run and keep its output open.
                ["MSBUILDDISABLENODEREUSE"] = "1",
            },
        };
        foreach (var name in start.Environment.Keys.ToArray())
            if (name.StartsWith("KV_", StringComparison.Ordinal)) start.Environment.Remove(name);
        var run = await ProgramRun.EndAsync(start, input, TimeSpan.FromMinutes(20));
        if (Path.Combine(_clone, ".kv") is var home && Directory.Exists(home)) CommandLine.Watch(home);
        return run;
    }
}
