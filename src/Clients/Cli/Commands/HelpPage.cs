using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Invocation;
using System.Reflection;
using System.Text;
using System.Text.RegularExpressions;

namespace OrleansKv.Cli.Commands;

/// <summary>
/// Prints the help of System.CommandLine, with arguments rewritten in the usual notation: [node] is optional.
/// </summary>
internal sealed partial class HelpPage(HelpAction inner) : SynchronousCommandLineAction
{
    /// <summary>The help name of a trailing argument that holds a command to run, as in 'kv lock'.</summary>
    public const string Program = "-- command";

    public static void On(RootCommand root)
    {
        foreach (var help in root.Options.OfType<HelpOption>())
            if (help.Action is HelpAction action) help.Action = new HelpPage(action);
    }

    public override int Invoke(ParseResult parseResult)
    {
        var settings = parseResult.InvocationConfiguration;
        var output = settings.Output;
        var page = new StringWriter();
        settings.Output = page;
        var command = parseResult.CommandResult.Command;
        // The library would show the key of 'history' before each of its subcommands.
        foreach (var argument in command.Parents.OfType<Command>().SelectMany(parent => parent.Arguments))
            argument.Hidden = true;
        var code = inner.Invoke(parseResult);
        settings.Output = output;
        var lines = page.ToString().TrimEnd().Split('\n').Select(line => Reformat(line.TrimEnd('\r'), command));
        var text = string.Join('\n', lines);
        output.WriteLine((command is RootCommand ? MainHelp.Arrange(text) : text).ReplaceLineEndings(output.NewLine));
        return code;
    }

    private static string Reformat(string line, Command command)
    {
        // The value of an option may be called <file> as well, and a described default is not repeated.
        if (line.StartsWith("  -", StringComparison.Ordinal))
            return line.Contains("(default ", StringComparison.Ordinal) ? DefaultAtEnd().Replace(line, "") : line;
        if (command.Arguments is [.., { Name: Program }] && line.EndsWith(" [options]", StringComparison.Ordinal))
        {
            var own = command.Arguments.SkipLast(1)
                .Select(a => a.Arity.MinimumNumberOfValues > 0 ? $"<{a.Name}>" : $"[{a.Name}]");
            var program = command.Arguments[^1].Arity.MinimumNumberOfValues > 0 ? Program : $"[{Program}]";
            return $"  kv {command.Name} {string.Join(' ', own)} [options] {program}";
        }
        var text = new StringBuilder(line);
        if (!command.Subcommands.Any(sub => IsAbout(line, sub)))
            foreach (var argument in command.Arguments)
                Reformat(text, argument);
        foreach (var sub in command.Subcommands.Where(s => IsAbout(line, s)))
            foreach (var argument in sub.Arguments)
            {
                Reformat(text, argument);
                if (argument.HasDefaultValue) text.Replace($" [default: {argument.GetDefaultValue()}]", "");
                if (argument.Arity.MaximumNumberOfValues > 1)
                    text.Replace($"<{argument.Name}>   ", $"<{argument.Name}>...");
            }
        text.Replace($"<{Program}>...", $"{Program}     ");
        return NestedOptional().Replace(text.ToString(), "$1");
    }

    private static void Reformat(StringBuilder text, Argument argument)
    {
        if (argument.Arity.MinimumNumberOfValues > 0) return;
        text.Replace($"[<{argument.Name}>]", $"[{argument.Name}]");
        text.Replace($"<{argument.Name}>", $"[{argument.Name}]");
    }

    [GeneratedRegex(@" \[default: [^\]]*\]$")]
    private static partial Regex DefaultAtEnd();

    /// <summary>
    /// Matches two optional arguments that System.CommandLine has wrapped in extra brackets, as in "[[a] [b]]".
    /// </summary>
    [GeneratedRegex(@"\[(\[\w+\] \[\w+\])\]")]
    private static partial Regex NestedOptional();

    private static bool IsAbout(string line, Command sub) =>
        line.StartsWith($"  {sub.Name} ", StringComparison.Ordinal);
}

/// <summary>Prints the version of the package that this program was installed from.</summary>
internal sealed class VersionAction : SynchronousCommandLineAction
{
    /// <summary>
    /// The file with the package's version. It is written during packaging, because the program is built before the
    /// version is known.
    /// </summary>
    private const string File = "version.txt";

    public static void On(RootCommand root)
    {
        foreach (var version in root.Options.OfType<VersionOption>()) version.Action = new VersionAction();
    }

    public override int Invoke(ParseResult parseResult)
    {
        parseResult.InvocationConfiguration.Output.WriteLine(VersionIn(AppContext.BaseDirectory));
        return ExitCode.Ok;
    }

    /// <param name="folder">The folder of the program.</param>
    internal static string VersionIn(string folder)
    {
        var file = Path.Combine(folder, File);
        return System.IO.File.Exists(file)
            ? System.IO.File.ReadAllText(file).Trim()
            : typeof(VersionAction).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()!
                .InformationalVersion.Split('+')[0];
    }
}
