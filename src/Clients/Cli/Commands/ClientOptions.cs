using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using OrleansKv.Cli.Clusters;
using OrleansKv.Cli.Http;
using OrleansKv.Cli.Store;

namespace OrleansKv.Cli.Commands;

/// <summary>The options of every command that talks to servers.</summary>
internal sealed class ClientOptions
{
    private const string ContextName = "--context";
    private const string ServerName = "--server";
    private const string ApplicationName = "--application";
    private const string JsonName = "--json";

    private readonly Option<string[]> _server =
        NewServer("A node letter, host, host:port or URL; may be repeated. Default: any node.");

    private readonly Option<double?> _timeout = new("--timeout") { HelpName = "seconds" };

    private readonly Option<string?> _ca = new("--ca")
    {
        Description = "The cluster's CA certificates, if its cluster file is not on this machine.",
        HelpName = "file",
    };

    private readonly Option<string?> _token = new("--token-file")
    {
        Description = "Read the access token from this file. You can also set KV_TOKEN_FILE or KV_TOKEN.",
        HelpName = "file",
    };

    /// <param name="maxWait">How long the command retries by default.</param>
    public ClientOptions(TimeSpan maxWait)
    {
        _timeout.Description =
            $"Give up after this many seconds, including retries (default {maxWait.TotalSeconds:0}).";
        _timeout.RequireRange(0.001, 86_400, "seconds");
    }

    public ClientOptions() : this(RetryPolicy.Within(null).Deadline)
    {
    }

    /// <summary>
    /// Creates the --json option. Options are never static, because an option keeps alive every command that it was
    /// added to.
    /// </summary>
    public static Option<bool> NewJson() => new(JsonName) { Description = "Print results and errors as JSON." };

    public static Option<string[]> NewServer(string description) =>
        new(ServerName, "-s") { Description = description, HelpName = "server" };

    public static Option<string?> NewContext() => new(ContextName)
    {
        Description = "Use this named cluster; see 'kv context'.",
        HelpName = "name",
        CompletionSources = { _ => ContextCommands.Names(Environment.GetEnvironmentVariable) },
    };

    /// <summary>Creates the option that names an application, for the commands about keys.</summary>
    public static Option<string?> NewApplication()
    {
        var option = new Option<string?>(ApplicationName)
        {
            Description = "Use the keys of this application.",
            HelpName = "name",
        };
        option.Validators.Add(result =>
        {
            if (result.Tokens is [{ Value: var name }] && !Applications.IsName(name))
                result.AddError($"{ApplicationName} is '{name}'. {Applications.NameRule}");
        });
        return option;
    }

    /// <returns>The value of --application; null: it was not given.</returns>
    public static string? ApplicationIn(ParseResult parsed) => ValueIn<string?>(parsed, ApplicationName);

    /// <returns>The value of --context; null: it was not given.</returns>
    public static string? ContextIn(ParseResult parsed) => ValueIn<string?>(parsed, ContextName);

    /// <returns>The values of --server.</returns>
    public static string[] ServersIn(ParseResult parsed) => ValueIn<string[]>(parsed, ServerName) ?? [];

    public void AddTo(Command command)
    {
        command.Options.Add(_server);
        command.Options.Add(NewContext());
        command.Options.Add(_timeout);
        command.Options.Add(_ca);
        command.Options.Add(_token);
        command.Options.Add(NewJson());
    }

    /// <summary>Checks that the options written before the command's name apply to that command.</summary>
    /// <exception cref="CliException">
    /// An option would be ignored, such as --server before a command that only acts on this machine.
    /// </exception>
    public static void CheckPlaces(ParseResult parsed)
    {
        var command = parsed.CommandResult.Command;
        for (var at = parsed.CommandResult.Parent; at is not null; at = at.Parent)
            foreach (var option in (at as CommandResult)?.Command.Options ?? [])
                if (!option.Recursive && parsed.GetResult(option) is { Implicit: false }
                    && command.Options.All(o => o.Name != option.Name))
                    throw CliException.Usage(option.Name is ContextName or ServerName
                        ? $"'{command.Name}' is only for the nodes on this machine: omit {option.Name}."
                        : $"'{command.Name}' has no option {option.Name}: omit it.");
    }

    /// <summary>The context that a command with these options uses; null: none.</summary>
    public static string? ContextOf(ParseResult parsed, Terminal terminal) =>
        Target.Of(terminal, new(ServersIn(parsed), ContextIn(parsed))).Name;

    public static bool IsJson(ParseResult parsed) => ValueIn<bool>(parsed, JsonName);

    /// <returns>The seconds of --timeout; null: it was not given.</returns>
    public double? TimeoutIn(ParseResult parsed) => ValueIn<double?>(parsed, _timeout.Name);

    public Connection Connect(ParseResult parsed, Terminal terminal) =>
        Connect(parsed, terminal, RetryPolicy.Within);

    /// <param name="policy">Makes the retry policy from the seconds of --timeout; null if it was not given.</param>
    public Connection Connect(ParseResult parsed, Terminal terminal, Func<double?, RetryPolicy> policy)
    {
        var target = Target.Of(terminal, new(
            ServersIn(parsed), ContextIn(parsed), ValueIn<string?>(parsed, _ca.Name),
            ValueIn<string?>(parsed, _token.Name)));
        if (target.HasCredentials)
            throw CliException.Usage(
                "The user and password in the server's URL are not sent: remove them, and use --token-file.");
        var client = new StoreClient(
            policy(TimeoutIn(parsed)), terminal.Time, terminal.Random, new(terminal.Error),
            target.Home.Access with { Application = ApplicationIn(parsed) }, target.More(terminal));
        return new(target.Home, target.Servers, client);
    }

    /// <returns>The value of an option that may come before or after the command; default: it was not given.</returns>
    public static T? ValueIn<T>(ParseResult parsed, string name)
    {
        for (SymbolResult? at = parsed.CommandResult; at is not null; at = at.Parent)
            if (at is CommandResult { Command: var command }
                && command.Options.FirstOrDefault(option => option.Name == name) is Option<T> option
                && parsed.GetResult(option) is { Implicit: false } given) return given.GetValue(option);
        return default;
    }
}

/// <summary>Checks of options and arguments that the parser does not have.</summary>
internal static class OptionParsing
{
    private const string Format = "#,0.###";

    /// <summary>
    /// Requires the option's value to be in an inclusive range. The parser itself reports text that is not a number.
    /// </summary>
    public static void RequireRange(this Option option, double minimum, double maximum, string unit) =>
        option.Validators.Add(result =>
        {
            if (Number(result) is { } number && !(number >= minimum && number <= maximum))
                result.AddError(
                    $"{option.Name} is {Text(number)}: use a value from {Text(minimum)} to {Text(maximum)} {unit}.");
        });

    public static void RequireRevision(this Option option) => option.Validators.Add(result =>
    {
        if (Number(result) < 1) result.AddError($"{option.Name} must be a revision, which is 1 or higher.");
    });

    /// <summary>Parses an argument as a time to live in seconds, and reports invalid input as a usage error.</summary>
    public static double? TimeToLive(ArgumentResult result)
    {
        try
        {
            return Seconds.Parse(result.Tokens[0].Value);
        }
        catch (CliException e)
        {
            result.AddError(e.Message);
            return null;
        }
    }

    private static double? Number(SymbolResult result) => result.Tokens is [var token, ..]
        && double.TryParse(token.Value, NumberStyles.Float, CultureInfo.InvariantCulture, out var number)
            ? number
            : null;

    private static string Text(double number) => number.ToString(Format, CultureInfo.InvariantCulture);
}
