using System.CommandLine;
using OrleansKv.Cli.Certificates;
using OrleansKv.Cli.Nodes;
using static OrleansKv.Cli.Commands.ClientOptions;

namespace OrleansKv.Cli.Commands;

/// <summary>
/// Defines 'kv node' with its subcommands add, remove, replace and cancel, which change the set of voters.
/// </summary>
internal static class NodeCommands
{
    /// <summary>
    /// How long to wait without a majority if --timeout is not given: long enough for a node to restart.
    /// </summary>
    private const double OutageSeconds = 60;

    public static Command Node(Terminal terminal) => new("node", "Add or remove nodes, or replace a node's disk.")
    {
        Add(terminal), Remove(terminal), Replace(terminal), Cancel(terminal),
    };

    private static Command Add(Terminal terminal)
    {
        var names = Names();
        var insteadOf = new Option<string[]>("--instead-of")
        {
            Description = "Remove these nodes in the same change.",
            HelpName = "node",
            AllowMultipleArgumentsPerToken = true,
        };
        const string does = "Add voters. In a 'kv up' cluster, this also starts them. Otherwise, first add them to "
            + "the cluster file and start them with empty folders.";
        return Changing(
            terminal, new("add", does) { names, insteadOf },
            parsed => new(Split(parsed.GetValue(names)), Split(parsed.GetValue(insteadOf))));
    }

    private static Command Remove(Terminal terminal)
    {
        var names = Names();
        const string does = "Remove voters, running or dead. In a 'kv up' cluster, this also stops them.";
        return Changing(terminal, new("remove", does) { names }, parsed => new([], Split(parsed.GetValue(names))));
    }

    private static Command Replace(Terminal terminal)
    {
        var name = new Argument<string>("voter") { Description = "The node's letter or host name." };
        const string does =
            "Replace a node's disk. First stop the node, move its data folder away, and start it again.";
        return Changing(terminal, new("replace", does) { name }, parsed => new([], [], parsed.GetValue(name)));
    }

    private static Command Cancel(Terminal terminal) => Changing(
        terminal, new("cancel", "Cancel the change of nodes that is in progress."), _ => NodeChange.Cancel,
        canDetach: false);

    private static Argument<string[]> Names() =>
        new("node") { Description = "The nodes' letters or host names.", Arity = ArgumentArity.OneOrMore };

    /// <summary>
    /// Splits lists of node names such as "B,C", the form of the HTTP API. An empty name is kept, and refused later.
    /// </summary>
    private static string[] Split(string[]? names) =>
        [.. (names ?? []).SelectMany(name => name.TrimEnd(',').Split(',', StringSplitOptions.TrimEntries))];

    private static Command Changing(
        Terminal terminal, Command command, Func<ParseResult, NodeChange> changeIn, bool canDetach = true)
    {
        var client = new ClientOptions();
        var detach = new Option<bool>("--detach", "-d") { Description = "Return as soon as the change has started." };
        if (canDetach) command.Options.Add(detach);
        client.AddTo(command);
        command.SetAction(async (parsed, cancellation) =>
        {
            using var chosen = client.Connect(parsed, terminal);
            var access = ClusterAuthority.AsOperator(terminal, chosen.Home, chosen.Client.Access);
            using var connection = chosen with { Client = chosen.Client.With(access) };
            var patience = TimeSpan.FromSeconds(client.TimeoutIn(parsed) ?? OutageSeconds);
            using var run = new NodeChangeRun(terminal, connection, patience, IsJson(parsed));
            return await run.RunAsync(changeIn(parsed), wait: !(canDetach && parsed.GetValue(detach)), cancellation);
        });
        return command;
    }
}
