using System.CommandLine;
using OrleansKv.Cli.Clusters;
using OrleansKv.Cli.Prompt;

namespace OrleansKv.Cli.Commands;

/// <summary>All commands. Without a command, 'kv' opens the prompt.</summary>
internal static class CommandTree
{
    private const string About =
        "OrleansKv, a replicated key-value store. Without a command, kv asks for a server and opens a prompt.";

    public static RootCommand Build(Terminal terminal)
    {
        var client = new ClientOptions();
        var root = new RootCommand(About);
        client.AddTo(root);
        root.Options.Add(ClientOptions.NewApplication());
        root.SetAction(async (parsed, cancellation) =>
        {
            using var connection = client.Connect(parsed, terminal);
            var (servers, isChosen) = ForPrompt(connection);
            return await new PromptSession(
                terminal, connection.Home, connection.Client, servers, ClientOptions.IsJson(parsed))
                .RunAsync(asks: !isChosen, cancellation);
        });
        foreach (var command in LocalCommands.All(terminal)) root.Subcommands.Add(command);
        foreach (var command in new StoreCommandLine(terminal, new(terminal)).All()) root.Subcommands.Add(command);
        foreach (var command in BulkCommands.All(terminal)) root.Subcommands.Add(command);
        foreach (var command in BackupCommands.All(terminal)) root.Subcommands.Add(command);
        foreach (var command in new QueueCommands(terminal).All()) root.Subcommands.Add(command);
        foreach (var command in LockCommands.All(terminal)) root.Subcommands.Add(command);
        root.Subcommands.Add(ContextCommands.All(terminal));
        root.Subcommands.Add(CompletionCommand.Make(terminal));
        root.Subcommands.Add(new CertificateCommands(terminal).All());
        root.Subcommands.Add(new TokenCommands(terminal).All());
        root.Subcommands.Add(ConfigCommands.All(terminal));
        HelpPage.On(root);
        VersionAction.On(root);
        return root;
    }

    /// <summary>
    /// Chooses the servers for the prompt. If the user names one node of the local cluster, the prompt starts there and
    /// fails over to the others.
    /// </summary>
    private static (ServerChoice Servers, bool IsChosen) ForPrompt(Connection connection)
    {
        if (connection.Servers.Servers is not [var one]) return (connection.Servers, false);
        if (one.IsNamedByAddress) return (connection.Servers, true);
        var all = new ServerChoice(connection.Home.Cluster().Servers(), Failover: true);
        return (all.StartingAt(one), true);
    }
}
