using System.CommandLine;
using OrleansKv.Cli.Clusters;
using OrleansKv.Cli.Diagnosis;
using OrleansKv.Cli.Local;
using static OrleansKv.Cli.Commands.ClientOptions;

namespace OrleansKv.Cli.Commands;

/// <summary>
/// Defines the commands that run and inspect nodes, such as 'up', 'down', 'server', 'status' and 'doctor'.
/// </summary>
internal static class LocalCommands
{
    public static IEnumerable<Command> All(Terminal terminal)
    {
        ServerCommands Servers(ParseResult parsed) =>
            new(terminal, HomeOf(terminal, IsJson(parsed)), IsJson(parsed));
        yield return Up(terminal);
        var down = new Command("down", "Stop all nodes.") { NewJson() };
        down.SetAction((parsed, _) => Servers(parsed).DownAsync());
        yield return down;
        yield return Restart(terminal);
        yield return Status(terminal, isLocal: false);

        const string does = "Show a live view of the nodes, or manage a single node.";
        var server = new Command("server", does) { NewJson() };
        server.SetAction((parsed, cancellation) => Servers(parsed).LiveAsync(cancellation));
        server.Subcommands.Add(Named("start", "Start a node and wait until it is ready.", Required.No,
            (parsed, name, cancellation) => Servers(parsed).StartAsync(name, cancellation)));
        server.Subcommands.Add(Named("stop", "Stop a node; if it has not stopped after 15 s, kill it.", Required.No,
            (parsed, name, cancellation) => Servers(parsed).StopAsync(name, cancellation)));
        server.Subcommands.Add(Named("kill", "Kill a node with SIGKILL, to simulate a crash.", Required.No,
            (parsed, name, cancellation) => Servers(parsed).KillAsync(name, cancellation)));
        server.Subcommands.Add(Status(terminal, isLocal: true));
        server.Subcommands.Add(Named("run", "Run a node in the foreground, for example in a container.", Required.Yes,
            (parsed, name, cancellation) => Servers(parsed).RunAsync(name!, cancellation)));
        yield return server;
        yield return NodeCommands.Node(terminal);
        yield return Verify(terminal);
        yield return Diagnose(terminal);
        yield return Top(terminal);
    }

    private enum Required
    {
        No,
        Yes,
    }

    private static Command Up(Terminal terminal)
    {
        var detach = new Option<bool>("--detach", "-d")
        {
            Description = "Return once the nodes are ready, and leave them running.",
        };
        var ports = new Option<int?>("--ports")
        {
            Description = "First HTTP port of a new cluster (default 3000); three nodes use ports up to 302 above it.",
            HelpName = "port",
        };
        ports.RequireRange(1, 65_233, "as the first of 303 ports");
        var nodes = new Option<int?>("--nodes")
        {
            Description = "The number of nodes in a new cluster (default 3); change it later with 'kv node'.",
            HelpName = "count",
        };
        nodes.RequireRange(1, Limits.Voters, "nodes");
        var membership = new Option<string?>("--membership")
        {
            Description = "Where a new cluster keeps its silo membership: in the store (quorum, the default), "
                + "in membership.db in the home folder (sqlite), or in PostgreSQL (a connection string).",
            HelpName = "where",
        };
        var standalone = new Option<bool>("--standalone")
        {
            Description = "Run the nodes without silos, until the next 'up' of a stopped cluster.",
        };
        var restore = new Option<string?>("--restore")
        {
            Description = "Create the cluster with the keys of a backup; - is standard input.",
            HelpName = "file",
        };
        const string does = "Start a cluster on this machine, and create it first if needed.";
        var up = new Command("up", does) { detach, nodes, ports, membership, standalone, restore, NewJson() };
        up.SetAction((parsed, cancellation) =>
        {
            var options = new UpOptions(
                parsed.GetValue(detach), parsed.GetValue(ports), IsJson(parsed),
                parsed.GetValue(membership), parsed.GetValue(standalone))
            {
                Restore = parsed.GetValue(restore),
                Nodes = parsed.GetValue(nodes),
            };
            return new UpCommand(terminal, HomeOf(terminal, options.Json), options).RunAsync(cancellation);
        });
        return up;
    }

    private static Command Verify(Terminal terminal)
    {
        const int usual = 32;
        var client = new ClientOptions();
        var rate = new Option<int>("--rate")
        {
            Description = $"The maximum read rate of each replica, in MiB per second (default {usual}).",
            HelpName = "MiB",
            DefaultValueFactory = _ => usual,
        };
        rate.RequireRange(1, 1024, "MiB per second");
        const string does = "Compare the replicas online, and repair entries that a majority proves wrong.";
        var verify = new Command("verify", does) { rate };
        client.AddTo(verify);
        verify.SetAction(async (parsed, cancellation) =>
        {
            using var connection = client.Connect(parsed, terminal);
            using var verification = new ReplicaVerification(terminal, connection, IsJson(parsed));
            return await verification.RunAsync(parsed.GetValue(rate), cancellation);
        });
        return verify;
    }

