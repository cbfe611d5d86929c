using System.CommandLine;
using OrleansKv.Cli.Clusters;
using OrleansKv.Cli.Http;

namespace OrleansKv.Cli.Commands;

/// <summary>Builds the commands that run on the .NET client: those for locks and for queues.</summary>
internal static class ClientCommand
{
    /// <summary>
    /// Gives a command the client options, and an action that runs with the .NET client. The client's failures become
    /// exit codes.
    /// </summary>
    /// <param name="reportsUnknown">
    /// Whether an unknown outcome has its own exit code. A lock whose outcome is unknown was simply not acquired.
    /// </param>
    public static Command Make(
        Command command, Terminal terminal,
        Func<ParseResult, IKeyValueClient, StoreClock, CancellationToken, Task<int>> run, bool reportsUnknown = false)
    {
        var shared = new ClientOptions();
        shared.AddTo(command);
        command.Options.Add(ClientOptions.NewApplication());
        command.SetAction(async (parsed, cancellation) =>
        {
            var retry = new RetryPolicy();
            using var connection = shared.Connect(parsed, terminal, seconds => retry = RetryPolicy.Within(seconds));
            var options = new OrleansKvHttpOptions
            {
                Retry = retry,
                Access = connection.Client.Access with
                {
                    Warn = problem => Print.Warning(terminal, problem, ClientOptions.IsJson(parsed)),
                },
                LearnNodes = connection is { Servers.Failover: true, Client.More: not null },
                Recalled = (connection.Client.More as ContextServers)?.Saved,
            };
            foreach (var node in connection.Servers.Servers.Select(s => s.Address).Distinct()) options.Nodes.Add(node);
            using var client = new HttpKeyValueClient(options, null, terminal.Time, terminal.Random);
            try
            {
                var clock = new StoreClock(connection.Client, connection.Servers, terminal.Time);
                return await run(parsed, client, clock, cancellation);
            }
            catch (ArgumentException e)
                when (e.ParamName is "name" or "options" or "prefix" or "queue" or "receipt" or "id")
            {
                throw CliException.Usage(OptionChecks.Plain(e));
            }
            catch (OutcomeUnknownException e) when (reportsUnknown)
            {
                throw new CliException(ExitCode.Unknown, e.Message);
            }
            catch (KeyValueException e)
            {
                throw new CliException(
                    e is RequestRefusedException refused
                        ? StoreClient.ExitCodeOf(refused.Status, refused.Type)
                        : ExitCode.Unavailable,
                    e.Message);
            }
        });
        return command;
    }
}
