using Microsoft.Extensions.Logging;

namespace OrleansKv.Client.Tests.Support;

/// <summary>Sends all categories to one log.</summary>
internal sealed class LogProvider(ILogger log) : ILoggerProvider
{
    public ILogger CreateLogger(string categoryName) => log;

    public void Dispose()
    {
    }
}
