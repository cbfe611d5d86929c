using System.CommandLine;
using System.CommandLine.Invocation;
using OrleansKv.Backups;
using OrleansKv.Cli.Commands;
using OrleansKv.Cli.Locks;

namespace OrleansKv.Cli;

internal static class Program
{
    private static async Task<int> Main(string[] arguments)
    {
        var terminal = Terminal.OfProcess();
        if (arguments is [LockGuard.Argument]) return await LockGuard.RunAsync(terminal);
        using var interrupts = terminal.Interrupts;
        interrupts.Listen();
        return await App.RunAsync(arguments, terminal);
    }
}

/// <summary>Parses the command line, runs the command, and turns its failures into messages and exit codes.</summary>
internal static class App
{
    public static async Task<int> RunAsync(string[] arguments, Terminal terminal)
    {
        terminal = terminal.WithSafeScreens();
        var json = arguments.TakeWhile(argument => argument != "--").Contains("--json");
        var parsed = CommandLineParser.Parse(CommandTree.Build(terminal), arguments);
        var settings = new InvocationConfiguration
        {
            Output = terminal.Out,
            Error = terminal.Error,
            EnableDefaultExceptionHandler = false,
            // Handled by Interrupts: Ctrl-C at the prompt ends the command, not the prompt.
            ProcessTerminationTimeout = null,
        };
        try
        {
            RawArguments.Check(arguments, terminal.RawArguments, LockCommands.CommandLength(parsed));
            if (parsed.Action is not HelpPage) StrayOptions.Check(parsed, arguments);
            if (parsed.Action is ParseErrorAction) throw CliException.Usage(ParseErrors.Describe(parsed, arguments));
            ClientOptions.CheckPlaces(parsed);
            return await parsed.InvokeAsync(settings, terminal.Interrupts.Token);
        }
        catch (CliException e)
        {
            Print.Error(terminal, e, json);
            return e.Code;
        }
        catch (BadBackupException e)
        {
            Print.Error(terminal, CliException.Usage(e.Message), json);
            return ExitCode.Usage;
        }
        catch (OperationCanceledException)
        {
            return ExitCode.Interrupted;
        }
        catch (OutputLostException e) when (e.IsPipeClosed)
        {
            return ExitCode.PipeClosed;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or OutputLostException)
        {
            return Fail(FileOwner.Explain(e));
        }
        catch (Exception e)
        {
            return Fail($"This is a bug in kv; please report it: {e}");
        }

        int Fail(string why)
        {
            Print.Error(terminal, new(ExitCode.Internal, why), json);
            return ExitCode.Internal;
        }
    }
}
