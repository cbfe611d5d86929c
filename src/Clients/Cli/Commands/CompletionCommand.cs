using System.CommandLine;

namespace OrleansKv.Cli.Commands;

/// <summary>
/// Defines 'kv completion', which prints a tab completion script for a shell. The script gets its suggestions from 'kv
/// [suggest:POSITION] LINE', which the command-line parser answers itself.
/// </summary>
internal static class CompletionCommand
{
    private const string Bash =
        """
        # Completion of kv for bash. In ~/.bashrc:  eval "$(kv completion bash)"
        _kv() {
          local line=${COMP_LINE:0:COMP_POINT} IFS=$'\n'
          line=kv${line#"${COMP_WORDS[0]}"}
          local words=$("${COMP_WORDS[0]/#\~/$HOME}" "[suggest:${#line}]" "$line" 2>/dev/null)
          COMPREPLY=($(compgen -W "$words" -- "${COMP_WORDS[COMP_CWORD]}"))
        }
        complete -o default -F _kv kv
        """;

    private const string Zsh =
        """
        # Completion of kv for zsh. In ~/.zshrc, after compinit:  source <(kv completion zsh)
        _kv() {
          local line="kv ${(j: :)words[2,CURRENT]}"
          local -a found
          found=(${(f)"$(${~words[1]} "[suggest:${#line}]" "$line" 2>/dev/null)"})
          if (( $#found )); then compadd -a found; else _files; fi
        }
        compdef _kv kv
        """;

    private const string Fish =
        """
        # Completion of kv for fish. Once:  kv completion fish > ~/.config/fish/completions/kv.fish
        function __kv_complete
            set -l line (commandline -cp)
            kv "[suggest:"(string length -- "$line")"]" "$line" 2>/dev/null
        end
        complete -c kv -a '(__kv_complete)'
        """;

    public static Command Make(Terminal terminal)
    {
        var shell = new Argument<string>("shell") { Description = "bash, zsh or fish.", HelpName = "shell" };
        shell.AcceptOnlyFromAmong("bash", "zsh", "fish");
        var completion = new Command("completion", "Print the completion script for a shell.") { shell };
        completion.SetAction(parsed => terminal.Out.WriteLine(parsed.GetRequiredValue(shell) switch
        {
            "bash" => Bash,
            "zsh" => Zsh,
            _ => Fish,
        }));
        return completion;
    }
}
