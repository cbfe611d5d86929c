using System.CommandLine;
using OrleansKv.Cli.Queues;
using OrleansKv.Cli.Store;

namespace OrleansKv.Cli.Commands;

/// <summary>Defines the commands that claim and settle jobs, and that show a queue and its dead letters.</summary>
internal sealed class QueueCommands(Terminal terminal)
{
    private static readonly OrleansKvWorkerOptions Defaults = new();

    private readonly Argument<string> _queue = new("queue") { Description = "The queue's key prefix, such as jobs/." };

    private readonly Argument<string> _receipt = new("receipt") { Description = "The receipt from 'kv claim'." };

    public IEnumerable<Command> All() => [Work(), Claim(), Ack(), Nack(), Extend(), Status(), Dead()];

    /// <summary>Creates the option --delay, of a push or a nack.</summary>
    public static Option<double?> NewDelay() =>
        NewSeconds("--delay", "Seconds until the job is due (default: immediately).", 0, Limits.TimeToLive);

    /// <returns>The option's seconds, rounded up to milliseconds; null if it was not given.</returns>
    public static TimeSpan? TimeOf(ParseResult parsed, Option<double?> option) => parsed.GetValue(option) switch
    {
        null => null,
        0 => TimeSpan.Zero,
        { } seconds => Durations.FromSeconds(seconds),
    };

    private static Option<double?> NewSeconds(string name, string does, double minimum, TimeSpan maximum)
    {
        var option = new Option<double?>(name) { Description = does, HelpName = "seconds" };
        option.RequireRange(minimum, maximum.TotalSeconds, "seconds");
        return option;
    }

    private static Option<double?> NewLease(string does, TimeSpan longest) =>
        NewSeconds("--lease", $"{does}, in seconds (default {Defaults.Lease.TotalSeconds:0}).", 1, longest);

    private static Option<int?> NewMaxAttempts()
    {
        var option = new Option<int?>("--max-attempts")
        {
            Description = $"The attempts after which a job becomes a dead letter (default {Defaults.MaxAttempts}).",
            HelpName = "count",
        };
        option.RequireRange(1, 1000, "attempts");
        return option;
    }

    private Command Work()
    {
        var program = new Argument<string[]>(HelpPage.Program)
        {
            Description = "The program and its arguments. It reads the job from standard input, and gets KV_JOB_KEY, "
                + "KV_JOB_ATTEMPT, KV_JOB_TYPE and KV_JOB_RECEIPT. Exit code 0 acknowledges the job.",
            Arity = ArgumentArity.OneOrMore,
        };
        var lease = NewLease("How long the job of a crashed worker stays hidden", TimeSpan.FromHours(1));
        var attempts = NewMaxAttempts();
        var retry = NewSeconds(
            "--retry-delay",
            "Seconds until a failed job is retried; doubles with each failure "
                + $"(default {Defaults.RetryDelay.TotalSeconds:0}).",
            0, TimeSpan.FromHours(1));
        var command = new Command("work", "Run a command for each job, until Ctrl-C.")
        {
            _queue, program, lease, attempts, retry,
        };
        return ClientCommand.Make(command, terminal, (parsed, client, _, _) =>
        {
            var words = parsed.GetRequiredValue(program);
            if (LockCommands.CommandLength(parsed) != words.Length)
                throw CliException.Usage("Put '--' between the queue and the command: kv work QUEUE -- COMMAND.");
            var options = new OrleansKvWorkerOptions
            {
                Lease = TimeOf(parsed, lease) ?? Defaults.Lease,
                MaxAttempts = parsed.GetValue(attempts) ?? Defaults.MaxAttempts,
                RetryDelay = TimeOf(parsed, retry) ?? Defaults.RetryDelay,
            };
            return new WorkRun(terminal, client, ClientOptions.IsJson(parsed))
                .RunAsync(QueueOf(parsed), options, RawArguments.Of(words, terminal.RawArguments));
        });
    }

