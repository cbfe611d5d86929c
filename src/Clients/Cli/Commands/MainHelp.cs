using System.Text.RegularExpressions;

namespace OrleansKv.Cli.Commands;

/// <summary>The page of 'kv --help': examples, the commands in groups, the options, and the exit codes.</summary>
internal static partial class MainHelp
{
    private const string Examples =
        """
        Examples:
          kv up --detach           Start three nodes on this machine.
          kv set greeting hello    Store a value.
          kv get greeting          Read it.
          kv                       Open a prompt.
          kv up --help             Show the options of a command.
        """;

    private static readonly (string Title, string[] Commands)[] Groups =
    [
        ("Nodes on this machine", ["up", "down", "restart", "server"]),
        ("One key", ["set", "get", "upd", "del", "getdel", "append", "incr", "decr"]),
        ("Expiry", ["ttl", "touch", "persist"]),
        ("Earlier revisions", ["history", "revert"]),
        ("Several keys", ["keys", "mget", "mset", "txn", "watch", "clear"]),
        ("Folders", ["ls", "du", "find"]),
        ("Queues", ["push", "work", "claim", "ack", "nack", "extend", "queue", "dead", "take"]),
        ("Locks", ["lock", "elect", "locks"]),
        ("Backups and files", ["backup", "restore", "recover", "import", "export"]),
        ("Running a cluster", ["status", "top", "doctor", "node", "verify", "config"]),
        ("Access and setup", ["context", "certs", "token", "completion"]),
    ];

    /// <param name="page">The library's page, which has aligned the rows and wrapped them for the terminal.</param>
    public static string Arrange(string page)
    {
        if (page.Split("\n\n") is not [var description, var usage, var options, var commands])
            throw new ArgumentException("The help has unexpected sections.", nameof(page));
        var rows = Row().Matches(commands).ToLookup(row => row.Groups["name"].Value, row => row.Value);
        var groups = Groups.Select(group =>
            $"{group.Title}:\n{string.Join('\n', group.Commands.SelectMany(name => rows[name]))}");
        return string.Join("\n\n", [description, usage, Examples, .. groups, options, ExitCode.Help]);
    }

    /// <summary>
    /// Matches one command's row in the help, including its wrapped lines, which may hold arguments on a narrow
    /// terminal.
    /// </summary>
    [GeneratedRegex(@"^  (?<name>[a-z]+) .*(\n  (?![a-z]+ ).*)*", RegexOptions.Multiline)]
    private static partial Regex Row();
}
