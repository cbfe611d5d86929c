using System.Diagnostics;

namespace OrleansKv.Cli.Tests.Commands;

/// <summary>The script of 'kv completion bash', in a real bash.</summary>
[Tier(2)]
public sealed class ShellCompletionTests : IDisposable
{
    /// <summary>As readline calls the function: with the line, the position and the words.</summary>
    private const string Script = """
        kv() { dotnet "$KV_DLL" "$@"; }
        export -f kv
        eval "$(kv completion bash)"
        complete -p kv >&2
        COMP_LINE=$1 COMP_POINT=${#1}
        read -ra COMP_WORDS <<<"$1"
        COMP_CWORD=$((${#COMP_WORDS[@]} - 1))
        _kv
        printf '%s\n' "${COMPREPLY[@]}"
        """;

    private readonly TempFolder _user = new();

    public void Dispose() => _user.Dispose();

    [Theory]
    [InlineData("kv conte", "context")]
    [InlineData("kv completion z", "zsh")]
    [InlineData("kv get x --ser", "--server")]
    [InlineData("kv context use pr", "prod")]
    [InlineData("kv get x --context pr", "prod")]
    public async Task Bash_completes_a_word(string line, string word)
    {
        Directory.CreateDirectory(_user["orleanskv"]);
        await File.WriteAllTextAsync(
            Path.Combine(_user["orleanskv"], "contexts.json"),
            """{ "contexts": { "prod": { "servers": ["https://kv.example:3000"] } } }""");
        var start = new ProcessStartInfo("bash", ["-c", Script, "bash", line])
        {
            RedirectStandardOutput = true,
            Environment =
            {
                ["KV_DLL"] = TestKit.Processes.Repository.Command,
                ["XDG_CONFIG_HOME"] = _user.Path,
            },
        };
        using var bash = Process.Start(start)!;
        Assert.Equal(word, (await bash.StandardOutput.ReadToEndAsync().Soon()).Trim());
    }
}
