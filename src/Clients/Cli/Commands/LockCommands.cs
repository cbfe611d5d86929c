using System.CommandLine;
using System.CommandLine.Parsing;
using OrleansKv.Cli.Locks;
using OrleansKv.Cli.Store;

namespace OrleansKv.Cli.Commands;

/// <summary>Defines the commands 'lock', 'elect' and 'locks'.</summary>
internal static class LockCommands
{
    public static IEnumerable<Command> All(Terminal terminal) => [Lock(terminal), Elect(terminal), Locks(terminal)];

    /// <summary>How many of the last arguments are the command to run.</summary>
    public static int CommandLength(ParseResult parsed) =>
        parsed.CommandResult.Command.Arguments.Any(argument => argument.Name == HelpPage.Program)
            ? parsed.Tokens.SkipWhile(token => token.Type != TokenType.DoubleDash).Skip(1).Count()
            : 0;

    private static Command Lock(Terminal terminal)
    {
        var value = new Option<string?>("--value")
        {
            Description = "A description of the holder for other clients (default machine:process id).",
            HelpName = "text",
        };
        var holding = new Holding(terminal, "lock");
        var command = new Command("lock", "Wait for a lock, and run a command while holding it.") { holding.Name };
        holding.AddTo(command);
        command.Options.Add(value);
        return ClientCommand.Make(command, terminal, (parsed, client, _, cancellation) =>
        {
            var (name, _, words) = holding.Split(parsed, mayHaveValue: false);
            return new LockRun(terminal, client, name, ClientOptions.IsJson(parsed))
                .RunAsync(holding.Options(parsed, parsed.GetValue(value)), holding.Wait(parsed), words, cancellation);
        });
    }

    private static Command Elect(Terminal terminal)
    {
        var value = new Argument<string?>("value")
        {
            Description = "The value to publish as leader. Without a value or a command, kv shows the leader.",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var watch = new Option<bool>("--watch") { Description = "Show the leader, and then each change of leader." };
        var holding = new Holding(terminal, "election");
        var command = new Command("elect", "Wait to become leader, or show the leader.") { holding.Name, value };
        holding.AddTo(command);
        command.Options.Add(watch);
        return ClientCommand.Make(command, terminal, (parsed, client, _, cancellation) =>
        {
            var (name, given, words) = holding.Split(parsed, mayHaveValue: true);
            var (isCandidate, json) = (given is not null || words.Count > 0, ClientOptions.IsJson(parsed));
            if (isCandidate ? parsed.GetValue(watch) : holding.HasOptions(parsed))
                throw CliException.Usage(
                    "--watch is for observers, --ttl and --wait are for candidates, which name a value or a command.");
            return isCandidate
                ? new LockRun(terminal, client, name, json)
                    .RunAsync(holding.Options(parsed, given), holding.Wait(parsed), words, cancellation)
                : new LockReport(terminal, client, json).LeaderAsync(name, parsed.GetValue(watch), cancellation);
        });
    }

    private static Command Locks(Terminal terminal)
    {
        var prefix = new Argument<string?>("prefix")
        {
            Description = "Only names with this prefix.",
            Arity = ArgumentArity.ZeroOrOne,
        };
        return ClientCommand.Make(
            new("locks", "List the locks and elections, with their holders and waiters.") { prefix }, terminal,
            (parsed, client, clock, cancellation) => new LockReport(terminal, client, ClientOptions.IsJson(parsed))
                .ListAsync(Prefix.Of(parsed.GetValue(prefix) ?? ""), clock, cancellation));
    }

    /// <summary>The arguments and options of a command that acquires a lock.</summary>
    private sealed class Holding(Terminal terminal, string what)
    {
        private readonly Argument<string[]> _command = new(HelpPage.Program)
        {
            Description = "The program and its arguments. If omitted, kv holds the lock until interrupted.",
            Arity = ArgumentArity.ZeroOrMore,
        };

        private readonly Option<double?> _ttl = new("--ttl")
        {
            Description = "How long a crashed holder keeps the lock, in seconds "
                + $"(default {new LockOptions().TimeToLive.TotalSeconds:0}).",
            HelpName = "seconds",
        };

        private readonly Option<double?> _wait = new("--wait")
        {
            Description = "Give up after this many seconds, with exit code 3; 0 does not wait "
                + "(default: --timeout if that is given, otherwise no limit).",
            HelpName = "seconds",
            Arity = ArgumentArity.ZeroOrOne,
        };

        public Argument<string> Name { get; } = new("name") { Description = $"The name of the {what}." };

        public void AddTo(Command command)
        {
            _ttl.RequireRange(LockOptions.ShortestSeconds, LockOptions.LongestSeconds, "seconds");
            _wait.RequireRange(0, 1e9, "seconds");
            command.Arguments.Add(_command);
            command.Options.Add(_ttl);
            command.Options.Add(_wait);
        }

        public bool HasOptions(ParseResult parsed) => (parsed.GetResult(_ttl) ?? parsed.GetResult(_wait)) is not null;

        public TimeSpan Wait(ParseResult parsed) =>
            (parsed.GetValue(_wait) ?? ClientOptions.ValueIn<double?>(parsed, "--timeout")) is { } seconds
                ? TimeSpan.FromSeconds(seconds)
                : Timeout.InfiniteTimeSpan;

        public LockOptions Options(ParseResult parsed, string? value)
        {
            var options = value is null ? new LockOptions() : new() { Value = value };
            return parsed.GetValue(_ttl) is { } ttl ? options with { TimeToLive = TimeSpan.FromSeconds(ttl) } : options;
        }

        /// <summary>
        /// Splits the arguments into the lock's name, an optional value, and the command to run. The parser fills
        /// arguments from both sides of "--"; only what follows it is the command.
        /// </summary>
        public (string Name, string? Value, IReadOnlyList<byte[]> Command) Split(ParseResult parsed, bool mayHaveValue)
        {
            var all = parsed.CommandResult.Children.OfType<ArgumentResult>()
                .SelectMany(argument => argument.Tokens).Select(token => token.Value).ToArray();
            var own = all[..^CommandLength(parsed)];
            var usage = $"kv {parsed.CommandResult.Command.Name} NAME{(mayHaveValue ? " [VALUE]" : "")} -- COMMAND";
            if (own.FirstOrDefault(word => word is ['-', '-', _, ..]) is { } option)
                throw CliException.Usage($"There is no option {option}; those of the command follow '--': {usage}.");
            if (own.Length == 0) throw CliException.Usage($"The name of the {what} is missing: {usage}.");
            if (own.Length > (mayHaveValue ? 2 : 1))
                throw CliException.Usage($"Put '--' before the command: {usage}.");
            if (parsed.Tokens[^1].Type == TokenType.DoubleDash)
                throw CliException.Usage($"The command after '--' is missing: {usage}.");
            return (own[0], own.ElementAtOrDefault(1), RawArguments.Of(all[own.Length..], terminal.RawArguments));
        }
    }
}
