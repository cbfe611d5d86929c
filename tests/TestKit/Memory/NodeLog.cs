using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace OrleansKv.TestKit.Memory;

/// <summary>Keeps what a node logs as an error, and its audit log.</summary>
/// <param name="lowest">The level from which a line counts as an error.</param>
public sealed class NodeLog(LogLevel lowest = LogLevel.Error) : ILoggerProvider
{
    public ConcurrentQueue<string> Errors { get; } = [];

    public ConcurrentQueue<string> Audit { get; } = [];

    public ILogger CreateLogger(string categoryName) => categoryName == "OrleansKv.Audit"
        ? new Lines(Audit, LogLevel.Information)
        : new Lines(Errors, lowest);

    public void Dispose()
    {
    }

    private sealed class Lines(ConcurrentQueue<string> lines, LogLevel lowest) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= lowest;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter)
        {
            if (IsEnabled(logLevel)) lines.Enqueue($"{formatter(state, exception)} {exception}".TrimEnd());
        }
    }
}