    private Command Claim()
    {
        var lease = NewLease("How long the job stays hidden from other workers", QueueLimits.MaxLease);
        var wait = NewSeconds("--wait", "Seconds to wait for a job (default 0).", 0, QueueLimits.MaxWait);
        var attempts = NewMaxAttempts();
        return Make(
            new("claim", "Claim the next due job, and show its receipt and value.") { _queue, lease, wait, attempts },
            (parsed, queues, cancellation) => queues.ClaimAsync(
                QueueOf(parsed),
                new()
                {
                    Lease = TimeOf(parsed, lease) ?? Defaults.Lease,
                    Wait = TimeOf(parsed, wait) ?? TimeSpan.Zero,
                    MaxAttempts = parsed.GetValue(attempts) ?? Defaults.MaxAttempts,
                },
                cancellation));
    }

    private Command Ack() => Make(
        new("ack", "Acknowledge a claimed job, which deletes it.") { _receipt },
        (parsed, queues, cancellation) => queues.AckAsync(parsed.GetRequiredValue(_receipt), cancellation));

    private Command Nack()
    {
        var delay = NewDelay();
        return Make(
            new("nack", "Return a claimed job to its queue, as a failed attempt.") { _receipt, delay },
            (parsed, queues, cancellation) => queues.NackAsync(
                parsed.GetRequiredValue(_receipt), TimeOf(parsed, delay) ?? TimeSpan.Zero, cancellation));
    }

    private Command Extend()
    {
        var lease = NewLease("How long the job stays hidden from now on", QueueLimits.MaxLease);
        return Make(
            new("extend", "Extend the lease of a claimed job.") { _receipt, lease },
            (parsed, queues, cancellation) => queues.ExtendAsync(
                parsed.GetRequiredValue(_receipt), TimeOf(parsed, lease) ?? Defaults.Lease, cancellation));
    }

    private Command Status() => Make(
        new("queue", "Show a queue's depth, and the age of its oldest due job.") { _queue },
        (parsed, queues, cancellation) => queues.ShowStatusAsync(QueueOf(parsed), cancellation));

    private Command Dead()
    {
        var words = new StoreWords(terminal);
        var id = new Argument<string?>("id")
        {
            Description = "The dead letter's id, from 'kv dead list'.",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var all = new Option<bool>("--all") { Description = "All dead letters of the queue, one by one." };
        return new("dead", "List, retry or delete a queue's dead letters.")
        {
            Make(
                new("list", "List the jobs that have used up their attempts.") { _queue },
                (parsed, queues, cancellation) => queues.ListDeadAsync(QueueOf(parsed), cancellation)),
            Make(
                new("retry", "Return dead letters to the queue, with all their attempts.") { _queue, id, all },
                (parsed, queues, cancellation) => queues.RetryDeadAsync(QueueOf(parsed), IdOf(parsed), cancellation)),
            Make(
                new("delete", "Delete dead letters.") { _queue, id, all, words.Yes },
                async (parsed, queues, cancellation) =>
                {
                    var (queue, one) = (QueueOf(parsed), IdOf(parsed));
                    if (one is null)
                        await words.ConfirmDeleteAsync(
                            parsed, $"every dead letter of '{Print.Visible(queue)}'", cancellation);
                    await queues.DeleteDeadAsync(queue, one, cancellation);
                }),
        };

        string? IdOf(ParseResult parsed) => parsed.GetValue(id) is var one && (one is null) == parsed.GetValue(all)
            ? one
            : throw CliException.Usage("Name either one dead letter by its id, or all of them with --all.");
    }

    private string QueueOf(ParseResult parsed)
    {
        var queue = Prefix.Of(parsed.GetRequiredValue(_queue));
        return JobKey.ProblemOfQueue(queue) is { } problem ? throw CliException.Usage(problem) : queue;
    }

    private Command Make(Command command, Func<ParseResult, QueueOperations, CancellationToken, Task> run) =>
        ClientCommand.Make(
            command, terminal,
            async (parsed, client, _, cancellation) =>
            {
                await run(parsed, new(terminal, client, ClientOptions.IsJson(parsed)), cancellation);
                return ExitCode.Ok;
            },
            reportsUnknown: true);
}