    private static Command Diagnose(Terminal terminal)
    {
        var client = new ClientOptions();
        var doctor = new Command("doctor", "Diagnose a cluster: report problems and how to fix them.");
        client.AddTo(doctor);
        doctor.SetAction(async (parsed, cancellation) =>
        {
            using var connection = client.Connect(parsed, terminal);
            using var examiner = new Doctor(terminal, connection, IsJson(parsed));
            return await examiner.RunAsync(cancellation);
        });
        return doctor;
    }

    private static Command Top(Terminal terminal)
    {
        var client = new ClientOptions();
        var top = new Command("top", "Show a live view of the nodes and the busiest keys.");
        client.AddTo(top);
        top.SetAction(async (parsed, cancellation) =>
        {
            using var connection = client.Connect(parsed, terminal);
            return await new ServerCommands(terminal, connection.Home, IsJson(parsed))
                .TopAsync(connection.Servers.Servers, cancellation);
        });
        return top;
    }

    private static Command Restart(Terminal terminal)
    {
        var rolling = new Option<bool>("--rolling")
        {
            Description = "Restart one node at a time, waiting for each to catch up, so the cluster keeps serving.",
        };
        var restart = new Command("restart", "Stop all nodes, then start them again.") { rolling, NewJson() };
        restart.SetAction((parsed, cancellation) =>
        {
            var json = IsJson(parsed);
            var command = new RestartCommand(terminal, HomeOf(terminal, json), json);
            return parsed.GetValue(rolling) ? command.RollAsync(cancellation) : command.RunAsync(cancellation);
        });
        return restart;
    }

    /// <param name="isLocal">True for 'server status', which is about this machine whatever context is in use.</param>
    private static Command Status(Terminal terminal, bool isLocal)
    {
        const string which = "A node letter, host, host:port or URL; may be repeated. Default: all nodes.";
        var wait = new Option<bool>("--wait")
        {
            Description = "Wait until the nodes are ready and have caught up, so it is safe to restart the next one.",
        };
        var command = Named("status", "Show the status and process of each node.", Required.No, StatusAsync);
        command.Options.Add(NewServer(which));
        command.Options.Add(NewContext());
        command.Options.Add(wait);
        return command;

        Task<int> StatusAsync(ParseResult parsed, string? name, CancellationToken cancellation)
        {
            var options = new TargetOptions(ServersIn(parsed), ContextIn(parsed));
            if (isLocal && options is { Servers.Count: 0, Context: null })
                options = options with { Context = Context.Local };
            if (name is not null && options.Servers.Count > 0)
                throw CliException.Usage($"Name the node once: 'status {name}', or --server.");
            var target = Target.Of(terminal, options);
            if (name is not null && target.Name is { } context)
                throw CliException.Usage(
                    $"'status {name}' shows a node on this machine, and the context '{context}' is in use: "
                    + $"use 'server status {name}', or --server with a server of the context.");
            var commands = new ServerCommands(terminal, target.Home, IsJson(parsed));
            return target.IsWholeLocalCluster || name is not null
                ? commands.StatusAsync(name, cancellation, parsed.GetValue(wait))
                : commands.StatusOfAsync(target.Servers.Servers, cancellation, parsed.GetValue(wait));
        }
    }

    /// <summary>
    /// Returns the local cluster's folder, and reminds the user if key commands currently go to another cluster.
    /// </summary>
    private static Home HomeOf(Terminal terminal, bool json)
    {
        if (!json && Target.InUse(terminal.Environment) is { } context)
            terminal.Error.WriteLine(
                $"This command acts on the nodes on this machine. Key commands use the context '{context}'.");
        return Home.Of(terminal);
    }

    private static Command Named(
        string word, string description, Required required,
        Func<ParseResult, string?, CancellationToken, Task<int>> action)
    {
        var name = NameArgument(required);
        var command = new Command(word, description) { name, NewJson() };
        command.SetAction((parsed, cancellation) => action(parsed, parsed.GetValue(name), cancellation));
        return command;
    }

    private static Argument<string?> NameArgument(Required required) => new("node")
    {
        Description = required == Required.Yes ? "A, B or C." : "A, B, C or all.",
        Arity = required == Required.Yes ? ArgumentArity.ExactlyOne : ArgumentArity.ZeroOrOne,
    };
}
