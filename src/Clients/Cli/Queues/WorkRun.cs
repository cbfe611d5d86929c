using Microsoft.Extensions.Logging;

namespace OrleansKv.Cli.Queues;

/// <summary>
/// Runs a command for each job of a queue. The first interrupt lets the running job finish; the second ends its
/// command, and returns the job to the queue.
/// </summary>
internal sealed class WorkRun(Terminal terminal, IKeyValueClient client, bool json) : ILogger
{
    private volatile bool _isBusy;

    public async Task<int> RunAsync(string queue, OrleansKvWorkerOptions options, IReadOnlyList<byte[]> command)
    {
        var program = new JobCommand(command, terminal.Time);
        program.CheckProgram(terminal.Environment("PATH"));
        var worker = new JobWorker(client, queue, options, DoAsync, this)
        {
            Time = terminal.Time,
            ThrowsRefusals = true,
        };
        using var abort = new CancellationTokenSource();
        var stopping = terminal.Interrupts.Begin();
        using var first = stopping.Token.Register(() =>
        {
            terminal.Interrupts.Begin().Token.Register(abort.Cancel);
            if (_isBusy) Print.Warning(terminal, "Stopping after this job. Interrupt again to end its command.", json);
        });
        await worker.RunAsync(stopping.Token, abort.Token);
        return ExitCode.Interrupted;

        async Task DoAsync(ClaimedJob job, CancellationToken cancellation)
        {
            _isBusy = true;
            try
            {
                await program.RunAsync(job, cancellation);
            }
            finally
            {
                _isBusy = false;
            }
        }
    }

    IDisposable? ILogger.BeginScope<TState>(TState state) => null;

    bool ILogger.IsEnabled(LogLevel logLevel) => true;

    /// <summary>Prints the worker's messages to standard error. Standard output belongs to the command.</summary>
    void ILogger.Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception,
        Func<TState, Exception?, string> formatter) =>
        Print.Warning(terminal, $"{formatter(state, exception)} {exception?.Message}".TrimEnd(), json);
}
