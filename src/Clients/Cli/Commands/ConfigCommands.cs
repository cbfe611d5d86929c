using System.CommandLine;
using System.Diagnostics;
using OrleansKv.Cli.Clusters;
using OrleansKv.Cli.Local;
using static OrleansKv.Cli.Commands.ClientOptions;

namespace OrleansKv.Cli.Commands;

/// <summary>Defines 'kv config check'. It runs the server program, which alone knows all options.</summary>
internal static class ConfigCommands
{
    public static Command All(Terminal terminal) =>
        new("config", "Validate a node's configuration.") { Check(terminal) };

    private static Command Check(Terminal terminal)
    {
        var file = new Argument<string?>("file")
        {
            Description = "The cluster file (default: the file that a node would read, or the one in KV_HOME).",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var node = new Option<string?>("--node")
        {
            Description = "The node to check. Default: this machine's node.",
            HelpName = "node",
        };
        const string does = "Validate a cluster file and the environment, and show every option; start nothing.";
        var command = new Command("check", does) { file, node, NewJson() };
        command.SetAction(async (parsed, cancellation) =>
        {
            var home = Home.Of(terminal);
            var arguments = new List<string>();
            if ((parsed.GetValue(file) ?? FileOf(home, terminal)) is { } path) arguments.AddRange(["--config", path]);
            if (parsed.GetValue(node) is { } name) arguments.AddRange(["--node", name]);
            if (IsJson(parsed)) arguments.Add("--json");
            return await RunAsync(NodeLauncher.Of(terminal, home).Check(arguments), terminal, cancellation);
        });
        return command;
    }

    /// <summary>
    /// Returns the local cluster file to check; null if there is none, or if ORLEANSKV_CONFIG is set, which the server
    /// reads itself.
    /// </summary>
    private static string? FileOf(Home home, Terminal terminal) =>
        string.IsNullOrEmpty(terminal.Environment("ORLEANSKV_CONFIG")) && File.Exists(home.ConfigurationPath)
            ? home.ConfigurationPath
            : null;

    private static async Task<int> RunAsync(ProcessStartInfo start, Terminal terminal, CancellationToken cancellation)
    {
        using var process = Process.Start(start) ?? throw new InvalidOperationException("The node did not start.");
        var problems = process.StandardError.ReadToEndAsync(cancellation);
        terminal.Out.Write(await process.StandardOutput.ReadToEndAsync(cancellation));
        terminal.Error.Write(await problems);
        await process.WaitForExitAsync(cancellation);
        return process.ExitCode;
    }
}
